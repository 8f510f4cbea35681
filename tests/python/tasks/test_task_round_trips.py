"""Random values of random types come back unchanged, from a node and from the outbox table."""

import dataclasses
import functools
import operator
import random
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Literal, NamedTuple, TypedDict
from uuid import UUID

import headrace
import pytest
from headrace._values import Signature
from task_support import echo_function, exact, working
from task_types import Access, Color, Planet, Size

TEXTS = ["", "1", "red", "2027-01-04", "$type", "$bytes", 'ä\0"\\ 🐟', str(UUID(int=5))]
FLOATS = [0.0, 1.0, -2.5e-300, 1e22, float("inf")]


def some_time(dice):
    return datetime.min + timedelta(microseconds=dice.randrange(315_537_897_600 * 10**6))


# Each annotation with a function that makes a value. Many of their stored forms overlap.
LEAVES = [
    (bool, lambda dice: dice.random() < 0.5),
    (int, lambda dice: dice.choice([0, 1, 2, -(2**63), 2**64 - 1])),
    (float, lambda dice: dice.choice([*FLOATS, dice.random()])),
    (complex, lambda dice: complex(dice.choice(FLOATS), dice.random())),
    (str, lambda dice: dice.choice(TEXTS)),
    (bytes, lambda dice: dice.randbytes(dice.randrange(4))),
    (Decimal, lambda dice: Decimal(dice.randrange(-(10**25), 10**25)).scaleb(dice.randint(-9, 9))),
    (UUID, lambda dice: UUID(int=dice.getrandbits(128))),
    (Path, lambda dice: Path(dice.choice(TEXTS))),
    (date, lambda dice: some_time(dice).date()),
    (time, lambda dice: some_time(dice).time()),
    (datetime, lambda dice: some_time(dice).replace(tzinfo=dice.choice([None, timezone.utc]))),
    (timedelta, lambda dice: timedelta(microseconds=dice.randint(-(6 * 10**15), 6 * 10**15))),
    (Access, lambda dice: Access(dice.randrange(4))),
    (Literal["red", 2], lambda dice: dice.choice(["red", 2])),
    *((enum, lambda dice, enum=enum: dice.choice(list(enum))) for enum in (Color, Size, Planet)),
]


def some_type(dice, depth, hashable=False):
    """Returns an annotation, and a function that makes a value of that type."""
    if depth == 0 or dice.random() < 0.15:
        return dice.choice(LEAVES)
    kinds = ["optional", "union", "tuple", "variadic", "frozenset", "named"]
    kind = dice.choice(kinds if hashable else [*kinds, "union", "list", "dict", "data", "typed"])
    first, one = some_type(dice, depth - 1, hashable or kind in ("frozenset", "dict"))
    second, other = some_type(dice, depth - 1, hashable)

    def several(dice):
        return [one(dice) for _ in range(dice.randrange(4))]

    match kind:
        case "optional":
            return first | None, lambda dice: one(dice) if dice.random() < 0.7 else None
        case "union":
            # A value of a union must show its member, so each member has another class.
            members = dice.sample(LEAVES, 3) + ([] if hashable else [(list[first], several)])
            annotation = functools.reduce(operator.or_, [each for each, _ in members])
            return annotation, lambda dice: dice.choice(members)[1](dice)
        case "tuple":
            return tuple[first, second], lambda dice: (one(dice), other(dice))
        case "variadic":
            return tuple[first, ...], lambda dice: tuple(several(dice))
        case "frozenset":
            return frozenset[first], lambda dice: frozenset(several(dice))
        case "list":
            return list[first], several
        case "dict":
            return dict[first, second], lambda dice: {key: other(dice) for key in several(dice)}
        case "named":
            cls = NamedTuple("Named", [("a", first), ("b", second)])  # noqa: UP014
        case "data":
            cls = dataclasses.make_dataclass("Data", [("a", first), ("b", second)])
        case _:
            cls = TypedDict("Typed", {"a": first, "b": second})  # noqa: UP013
    return cls, lambda dice: cls(a=one(dice), b=other(dice))


@pytest.mark.parametrize("seed", range(4))
def test_random_values_come_back_from_their_stored_form(seed):
    dice = random.Random(seed)
    for _ in range(150):
        annotation, make = some_type(dice, 4)
        signature = Signature(echo_function(annotation))
        for value in (make(dice) for _ in range(5)):
            arrived = signature.decode_result(signature.encode_result(value))
            assert exact(arrived) == exact(value), annotation


def test_a_stored_form_of_another_type_is_read_or_refused_but_raises_nothing_else():
    dice, refused = random.Random(4), 0
    signatures, forms = [], []
    for _ in range(120):
        annotation, make = some_type(dice, 2)
        signatures.append(Signature(echo_function(annotation)))
        forms.append(signatures[-1].encode_result(make(dice)))
    for signature in signatures:
        for form in forms:
            try:
                signature.decode_result(form)
            except headrace.Invalid:
                refused += 1
    assert refused > len(forms) ** 2 / 2


@pytest.mark.slow
def test_random_values_arrive_alike_through_a_node_and_through_the_outbox(node, db):
    dice, app, cases = random.Random(5), headrace.App("random"), []
    for number in range(60):
        annotation, make = some_type(dice, 3)
        task = app.task(echo_function(annotation), name=f"echo.n{number}")
        cases += [(task, make(dice)) for _ in range(3)]

    with working(app, node, parallel=4):
        direct = [task.using(level="os").enqueue(value) for task, value in cases]
        relayed = [task.using(db=db.own).enqueue(value) for task, value in cases]
        db.own.commit()
        with node.relay(db.url):
            for (_, value), one, other in zip(cases, direct, relayed, strict=True):
                assert exact(one.result(60)) == exact(other.result(60)) == exact(value)
                assert exact(node.jobs.get(one.id).params) == exact(node.jobs.get(other.id).params)
