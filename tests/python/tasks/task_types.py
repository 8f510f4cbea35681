"""Types for the tests of values. All annotations here are strings."""

from __future__ import annotations

import enum
from dataclasses import dataclass, field
from datetime import date
from decimal import Decimal
from typing import Generic, NamedTuple, NewType, TypedDict, TypeVar

from typing_extensions import NotRequired

T = TypeVar("T")
OrderId = NewType("OrderId", int)


class Color(enum.Enum):
    RED = "red"
    BLUE = "blue"


class Size(enum.IntEnum):
    SMALL = 1
    LARGE = 2


class Access(enum.Flag):
    READ = 1
    WRITE = 2


class Planet(enum.Enum):
    EARTH = (5.97, 6.37)
    MARS = (0.64, 3.39)


@dataclass(frozen=True)
class Line:
    item: str
    price: Decimal
    count: int = 1


@dataclass
class Order:
    id: OrderId
    lines: list[Line] = field(default_factory=list)
    due: date | None = None


@dataclass
class RushOrder(Order):
    courier: str = "bike"


@dataclass
class Tree:
    label: str
    children: list[Tree]


@dataclass
class Page(Generic[T]):
    items: list[T]
    following: Page[T] | None = None


@dataclass
class PricePage(Page[Decimal]):
    currency: str = "EUR"


@dataclass
class Cat:
    name: str


@dataclass
class Dog:
    name: str


class Point(NamedTuple):
    x: float
    y: Decimal = Decimal(0)


class Address(TypedDict):
    city: str
    since: NotRequired[date]


class Delivery(Address, total=False):
    fee: Decimal
