"""A model arrives equal, with the same fields set, or is refused."""

import dataclasses
import json
import re
import sys
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any

import headrace
import pydantic
import pytest
import task_models as models
from headrace._values import Signature
from headrace._values.registry import registered
from headrace.testing._job import as_stored
from processes import run_command
from releases import RELEASES
from task_models import CASES, TASKS, Audit, Cat, Change, Charge
from task_support import as_argument, as_result, echo_function, exact, restored, stored, working


@pytest.mark.parametrize("send", [as_argument, as_result])
@pytest.mark.parametrize("name", CASES)
def test_a_model_arrives_as_it_was_sent(name, send):
    annotation, value = CASES[name]
    before = exact(value)
    assert exact(send(annotation, value)) == before
    assert exact(value) == before


def test_models_arrive_through_a_node_and_through_the_outbox(node, db):
    with working(models.app, node), node.relay(db.url):
        jobs = [
            (TASKS[name].using(**route).enqueue(value), value)
            for name, (_, value) in CASES.items()
            for route in ({"level": "os"}, {"db": db.own})
        ]
        db.own.commit()
        for job, value in jobs:
            assert exact(job.result(60)) == exact(value)


def test_a_test_and_a_status_show_no_corrections(headrace_app):
    handle = TASKS["unset"].enqueue(Change(name="Ada"))
    [job] = headrace_app.run_all()
    form = {"name": "Ada", "email": None, "tags": []}
    assert (job.params, handle.info().result) == ({"value": form}, form)
    assert job.arguments["value"].model_fields_set == job.result.model_fields_set == {"name"}


def test_a_default_that_its_own_field_would_refuse_arrives():
    value = models.Sloppy()
    assert exact(as_argument(models.Sloppy, value)) == exact(value)


def test_a_result_that_forbids_extra_keys_keeps_the_values_of_its_factories():
    value = models.StrictRequest()
    arrived = as_result(models.StrictRequest, value)
    assert (arrived, arrived.model_fields_set) == (value, {"id"})


def test_a_shared_default_is_left_as_it_is():
    as_argument(*CASES["excluded_models"])
    assert models.Plan().limits.most == 1


def test_a_private_attribute_that_cannot_be_stored_is_made_by_the_receiver():
    value = models.Locked()
    assert type(as_argument(models.Locked, value)._lock) is type(value._lock)


def test_reading_back_does_not_call_the_decoder_of_a_registered_type(monkeypatch):
    class User:
        pass

    @dataclasses.dataclass
    class Team:
        users: list[User]
        size: int

        def __post_init__(self):
            self.size += len(self.users)

    loaded = []
    monkeypatch.setitem(registered, User, (lambda _: 7, lambda id: loaded.append(id) or User()))
    assert (as_argument(Team, Team([User()], 0)).size, loaded) == (1, [7])


def test_a_job_from_another_language_is_validated_once():
    assert (
        restored(Charge, {"amount": 2}).amount == restored(models.Price, {"cents": 2}).cents == 200
    )


def test_the_corrections_of_many_models_take_little_space():
    signature = Signature(echo_function(list[Change]))
    params = signature.encode_arguments(([Change(name="Ada")] * 1000,), {})
    assert len(json.dumps(params["$corrections"])) < 20 * 1000


class Kitten(Cat):
    toy: str


class Basket(pydantic.BaseModel):
    cats: list[Cat]


class Required(pydantic.BaseModel):
    token: str = pydantic.Field(exclude=True)


class Split(pydantic.BaseModel):
    words: Annotated[list[str], pydantic.BeforeValidator(lambda text: text.split())]


@pytest.mark.parametrize("send", [as_argument, as_result])
@pytest.mark.parametrize(
    ("value", "message"),
    [
        (Basket(cats=[Kitten(name="a", toy="b")]), ".cats[0]: the subclass Kitten would arrive as"),
        (Audit(details={"a": Cat(name="a")}), ".details['a']: the Cat would arrive as dict"),
        (Audit(details={"a": pydantic.SecretStr("a")}), "the SecretStr would arrive as str"),
        (Required(token="a"), ".token: the receiver would refuse the stored form"),
        (Split(words="a b"), "the receiver would fail to read the stored form"),
        (pydantic.RootModel[models.Cents](2), "would arrive changed"),
        (pydantic.RootModel[dict[str, Any]]({"$corrections": []}), "is reserved"),
    ],
)
def test_a_model_that_would_arrive_changed_is_refused(value, message, send):
    with pytest.raises(headrace.Invalid, match=re.escape(message)):
        send(type(value), value)


@pytest.mark.parametrize(
    "corrections",
    [
        1,
        [[[], ["other"]]],
        [[[], ["value", "amount"]]],
        [[[[{"value": ["system", "ls"]}, ["amount"]]], ["value"]]],
        [[[[{"value": ["Decimal", "much"]}, ["amount"]]], ["value"]]],
        [[[[{"unset": []}, ["amount"]]], ["value"]]],
    ],
)
def test_corrections_that_do_not_fit_are_refused(corrections):
    params = {"value": {"amount": 2}, "$corrections": corrections}
    with pytest.raises(headrace.Invalid, match=r"\$corrections does not fit"):
        Signature(echo_function(Charge)).decode_arguments(params)


def test_data_under_the_name_of_the_corrections_is_left_alone():
    value = Change(), {"$corrections": [Decimal(1)]}
    assert exact(as_argument(tuple[Change, dict[str, list[Decimal]]], value)) == exact(value)


def test_the_form_of_an_argument_is_the_plain_json_form():
    assert stored(*CASES["unset_forbid"]) == {"name": "Ada", "email": None, "tags": []}


OLD_READER = """
import ast, sys
from headrace._values import Signature
from task_models import CASES, TASKS

own = {}
for name, (params, result) in ast.literal_eval(sys.stdin.read()).items():
    signature = Signature(TASKS[name].function)
    signature.decode_arguments(params)
    if result is not None:
        assert signature.decode_result(result) == CASES[name][1] or name == "unset_nested", name
    own[name] = signature.encode_arguments((CASES[name][1],), {})
print(repr(own))
"""


@pytest.mark.long
@pytest.mark.released
def test_release_0_3_reads_these_forms_and_its_own_forms_are_read():
    forms = {}
    for name, (_, value) in CASES.items():
        signature = TASKS[name]._signature
        result = signature.encode_result(value) if name.startswith("unset") else None
        forms[name] = as_stored([signature.encode_arguments((value,), {}), result])
    done = run_command(
        [sys.executable, "-B", "-c", OLD_READER],
        input=repr(forms).replace("inf", "1e999"),
        env=RELEASES["0.3.0"].environment,
        cwd=Path(__file__).parent,
    )
    for name, params in eval(done.stdout).items():
        [arrived] = TASKS[name]._signature.decode_arguments(params)[1].values()
        assert type(arrived) is type(CASES[name][1])
