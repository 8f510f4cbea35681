"""The converter for pydantic's types. The program has imported pydantic if it is needed."""

from __future__ import annotations

import json
import sys
from contextlib import suppress
from datetime import datetime
from typing import Any, get_args, get_origin

from .._annotations import signature_of
from .converter import REJECTIONS, Converter, Mismatch, Unsupported
from .corrections import KEY, Correction, attach, can_attach, detach, grouped, ungrouped
from .differences import EXCLUDED, check_same, corrections_for, is_same
from .models import read_back
from .restoring import changes_types, corrected, with_sorted_fields, without_defaults


def pydantic_converter(cls: type, for_result: bool) -> Converter | None:
    """Returns None unless `cls` is a model or another type of pydantic 2, such as HttpUrl."""
    pydantic = sys.modules.get("pydantic")
    if pydantic is None or not hasattr(cls, "__get_pydantic_core_schema__"):
        return None
    if _has_secret(cls, set()):
        raise Unsupported(
            f"{cls.__name__} holds a secret, which pydantic would replace with asterisks; pass a "
            "name with which the task can look the secret up"
        )
    return Model(pydantic, cls, for_result)


def _has_secret(annotation: Any, seen: set[type]) -> bool:
    cls = get_origin(annotation) or annotation
    parts = list(get_args(annotation))
    if isinstance(cls, type) and cls not in seen:
        if hasattr(cls, "get_secret_value"):
            return True
        seen.add(cls)
        parts += [field.annotation for field in getattr(cls, "model_fields", {}).values()]
    return any(_has_secret(part, seen) for part in parts)


class Model(Converter):
    """Stores the JSON form that pydantic defines, and validates that form when it arrives."""

    def __init__(self, pydantic: Any, cls: type, for_result: bool) -> None:
        self.cls = cls
        self.name = cls.__name__
        self._for_result = for_result
        self._is_model = issubclass(cls, pydantic.BaseModel)
        self._adapter = pydantic.TypeAdapter(cls)
        self._validation_error = pydantic.ValidationError
        # A field can have different aliases for input and output, so names are safer. Versions
        # before 2.11 can read only aliases.
        by_name = "by_name" in signature_of(self._adapter.validate_json).parameters
        self._reading = {"by_name": True, "by_alias": False} if by_name else {}
        self._writing = {"mode": "json", "round_trip": True, "by_alias": not by_name}

    def encode(self, value: Any) -> Any:
        value = self._validated(value)
        try:
            # Reading back finds what pydantic would warn about.
            form = self._adapter.dump_python(value, warnings=False, **self._writing)
        except REJECTIONS as error:
            raise self._mismatch(error) from None
        form = with_sorted_fields(value, form)
        if detach(form)[0] is not form:
            raise Mismatch(f"the key {KEY!r} is reserved; choose another name")
        try:
            return self._with_corrections(value, form)
        except Mismatch:
            # A default need not pass the validators unchanged, as in `count: int = None`.
            if (shorter := without_defaults(value, form)) == form:
                raise
        return self._with_corrections(value, shorter)

    def decode(self, plain: Any) -> Any:
        form, stored = detach(plain)
        value = self._read(form)
        if stored is None:
            return value
        try:
            return corrected(value, list(ungrouped(stored)), self._reading)
        except (*REJECTIONS, AttributeError) as error:
            mismatch = self._mismatch(error)
            mismatch.why = f"{KEY} does not fit: {mismatch.why}"
            raise mismatch from None

    def _with_corrections(self, value: Any, form: Any) -> Any:
        """Raises Mismatch if the value would arrive changed."""
        arrived = read_back(self._read_own, form)
        if not (corrections := corrections_for(value, arrived)):
            return form
        if not self._can_attach(form, arrived, corrections):
            check_same(value, arrived)
            return form
        if changes_types(corrections):
            with suppress(Exception):  # The next line names the value whose type is lost.
                arrived = corrected(arrived, corrections, self._reading)
            check_same(value, arrived)
        return attach(form, grouped(corrections))

    def _validated(self, value: Any) -> Any:
        # An instance of Page is acceptable for Page[Item], as it is to type checkers.
        generic = getattr(self.cls, "__pydantic_generic_metadata__", {}).get("origin")
        if self._is_model and type(value) is not generic:
            self.check_exact_class(value)
            return value  # A model validator would run again, and could change the caller's value.
        try:
            return self._adapter.validate_python(value)
        except REJECTIONS as error:
            raise self._mismatch(error) from None

    def _read_own(self, form: Any) -> Any:
        """A required field can be missing from the model's own form only if it is excluded."""
        try:
            return self._read(form)
        except Mismatch as mismatch:
            if mismatch.why == "Field required":
                mismatch.why = EXCLUDED
            raise

    def _read(self, form: Any) -> Any:
        try:
            # In strict mode, pydantic accepts text for a UUID or a date only if it reads JSON.
            text = json.dumps(form, default=datetime.isoformat)
            return self._adapter.validate_json(text, **self._reading)
        except REJECTIONS as error:
            raise self._mismatch(error) from None

    def _can_attach(self, form: Any, arrived: Any, corrections: list[Correction]) -> bool:
        """A result holds its corrections itself, so the model must be able to ignore them."""
        if not self._for_result or not can_attach(form):
            return can_attach(form)
        with suppress(Exception):
            return is_same(arrived, self._read(attach(form, grouped(corrections))))
        return False

    def _mismatch(self, error: Any) -> Mismatch:
        if not isinstance(error, self._validation_error):
            return self.rejected(error)
        first = error.errors()[0]
        steps = (f"[{step}]" if isinstance(step, int) else f".{step}" for step in first["loc"])
        return Mismatch(first["msg"]).inside("".join(steps))
