"""The converter for pydantic's types. The program has imported pydantic if it is needed."""

from __future__ import annotations

import json
import sys
from contextlib import suppress
from datetime import datetime
from typing import Any, get_args, get_origin

from .._annotations import signature_of
from .converter import REJECTIONS, Converter, Mismatch, Unsupported
from .corrections import attach, can_attach, detach
from .differences import Differences, corrected, is_same
from .models import changed_on_arrival, read_back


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
        form = self._dump(value)
        try:
            arrived = read_back(self._read, form)
        except Mismatch as mismatch:
            # A default need not be valid, as in `count: int = None`.
            form = self._dump(value, exclude_unset=True)
            try:
                arrived = read_back(self._read, form)
            except Mismatch:
                raise mismatch from mismatch.__cause__
        differences = Differences(self.cls)
        differences.compare(value, arrived, [])
        if not (corrections := differences.stored()):
            return form
        if differences.in_values:
            if not can_attach(form) or not is_same(value, self.decode(attach(form, corrections))):
                raise changed_on_arrival(self)
        elif not self._can_attach(form, arrived, corrections):
            return self._without_unset(form, arrived, differences)
        return attach(form, corrections)

    def decode(self, plain: Any) -> Any:
        form, corrections = detach(plain)
        value = self._read(form)
        return value if corrections is None else corrected(self.cls, value, corrections)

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

    def _dump(self, value: Any, exclude_unset: bool = False) -> Any:
        try:
            # Reading back finds what pydantic would warn about.
            return self._adapter.dump_python(
                value, exclude_unset=exclude_unset, warnings=False, **self._writing
            )
        except REJECTIONS as error:
            raise self._mismatch(error) from None

    def _read(self, form: Any) -> Any:
        try:
            # In strict mode, pydantic accepts text for a UUID or a date only if it reads JSON.
            # A store sorts the keys, so reading back must do the same.
            text = json.dumps(form, default=datetime.isoformat, sort_keys=True)
            return self._adapter.validate_json(text, **self._reading)
        except REJECTIONS as error:
            raise self._mismatch(error) from None

    def _can_attach(self, form: Any, arrived: Any, corrections: Any) -> bool:
        """Release 0.3.0 passes the corrections of a result to the model, which must ignore them."""
        if not self._for_result or not can_attach(form):
            return can_attach(form)
        with suppress(Exception):
            return is_same(arrived, self._read(attach(form, corrections)))
        return False

    def _without_unset(self, form: Any, arrived: Any, differences: Differences) -> Any:
        """Leaves out the unset fields, if their defaults restore them."""
        for model, names in differences.unset:
            model.__pydantic_fields_set__.difference_update(names)
        with suppress(Exception):
            shorter = self._dump(arrived, exclude_unset=True)
            if is_same(arrived, self._read(shorter)):
                return shorter
        return form

    def _mismatch(self, error: Any) -> Mismatch:
        if not isinstance(error, self._validation_error):
            return self.rejected(error)
        first = error.errors()[0]
        steps = (f"[{step}]" if isinstance(step, int) else f".{step}" for step in first["loc"])
        return Mismatch(first["msg"]).inside("".join(steps))
