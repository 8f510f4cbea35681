"""Turns the arguments of outbox.add() and outbox.publish() into the columns of a row."""

from __future__ import annotations

import base64
import json
import math
import os
import sys
from collections.abc import Mapping
from datetime import datetime, timedelta, timezone
from typing import Any, NamedTuple, cast
from uuid import UUID

from .. import _headrace
from .._headrace import Ext, Invalid
from .._types import Params, Payload

_native: Any = _headrace


class Row(NamedTuple):
    id: str
    kind: str
    topic: str
    params: str | None
    options: str | None
    payload: bytes | None


def make_row(
    kind: str, topic: str, params: Params | None, payload: Payload, options: Mapping[str, Any]
) -> Row:
    """Returns the row, or raises Invalid for arguments that a relay would mark as DEAD."""
    given = {name: value for name, value in options.items() if value is not None}
    if "typed" in given:
        raise Invalid("option 'typed' is reserved: the outbox sets it automatically; remove it")
    id = row_id(given.pop("id", None))
    if str(given.pop("level", "disk")).strip().lower() not in ("disk", "os"):
        raise Invalid('level: expected "disk" or "os"; an outbox stores everything at level disk')
    if kind == "job":
        given = _native._row_options(given)
    _native._check_params(params)  # JSON would silently convert other keys to strings.
    params = dict(params or {})
    try:
        params_json = json.dumps(params, allow_nan=False) if params else None
    except (TypeError, ValueError):
        params_json, given["typed"] = json.dumps(to_typed(params)), True
    try:
        options_json = json.dumps(given, allow_nan=False, default=option_to_json) if given else None
    except (TypeError, ValueError) as error:
        raise Invalid(f"options {', '.join(given)}: {error}") from None
    _native._check_row(id, kind, topic, params_json, options_json, payload)
    return Row(id, kind, topic, params_json, options_json, bytes(cast(Any, payload)) or None)


def row_id(given: str | UUID | None) -> str:
    if given is None:
        return os.urandom(16).hex()
    return given.hex if isinstance(given, UUID) else given


def to_typed(value: object) -> object:
    """Encodes the values that JSON lacks, in the form that nodes/database/typed_json.h reads."""
    if isinstance(value, dict):
        return {"$" * key.startswith("$") + key: to_typed(one) for key, one in value.items()}
    if isinstance(value, list | tuple):
        return [to_typed(one) for one in value]
    if isinstance(value, bytes | bytearray | memoryview):
        return {"$bytes": base64.b64encode(bytes(value)).decode()}
    if isinstance(value, Ext):
        return {"$ext": value.type, "$bytes": base64.b64encode(value.data).decode()}
    if isinstance(value, datetime):
        return {"$time": _rfc3339(value)}
    if isinstance(value, float) and not math.isfinite(value):
        return {"$float": repr(float(value))}
    is_numpy_number = isinstance(value, getattr(sys.modules.get("numpy"), "generic", ()))
    return to_typed(cast(Any, value).item()) if is_numpy_number else value


def _rfc3339(time: datetime) -> str:
    """Uses UTC if the offset has seconds, as for some old dates, because RFC 3339 forbids them."""
    odd = (time.utcoffset() or timedelta()) % timedelta(minutes=1)
    return datetime.isoformat(time.astimezone(timezone.utc) if odd else time)


def option_to_json(value: object) -> object:
    if isinstance(value, datetime):
        return _rfc3339(value)
    raise TypeError(f"a value of type {type(value).__name__} is not valid for any option")
