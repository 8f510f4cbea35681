"""Converts the value of a typed event to its parameters and its payload, and back."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .. import _headrace
from .._headrace import Invalid
from .array_form import ReceivedPayload, SentPayload, event_payload
from .compiler import Compiler, Scope
from .converter import Mismatch, Unsupported
from .corrections import KEY, move_from_parameter, move_to_parameter
from .metadata import in_order, with_order
from .records import Record

_native: Any = _headrace
_PAYLOAD_BYTES = 64 << 20  # limits::kEventPayloadBytes


class EventForm:
    """The converters of one class of events. Each method raises Invalid."""

    def __init__(self, cls: Any, local_names: Mapping[str, Any]) -> None:
        compiler = Compiler(local_names, for_result=False)
        try:
            record = compiler.compile(cls, Scope({}, local_names, {}))
        except Unsupported as error:
            raise Invalid(f"cls: {error}") from None
        if not isinstance(record, Record):
            raise Invalid(f"cls: expected a dataclass, NamedTuple or TypedDict, found {cls!r:.80}")
        self.name = record.name
        self._record = record
        self._has_models = compiler.has_models

    def encode(self, value: object) -> tuple[dict[str, Any], SentPayload]:
        payload = SentPayload()
        params = self._encode(value, payload)
        if _native._exceeds_params(params):
            payload = SentPayload(takes_sequences=True)
            params = self._encode(value, payload)
            if _native._exceeds_params(params):
                raise Invalid(
                    f"cannot publish this {self.name}: its fields exceed 1 MiB; only arrays, and "
                    "bytes and lists of numbers outside a union or Any, may be larger"
                )
        if payload.size > _PAYLOAD_BYTES:
            raise Invalid(
                f"cannot publish this {self.name}: its arrays have {payload.size} bytes, and the "
                "limit is 64 MiB; split them over several events"
            )
        return params, payload

    def _encode(self, value: object, payload: SentPayload) -> dict[str, Any]:
        token = event_payload.set(payload)
        try:
            params = self._record.encode(value)
        except Mismatch as error:
            raise Invalid(f"cannot publish this {self.name}: {_text(error)}") from error.__cause__
        except RecursionError:
            why = "a value contains itself, or is nested too deeply"
            raise Invalid(f"cannot publish this {self.name}: {why}") from None
        finally:
            event_payload.reset(token)
        return with_order(move_to_parameter(params) if self._has_models else params)

    def decode(self, params: Mapping[str, Any], payload: memoryview) -> Any:
        token = event_payload.set(ReceivedPayload(payload))
        try:
            if KEY in params:
                params = in_order(params)
                if self._has_models and KEY in params:
                    params = move_from_parameter(params)
            return self._record.decode(params)
        except Mismatch as error:
            raise Invalid(
                f"cannot read the event as {self.name}: {_text(error)}"
            ) from error.__cause__
        finally:
            event_payload.reset(token)


def _text(error: Mismatch) -> str:
    return f"{error.path.removeprefix('.')}: {error.why}" if error.path else error.why
