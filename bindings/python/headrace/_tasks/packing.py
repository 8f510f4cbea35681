"""Completes the parameters of a task's job, and moves large arguments to the job's payload.

docs/internals/jobs.md describes the format.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from .. import _headrace
from .._headrace import Error, Invalid
from .._job_context import mark_if_after_failure, running
from .._types import Params
from .._values.metadata import ENQUEUED_BY, ORDER, take_metadata, with_metadata
from .._values.passing import PARTS

_Call = tuple[Params, Mapping[str, Any]]
_native: Any = _headrace
exceeds_params: Callable[[Params], bool] = _native._exceeds_params

_IN_PAYLOAD = {"as": "payload"}
# The owner expects PARTS to be the last parameter, and "#" sorts before "$".
_DIGEST = "#digest"  # Unlike the payload, it is the same for each order of the dicts.
_OVERFLOW = "#payload"  # A result can be slightly larger than a payload, and so can the arguments.
_PAYLOAD_BYTES = 16 << 20  # limits::kJobPayloadBytes


def pack(topic: str, params: Params, options: Mapping[str, Any]) -> _Call:
    """Returns the parameters and the options to send. The options may include `payload`."""
    marked = _marked(topic, params, options)
    return _in_payload(topic, params, options) if exceeds_params(marked) else (marked, options)


def _in_payload(topic: str, params: Params, options: Mapping[str, Any]) -> _Call:
    arguments = take_metadata(params, ORDER)[0]
    try:
        encoded = _native._encode_arguments(arguments)  # Keeps the order.
    except Invalid as error:
        why = str(error).removeprefix("value").lstrip(".: ")
        raise Invalid(f"cannot store the arguments of {topic}: {why}") from None
    overflow = encoded[_PAYLOAD_BYTES:].hex()
    stub = {_OVERFLOW: overflow, PARTS: _IN_PAYLOAD}
    if "id" in options:
        stub[_DIGEST] = _digest(arguments)
    return _marked(topic, stub, options), {**options, "payload": encoded[:_PAYLOAD_BYTES]}


def with_digest(params: Params, payload: Any) -> Params:
    """Completes the parameters of a job that gets its ID after `pack()`."""
    if not is_packed(params) or _DIGEST in params:
        return params
    return {**params, _DIGEST: _digest(unpack({_OVERFLOW: params[_OVERFLOW]}, payload))}


def _digest(arguments: Params) -> str:
    from hashlib import sha256  # noqa: PLC0415 - hashlib is slow to import

    return sha256(_native._encode_arguments(_with_sorted_dicts(arguments))).hexdigest()


def _with_sorted_dicts(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _with_sorted_dicts(value[name]) for name in sorted(value)}
    return list(map(_with_sorted_dicts, value)) if isinstance(value, list) else value


def _marked(topic: str, params: Params, options: Mapping[str, Any]) -> Params:
    """Adds what the new job inherits from the running job."""
    if "unique" in options and (current := running.get()) and current[0].topic == topic:
        params = with_metadata(params, ENQUEUED_BY, current[0].id)
    return mark_if_after_failure(params)


def is_packed(params: Mapping[str, Any]) -> bool:
    return bool(params.get(PARTS) == _IN_PAYLOAD)


def unpack(params: Mapping[str, Any], payload: bytes | memoryview) -> dict[str, Any]:
    """Returns the parameters of a job for which `is_packed()` holds, or raises Invalid."""
    marks = {name: params[name] for name in params if name not in (PARTS, _DIGEST, _OVERFLOW)}
    try:
        overflow = bytes.fromhex(params.get(_OVERFLOW, ""))
        encoded = bytes(payload) + overflow if overflow else payload
        return {**marks, **_native._decode_arguments(encoded)}
    except (Error, TypeError, ValueError) as error:
        raise Invalid(f"cannot read the arguments in the job's payload: {error}") from None
