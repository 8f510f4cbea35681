"""Models for which the stored form alone is not enough, and models that must not be refused."""

import threading
from collections import OrderedDict
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, NamedTuple
from uuid import UUID, uuid4

import headrace
import pydantic
from pydantic import AfterValidator, BaseModel, Field, PrivateAttr, RootModel

Cents = Annotated[int, AfterValidator(lambda euros: euros * 100)]


class Change(BaseModel):
    name: str | None = None
    email: str | None = None
    tags: list[str] = Field(default_factory=list)


class StrictChange(Change, extra="forbid"):
    pass


class Request(BaseModel):
    id: UUID = Field(default_factory=uuid4)
    changes: dict[int, Change] = {}


class Open(BaseModel, extra="allow"):
    note: str = ""


class Charge(BaseModel):
    amount: Cents
    dry_run: bool = Field(default=False, exclude=True)


class Traced(BaseModel):
    trace: UUID = Field(default_factory=uuid4, exclude=True)


class Doubled(BaseModel):
    count: int

    @pydantic.model_validator(mode="after")
    def double(self):
        self.count *= 2
        return self


class Audit(BaseModel):
    details: dict[str, Any]


class Audits(BaseModel):
    by_id: dict[int, Audit]
    labels: Sequence[str] = ()
    id: UUID = Field(default_factory=uuid4)


class Cat(BaseModel):
    name: str


class Dog(BaseModel):
    name: str


class Home(BaseModel):
    pet: Cat | Dog
    rooms: OrderedDict[str, int] = OrderedDict()


class Session(BaseModel):
    _token: str = PrivateAttr(default="")


class Locked(BaseModel):
    lock: Any = Field(default_factory=threading.Lock, exclude=True)


class Person(BaseModel):
    name: Annotated[str, AfterValidator(str.title)] = "nobody"
    id: UUID = Field(default_factory=uuid4)


class Sloppy(BaseModel):
    count: int = None
    id: UUID = Field(default_factory=uuid4)


@dataclass
class Price:
    cents: int

    def __post_init__(self):
        self.cents *= 100


@dataclass
class Wrapped:
    change: Change
    labels: list[str]
    count: int = field(init=False)

    def __post_init__(self):
        self.labels = sorted(self.labels)
        self.count = len(self.labels)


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

MORE = {"a": {1: (2, {Decimal(3)})}, "b": [timedelta(hours=1), UUID(int=1), Path("/a")]}

# By the name of the task: the annotation and the value.
EQUAL_IN_0_3 = {
    "unset": (Change, Change(name="Ada")),
    "unset_forbid": (StrictChange, StrictChange(name="Ada")),
    "unset_allow": (Open, Open(other=1)),
    "unset_nested": (Request, Request(id=UUID(int=1), changes={7: Change(email=None)})),
    "unset_in_list": (list[Change | None], [Change(), None, Change(tags=[])]),
    "unset_in_root": (Changes, Changes([Change(name="Ada")])),
    "unset_in_union": (dict[str, list[str] | None] | Change, Change()),
    "excluded_at_default": (Charge, Charge(amount=0)),
    "validator": (Person, Person(name="ada", id=UUID(int=1))),
    "post_init": (Wrapped, Wrapped(Change(name="Ada"), ["b", "a"])),
}
CASES = EQUAL_IN_0_3 | {
    "any": (Audit, Audit(details=DETAILS)),
    "any_nested": (Audits, Audits(by_id={7: Audit(details=MORE)}, labels=("a",))),
    "default_that_a_validator_changes": (list[Person], [Person()]),
}
# These results have no place for corrections that their model would ignore.
ALL_SET_IN_A_RESULT = ("unset_forbid", "unset_allow", "unset_in_root")

app = headrace.App("models")


def define(name, annotation):
    def echo(value):
        return value

    echo.__annotations__ = {"value": annotation, "return": annotation}
    return app.task(echo, name=f"models.{name}")


TASKS = {name: define(name, annotation) for name, (annotation, _) in CASES.items()}
