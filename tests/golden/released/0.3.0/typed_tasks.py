"""Tasks written against release 0.3.0, with each kind of value that its task guide lists.

Each task fails unless its argument arrives unchanged, and returns the argument as its result.

    headrace worker typed_tasks:app
    python typed_tasks.py new        enqueues each task, and checks the results
    python typed_tasks.py PREFIX...  checks the results of the jobs that enqueue_all(PREFIX) added
"""

import collections
import dataclasses
import datetime
import enum
import hashlib
import pathlib
import sys
import uuid
from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Annotated, Any, Generic, Literal, NamedTuple, NewType, TypedDict, TypeVar

import headrace
import numpy
import pydantic
from numpy.typing import NDArray

app = headrace.App("typed", timeout=60)
T = TypeVar("T")


class Colour(enum.Enum):
    GREEN = "grün"


class Grade(enum.IntEnum):
    HIGH = 3


class Paper(enum.Enum):
    A4 = (210, 297)


@dataclasses.dataclass
class Invoice:
    order: int
    total: Decimal
    colour: Colour | None = None
    cache: str = dataclasses.field(init=False, default="not stored")


@dataclasses.dataclass
class Refund:
    order: int
    total: Decimal
    colour: Colour | None = None


@dataclasses.dataclass
class Tree:
    name: str
    children: "list[Tree]"


@dataclasses.dataclass
class Box(Generic[T]):
    content: T


class Point(NamedTuple):
    x: int
    y: float


class Address(TypedDict):
    city: str
    since: datetime.date


class Line(pydantic.BaseModel):
    price: Decimal


class Order(pydantic.BaseModel):
    id: uuid.UUID
    due: datetime.date
    lines: list[Line]
    note: str | None = None


class Version:
    def __init__(self, text):
        self.text = text

    def __repr__(self):
        return f"Version({self.text!r})"


headrace.register_type(Version, encode=lambda version: version.text, decode=Version)

ID = uuid.UUID("12345678-1234-5678-1234-567812345678")
DAY = datetime.date(2024, 2, 29)
MOMENT = datetime.datetime(2024, 2, 29, 23, 59, 58, 123456, tzinfo=datetime.timezone.utc)

# By the name of the task: the annotation and the value.
VALUES = {
    "none": (None, None),
    "bool": (bool, True),
    "int": (int, -(2**63)),
    "float": (float, 0.1),
    "not_finite": (list[float], [float("nan"), float("-inf")]),
    "str": (str, 'grün \N{SNOWMAN} "quoted"'),
    "bytes": (bytes, b"\x00\xff"),
    "literal": (Literal["a", 2], 2),
    "decimal": (Decimal, Decimal("119.00")),
    "uuid": (uuid.UUID, ID),
    "path": (pathlib.Path, pathlib.Path("reports/2024.pdf")),
    "date": (datetime.date, DAY),
    "time": (datetime.time, datetime.time(23, 59, 58, 123456)),
    "datetime": (datetime.datetime, MOMENT),
    "naive_datetime": (datetime.datetime, MOMENT.replace(tzinfo=None)),
    "timedelta": (datetime.timedelta, datetime.timedelta(days=2, microseconds=7)),
    "enum": (Colour, Colour.GREEN),
    "int_enum": (Grade, Grade.HIGH),
    "enum_by_name": (Paper, Paper.A4),
    "list": (list[Decimal], [Decimal("1.50"), Decimal("-2")]),
    "tuple": (tuple[int, str, bytes], (1, "two", b"3")),
    "set": (set[int], {1, 2, 3}),
    "frozenset": (frozenset[Colour], frozenset({Colour.GREEN})),
    "deque": (collections.deque[int], collections.deque([3, 1])),
    "sequence": (Sequence[uuid.UUID], [ID]),
    "iterable": (Iterable[int], [2, 1]),
    "complex": (complex, 1.5 - 2j),
    "dict": (dict[str, datetime.date], {"$key": DAY, "b": DAY}),
    "int_keys": (Mapping[int, str], {1: "one", 2: "two"}),
    "counter": (collections.Counter[str], collections.Counter("aab")),
    "ordered_dict": (collections.OrderedDict[str, int], collections.OrderedDict(z=1, a=2)),
    "dataclass": (Invoice, Invoice(17, Decimal("2.50"), Colour.GREEN)),
    "named_tuple": (Point, Point(1, 2.5)),
    "typed_dict": (Address, {"city": "Köln", "since": DAY}),
    "union": (list[int | Invoice | None], [1, Invoice(1, Decimal(1)), None]),
    "tagged_scalars": (list[Decimal | str], [Decimal(1), "1"]),
    "tagged_records": (list[Invoice | Refund], [Refund(1, Decimal(1)), Invoice(2, Decimal(2))]),
    "recursive": (Tree, Tree("root", [Tree("leaf", [])])),
    "generic": (Box[Decimal], Box(Decimal("0.1"))),
    "new_type": (NewType("Price", Decimal), Decimal(5)),
    "annotated": (Annotated[datetime.date, "the due day"], DAY),
    "pydantic": (Order, Order(id=ID, due=DAY, lines=[Line(price=Decimal("9.90"))])),
    "array": (NDArray[numpy.float32], numpy.array([[1.5, 2], [3, 4]], dtype="<f4")),
    "numpy_scalar": (numpy.int16, numpy.int16(-7)),
    "plain": (Any, {"at": MOMENT, "items": [1, 2.5, None, b"\x00"]}),
    "registered": (Version, Version("1.2")),
}


def check(found, wanted):
    # Unlike ==, the text also tells types, exponents, time zones and the order of keys apart.
    if repr(found) != repr(wanted):
        raise headrace.GiveUp(f"no longer right: wanted {wanted!r}, found {found!r}")


def define(name, annotation, wanted):
    def echo(value):
        check(value, wanted)
        return value

    echo.__annotations__ = {"value": annotation, "return": annotation}
    return app.task(echo, name=f"typed.{name}")


@app.task
async def signature(first: int, /, *rest: Decimal, rate: float = 0.19, **more: Colour) -> str:
    check((first, rest, rate, more), (1, (Decimal(2), Decimal(3)), 0.19, {"ink": Colour.GREEN}))
    return "signed"


TASKS = {name: define(name, *row) for name, row in VALUES.items()}


def job_id(prefix, name):
    return hashlib.sha256(f"{prefix}.{name}".encode()).hexdigest()[:32]


def enqueue_all(prefix, **options):
    """Enqueues one job for each task, with the tag `prefix`."""

    def using(task, name):
        return task.using(id=job_id(prefix, name), tags=[prefix], **options)

    for name, task in TASKS.items():
        using(task, name).enqueue(VALUES[name][1])
    using(signature, "signature").enqueue(1, Decimal(2), Decimal(3), ink=Colour.GREEN)


def check_results(prefix):
    for name, (_, wanted) in VALUES.items():
        check(app.job(job_id(prefix, name)).result(timeout=90), wanted)
    check(app.job(job_id(prefix, "signature")).result(timeout=90), "signed")


if __name__ == "__main__":
    for prefix in sys.argv[1:]:
        if prefix == "new":
            enqueue_all(prefix)
        check_results(prefix)
    print("still right")
