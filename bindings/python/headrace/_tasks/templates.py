"""Fills a call's arguments into the options `key` and `unique`, as in `unique="{order}"`."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, time, timedelta, timezone
from enum import Enum
from inspect import Parameter
from numbers import Number
from pathlib import PurePath
from typing import Any
from uuid import UUID

from .._headrace import Invalid
from .._task_options import TEMPLATE_KEYWORDS
from .._values.parameters import named_parameters, positional_names
from .._values.scalars import is_lazy_text

_KEY_BYTES = 255  # limits::kJobKeyBytes
# The groups are the parameter's name, the path into its value, and the rest.
_FIELD = re.compile(r"\{([^\W\d]\w*)((?:\.\w+|\[\w+\])*)([.\[:!][^{}]*)?\}")
_SINGLE_VALUES: tuple[type, ...] = (str, Number, date, time, timedelta, UUID, PurePath, type(None))


@dataclass(frozen=True)
class Templates:
    """The options of one function that have at least one field."""

    function_name: str
    texts: Mapping[str, str]
    """The templates by the names of their options."""
    parameters: Mapping[str, Parameter]
    positions: Callable[[], Sequence[str]]
    """Returns the names of the parameters that a caller's positional arguments belong to."""

    def without(self, options: Collection[str]) -> Templates | None:
        texts = {option: text for option, text in self.texts.items() if option not in options}
        return replace(self, texts=texts) if texts else None

    def fill(
        self, args: Sequence[Any], kwargs: Mapping[str, Any], after_first: bool = False
    ) -> dict[str, str]:
        """Returns the options for a call, or raises Invalid.

        With `after_first`, a workflow passes the first argument, and `args` follow that argument.
        """
        positions = self.positions() if args or after_first else ()
        passed = positions[:1] if after_first else ()
        arguments = {**dict(zip(positions[len(passed) :], args, strict=False)), **kwargs}

        def text_of(field: re.Match[str]) -> str:
            name, path, rest = field.groups("")
            if name in passed:
                raise ValueError(
                    f"the workflow passes {name} later; set the option for this step with using()"
                )
            value = arguments.get(name, self.parameters[name].default)
            if value is Parameter.empty:
                raise ValueError(f"the call has no argument {name}")
            return _as_text(_follow(value, path), rest.removeprefix(":"))

        filled = {}
        for option, text in self.texts.items():
            try:
                filled[option] = _as_key(_FIELD.sub(text_of, text))
            except (AttributeError, LookupError, TypeError, ValueError) as error:
                why = f"the value has no item {error}" if type(error) is KeyError else error
                message = f"{self.function_name}(): cannot fill in {option}={text!r}: {why}"
                raise Invalid(message) from None
        return filled


def find_templates(
    function: Callable[..., Any],
    options: Mapping[str, Any],
    positions: Callable[[], Sequence[str]] | None = None,
    skip: int = 0,
) -> Templates | None:
    """Returns None without a field, or raises Invalid. The caller omits `skip` first parameters."""
    name = getattr(function, "__name__", type(function).__name__)
    parameters = named_parameters(function, skip)
    texts = {}
    for option in TEMPLATE_KEYWORDS:
        text = options.get(option)
        for field in _FIELD.finditer(text) if isinstance(text, str) else ():
            if field[1] not in parameters:
                raise Invalid(
                    f"{name}(): {option} has the field {field[0]}, which names no parameter and "
                    f"would give all calls one key; the parameters are "
                    f"{', '.join(parameters) or 'none'}; to keep the braces, pass {option} to "
                    "using()"
                )
            if field[3] and not field[3].startswith(":"):
                raise Invalid(
                    f"{name}(): {option} has the invalid field {field[0]}; write it as {{name}}, "
                    "{name.attribute}, {name[item]} or {name:format}"
                )
            texts[option] = field.string
    if not texts:
        return None
    return Templates(name, texts, parameters, positions or (lambda: positional_names(parameters)))


def for_owner(text: str, is_plain: Callable[[str], bool]) -> dict[str, Any]:
    """Returns the KeyTemplate of core/queue/task_table.h for an option of a decorator.

    `is_plain` says whether an owner finds the text of a field in the parameter with that name.
    """
    pieces, end = [], 0
    for field in _FIELD.finditer(text):
        if field[2] or field[3] or not is_plain(field[1]):
            return {"template": text}
        pieces += [text[end : field.start()], field[1]]
        end = field.end()
    return {"template": text, "pieces": [*pieces, text[end:]]}


def _follow(value: Any, path: str) -> Any:
    for step in re.findall(r"\w+", path):
        if isinstance(value, Mapping):
            value = value[int(step) if step.isdecimal() and step not in value else step]
        else:
            value = value[int(step)] if step.isdecimal() else getattr(value, step)
    return value


def _as_text(value: object, format_spec: str) -> str:
    """Other types are refused, because their text may differ between processes."""
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, bytes | bytearray):
        value = value.hex()
    if isinstance(value, datetime) and value.utcoffset() is not None and not format_spec:
        value = value.astimezone(timezone.utc)
    if is_lazy_text(value):
        value = str(value)
    if not isinstance(value, _SINGLE_VALUES):
        raise TypeError(
            f"a field needs a string, a number, a time, a UUID or an enum, but found "
            f"{type(value).__name__}; name a part of the value, as in {{order.id}}"
        )
    return format(value, format_spec)


def _as_key(text: str) -> str:
    """An empty key would mean no key, and a longer key would be refused."""
    encoded = text.encode()
    return text if 0 < len(encoded) <= _KEY_BYTES else hashlib.sha256(encoded).hexdigest()
