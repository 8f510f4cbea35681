"""Models that their own class does not restore from the stored form.

Release 0.3.0 also imports this module, as the app of a worker and of a producer.
"""

import enum
import threading
from collections import OrderedDict
from dataclasses import dataclass, field
from datetime import date, datetime, time, timezone
from decimal import Decimal
from typing import Annotated, Any, NamedTuple
from uuid import UUID, uuid4

import headrace
import pydantic
from pydantic import AfterValidator, BaseModel, Field, PrivateAttr, RootModel

Cents = Annotated[int, AfterValidator(lambda euros: euros * 100)]


class Mode(enum.Enum):
    LIVE = "live"
    TEST = "test"


class Change(BaseModel):
    name: str | None = None
    email: str | None = None
    tags: list[str] = Field(default_factory=list)


class StrictChange(Change, extra="forbid"):
    pass


class Request(BaseModel):
    id: UUID = Field(default_factory=uuid4)
    changes: dict[int, Change] = {}


class StrictRequest(Request, extra="forbid"):
    pass


class Open(BaseModel, extra="allow"):
    note: str = ""


class Charge(BaseModel):
    amount: Cents
    dry_run: bool = Field(default=False, exclude=True)
    mode: Mode = Field(default=Mode.LIVE, exclude=True)
    trace: UUID = Field(default_factory=uuid4, exclude=True)


class Doubled(BaseModel):
    count: int

    @pydantic.model_validator(mode="after")
    def double(self):
        self.count *= 2
        return self


class Audit(BaseModel):
    details: dict[str, Any]


class Cat(BaseModel):
    name: str


class Dog(BaseModel):
    name: str


class Home(BaseModel):
    pet: Cat | Dog
    rooms: OrderedDict[str, int] = OrderedDict()


class Cached(BaseModel):
    _hits: int = PrivateAttr(default=0)

    def hit(self):
        self._hits += 1
        return self


class Locked(BaseModel):
    _lock: Any = PrivateAttr(default_factory=threading.Lock)


class Limits(BaseModel, frozen=True):
    most: int = 1


class Plan(BaseModel):
    limits: Limits = Field(default=Limits(), exclude=True)
    changes: RootModel[list[int]] | None = Field(default=None, exclude=True)


class Sloppy(BaseModel):
    count: int = None
    id: UUID = Field(default_factory=uuid4)


@dataclass
class Price:
    cents: int
    count: int = 1
    total: int = field(init=False)

    def __post_init__(self):
        self.cents *= 100
        self.total = self.cents * self.count


@dataclass
class Wrapped:
    change: Change
    labels: list[str]

    def __post_init__(self):
        self.labels = [*self.labels, "seen"]


@pydantic.dataclasses.dataclass(frozen=True)
class Fee:
    amount: Cents


class Amount(NamedTuple):
    cents: int


class Euros(Amount):
    def __new__(cls, cents):
        return super().__new__(cls, cents * 100)


Changes = RootModel[list[Change]]
NOON = datetime(2027, 1, 4, 12, tzinfo=timezone.utc)
DETAILS = {"sum": Decimal("9.90"), "at": NOON, "raw": b"a", "day": date(2027, 1, 4), "t": time(9)}

# By the name of the task: the annotation and the value.
CASES = {
    "unset": (Change, Change(name="Ada")),
    "unset_forbid": (StrictChange, StrictChange(name="Ada")),
    "unset_allow": (Open, Open(other=1)),
    "unset_nested": (Request, Request(changes={7: Change(email=None)})),
    "unset_in_list": (list[Change | None], [Change(), None, Change(tags=[])]),
    "unset_in_root": (Changes, Changes([Change(name="Ada")])),
    "unset_in_union": (dict[str, list[str] | None] | Change, Change()),
    "validator": (Charge, Charge(amount=2)),
    "excluded": (Charge, Charge(amount=0, dry_run=True, mode=Mode.TEST)),
    "excluded_models": (Plan, Plan(limits=Limits(most=2), changes=RootModel[list[int]]([1]))),
    "model_validator": (Doubled, Doubled(count=1)),
    "any": (Audit, Audit(details=DETAILS)),
    "any_nested": (Audit, Audit(details={"a": {1: (2, {3})}, "b": float("inf")})),
    "twins": (Home, Home(pet=Dog(name="Rex"), rooms=OrderedDict(b=1, a=2))),
    "private": (Cached, Cached().hit()),
    "post_init": (Price, Price(2, 3)),
    "post_init_with_model": (Wrapped, Wrapped(Change(name="Ada"), ["a"])),
    "pydantic_dataclass": (Fee, Fee(2)),
    "named_tuple": (Euros, Euros(2)),
}

app = headrace.App("models")


def define(name, annotation):
    def echo(value):
        return value

    echo.__annotations__ = {"value": annotation, "return": annotation}
    return app.task(echo, name=f"models.{name}")


TASKS = {name: define(name, annotation) for name, (annotation, _) in CASES.items()}
