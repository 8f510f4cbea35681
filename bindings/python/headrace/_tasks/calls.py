"""Turns the calls of a task into the parameters and the options of jobs."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from .._headrace import Invalid
from .._job_context import is_after_failure
from .._task_options import may_have_templates
from .._types import Params
from .._values import Signature
from .packing import exceeds_params, pack
from .routes import Call, Options
from .unconfirmed import ids_of_repeat

if TYPE_CHECKING:
    from .templates import Templates


class CallEncoder:
    """Belongs to a task, or to a copy from `using()`. Never changes."""

    def __init__(
        self, topic: str, signature: Signature, options: Options, templates: Templates | None
    ) -> None:
        self._topic = topic
        self._signature = signature
        self._options = options
        self.templates = templates

    def using(self, options: Options, changed: Collection[str]) -> CallEncoder:
        """Returns an encoder for other options. The `changed` options are no templates."""
        templates = None if self.templates is None else self.templates.without(changed)
        return CallEncoder(self._topic, self._signature, options, templates)

    def encode(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Call:
        params: Params = self._signature.encode_arguments(args, kwargs)
        options = self._options
        if self.templates is not None:
            options = {**options, **self.templates.fill(args, kwargs)}
        # Every enqueue comes here, so the usual case saves the calls.
        if "unique" in options or is_after_failure.get() or exceeds_params(params):
            return pack(self._topic, params, options)
        return params, options

    def encode_many(self, calls: Iterable[object]) -> list[Call]:
        if "id" in self._options and len(calls := list(calls)) > 1:
            return self._encode_repeat(list(calls))
        encoded: list[Call] = []
        # Most batches need only their parameters encoded, which saves two calls for each job.
        plain = (
            self.templates is None and "unique" not in self._options and not is_after_failure.get()
        )
        encode, options = self._signature.encode_arguments, self._options
        for index, call in enumerate(calls):
            try:
                if isinstance(call, tuple):
                    job = (encode(call, {}), options) if plain else self.encode(call, {})
                elif isinstance(call, Mapping):
                    job = (encode((), call), options) if plain else self.encode((), call)
                else:
                    raise TypeError(
                        f"expected a tuple or a dict of arguments, found {type(call).__name__}; "
                        "for a single argument, pass [(value,) for value in values]"
                    )
                encoded.append(pack(self._topic, *job) if plain and exceeds_params(job[0]) else job)
            except (TypeError, Invalid) as error:
                kind = Invalid if isinstance(error, Invalid) else TypeError
                raise kind(f"calls[{index}]: {error}") from error.__cause__
        return encoded

    def _encode_repeat(self, calls: list[object]) -> list[Call]:
        """The parameters must equal those of the first add, which had no ID."""
        options = dict(self._options)
        ids = ids_of_repeat(options.pop("id"), len(calls))
        encoded = self.using(options, ()).encode_many(calls)
        return [(call[0], {**call[1], "id": id}) for call, id in zip(encoded, ids, strict=True)]


def templates_of(signature: Signature, options: Options) -> Templates | None:
    if not may_have_templates(options):
        return None
    from .templates import find_templates  # noqa: PLC0415 - inspect is slow to import

    return find_templates(signature.function, options, lambda: signature.resolve().positions)
