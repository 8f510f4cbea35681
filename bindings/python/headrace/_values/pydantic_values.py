"""The converter for pydantic's types. The program has imported pydantic if it is needed."""

from __future__ import annotations

import json
import sys
from datetime import datetime
from typing import Any, get_args, get_origin

from .._annotations import signature_of
from .converter import REJECTIONS, Converter, Mismatch, Unsupported


def pydantic_converter(cls: type) -> Converter | None:
    """Returns None unless `cls` is a model or another type of pydantic 2, such as HttpUrl."""
    pydantic = sys.modules.get("pydantic")
    if pydantic is None or not hasattr(cls, "__get_pydantic_core_schema__"):
        return None
    if _has_secret(cls, set()):
        raise Unsupported(
            f"{cls.__name__} holds a secret, which pydantic would replace with asterisks; pass a "
            "name with which the task can look the secret up"
        )
    return Model(pydantic, cls)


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

    def __init__(self, pydantic: Any, cls: type) -> None:
        self.cls = cls
        self.name = cls.__name__
        self._is_model = issubclass(cls, pydantic.BaseModel)
        self._adapter = pydantic.TypeAdapter(cls)
        self._validation_error = pydantic.ValidationError
        # A field can have different aliases for input and output, so names are safer. Versions
        # before 2.11 can read only aliases.
        by_name = "by_name" in signature_of(self._adapter.validate_json).parameters
        self._reading = {"by_name": True, "by_alias": False} if by_name else {}
        self._writing = {"mode": "json", "round_trip": True, "by_alias": not by_name}

    def encode(self, value: Any) -> Any:
        # An instance of Page is acceptable for Page[Item], as it is to type checkers.
        generic = getattr(self.cls, "__pydantic_generic_metadata__", {}).get("origin")
        if self._is_model and type(value) is not generic:
            self.check_exact_class(value)
        try:
            return self._adapter.dump_python(self._adapter.validate_python(value), **self._writing)
        except REJECTIONS as error:
            raise self._mismatch(error) from None

    def decode(self, plain: Any) -> Any:
        try:
            # In strict mode, pydantic accepts text for a UUID or a date only if it reads JSON.
            text = json.dumps(plain, default=datetime.isoformat)
            return self._adapter.validate_json(text, **self._reading)
        except REJECTIONS as error:
            raise self._mismatch(error) from None

    def _mismatch(self, error: Any) -> Mismatch:
        if not isinstance(error, self._validation_error):
            return self.rejected(error)
        first = error.errors()[0]
        steps = (f"[{step}]" if isinstance(step, int) else f".{step}" for step in first["loc"])
        return Mismatch(first["msg"]).inside("".join(steps))
