"""The keyword arguments of subscriptions and registrations, for methods that pass them on."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypedDict

from ._durable import Durable
from ._evaluator import Evaluator
from ._headrace import Event
from ._types import Overflow, Seconds


class _CommonOptions(TypedDict, total=False):
    where: str | None
    every: Seconds
    phase: bool
    group: str | None
    latest: bool
    overflow: Overflow
    queue: int | None
    count: int | None


class ClientSubscribeOptions(_CommonOptions, total=False):
    """The options of a client's subscription, as for `headrace.Node.register()`."""

    evaluate: Evaluator | str | None


class ClientRegisterOptions(ClientSubscribeOptions, total=False):
    """The options of a client's subscription that claims its events."""

    sink: bool


class SubscribeOptions(_CommonOptions, total=False):
    """The options of a node's subscription, as for `headrace.Node.register()`."""

    evaluate: Callable[[Event], object] | Evaluator | str | None
    durable: str | Durable | None


class RegisterOptions(SubscribeOptions, total=False):
    """The options of a registration that claims its events."""

    sink: bool
