"""A model arrives equal, with the same fields set, or is refused."""

import dataclasses
import json
import re
from collections import OrderedDict
from decimal import Decimal
from typing import Annotated, Any

import headrace
import pydantic
import pytest
import task_models as models
from headrace._values import Signature
from headrace._values.registry import registered
from headrace.testing._job import as_stored
from task_models import ALL_SET_IN_A_RESULT, CASES, TASKS, Audit, Cat, Change, Charge
from task_support import as_argument, as_result, echo_function, exact, restored, stored, working


@pytest.mark.parametrize("send", [as_argument, as_result])
@pytest.mark.parametrize("name", CASES)
def test_a_model_arrives_as_it_was_sent(name, send):
    annotation, value = CASES[name]
    before = exact(value)
    set_fields = send is as_argument or name not in ALL_SET_IN_A_RESULT
    arrived = send(annotation, value)
    assert exact(arrived, True, set_fields) == exact(value, True, set_fields)
    assert exact(value) == before


def test_models_arrive_through_a_node_and_through_the_outbox(node, db):
    with working(models.app, node), node.relay(db.url):
        jobs = [
            (TASKS[name].using(**route).enqueue(value), name, value)
            for name, (_, value) in CASES.items()
            for route in ({"level": "os"}, {"db": db.own})
        ]
        db.own.commit()
        for job, name, value in jobs:
            set_fields = name not in ALL_SET_IN_A_RESULT
            assert exact(job.result(60), True, set_fields) == exact(value, True, set_fields)


def test_a_test_and_a_status_show_no_corrections(headrace_app):
    handle = TASKS["unset"].enqueue(Change(name="Ada"))
    [job] = headrace_app.run_all()
    form = {"name": "Ada", "email": None, "tags": []}
    assert (job.params, handle.info().result) == ({"value": form}, form)
    assert job.arguments["value"].model_fields_set == job.result.model_fields_set == {"name"}


def test_a_default_that_its_own_field_would_refuse_arrives():
    value = models.Sloppy()
    assert exact(as_argument(models.Sloppy, value)) == exact(value)


def test_a_result_that_forbids_extra_keys_keeps_its_whole_form():
    signature = Signature(echo_function(models.StrictChange))
    form = signature.encode_result(models.StrictChange(name="Ada"))
    assert form == {"name": "Ada", "email": None, "tags": []}

    class StrictAudit(Audit, extra="forbid"):
        pass

    with pytest.raises(headrace.Invalid, match=re.escape("['a']: the Decimal would arrive as str")):
        as_result(StrictAudit, StrictAudit(details={"a": Decimal(1)}))


def test_private_state_is_not_stored_and_arrives_fresh():
    @dataclasses.dataclass
    class Login:
        user: str
        attempt: int = dataclasses.field(default=0, compare=False)

        def __post_init__(self):
            self.attempt += 1
            self.token = ""

    session, login = models.Session(), Login("ada")
    session._token = login.token = "hunter2"
    signature = Signature(echo_function(tuple[models.Session, Login]))
    assert "hunter2" not in repr(signature.encode_arguments(((session, login),), {}))
    assert "hunter2" not in repr(signature.encode_result((session, login)))
    assert as_argument(models.Session, session)._token == as_argument(Login, login).token == ""


class Account(pydantic.BaseModel):
    password: str = pydantic.Field(default="", exclude=True)
    keys: dict[str, Any] = pydantic.Field(default={}, exclude=True)
    pin: Annotated[Any, pydantic.PlainSerializer(lambda pin: pin and "***")] = None


@pytest.mark.parametrize("send", [as_argument, as_result])
@pytest.mark.parametrize(
    "fields", [{"password": "hunter2"}, {"keys": {"hunter2": b""}}, {"pin": b"hunter2"}]
)
def test_a_hidden_value_is_refused_by_the_name_of_its_field(fields, send):
    with pytest.raises(headrace.Invalid, match=rf"\[0\]\.{next(iter(fields))}: ") as refusal:
        send(list[Account], [Account(**fields)])
    assert "hunter2" not in str(refusal.value)


def test_an_excluded_lock_is_made_by_the_receiver():
    value = models.Locked()
    assert type(as_argument(models.Locked, value).lock) is type(value.lock)


def test_reading_back_does_not_call_the_decoder_of_a_registered_type(monkeypatch):
    class User:
        pass

    @dataclasses.dataclass
    class Team:
        users: list[User]
        size: int

        def __post_init__(self):
            self.size = len(self.users)

    loaded = []
    monkeypatch.setitem(registered, User, (lambda _: 7, lambda id: loaded.append(id) or User()))
    assert (as_argument(Team, Team([User()], 0)).size, loaded) == (1, [7])


def test_a_set_of_records_does_not_call_the_decoder_at_the_sender(monkeypatch):
    class User:
        pass

    @dataclasses.dataclass(frozen=True)
    class Seat:
        user: User

    monkeypatch.setitem(registered, User, (lambda _: 7, lambda _: pytest.fail("decoded")))
    assert stored(set[Seat], {Seat(User())}) == [{"user": 7}]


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
        (Required(token="a"), "the model does not serialize this field"),
        (Charge(amount=0, dry_run=True), ".dry_run: the model does not serialize this field"),
        (models.Traced(), ".trace: the model does not serialize this field"),
        (models.Locked(lock=models.Locked().lock), ".lock: the model does not serialize"),
        (Charge(amount=2), ".amount: the int would arrive changed, because the receiver runs"),
        (models.Doubled(count=1), ".count: the int would arrive changed"),
        (models.Price(2), ".cents: the int would arrive changed"),
        (models.Fee(2), ".amount: the int would arrive changed"),
        (models.Euros(2), ".cents: the int would arrive changed"),
        (models.Home(pet=models.Dog(name="a")), ".pet: the Dog would arrive as Cat; give each"),
        (Split(words="a b"), "the receiver would fail to read the stored form"),
        (pydantic.RootModel[models.Cents](2), "would arrive changed"),
        (pydantic.RootModel[dict[str, Any]]({"$corrections": []}), "is reserved"),
    ],
)
def test_a_model_that_would_arrive_changed_is_refused(value, message, send):
    with pytest.raises(headrace.Invalid, match=re.escape(message)):
        send(type(value), value)


class Note(pydantic.BaseModel):
    text: Any = ""


@dataclasses.dataclass
class Box:
    content: Any


class Transfer(pydantic.BaseModel):
    account: str
    role: str = "user"
    reference: Any = ""
    note: Note = Note()
    box: Box | None = None
    labels: dict[str, Any] = {}

    @pydantic.model_validator(mode="after")
    def only_text(self):
        texts = self.reference, self.note.text, self.box.content if self.box else ""
        if not all(type(text) is str for text in texts):
            raise ValueError("only text is allowed")
        return self


def by_hand(*corrections):
    """Returns what a task receives from a job that a client has written itself."""
    form = {"account": "1", "role": "admin", "reference": "2", "note": {"text": "3"}}
    form |= {"box": {"content": "4"}, "labels": {"5": "6"}}
    params = {"value": form, "$corrections": [[list(corrections), ["value"]]]}
    return Signature(echo_function(Transfer)).decode_arguments(params)[1]["value"]


@pytest.mark.parametrize(
    "correction",
    [
        [{"value": -1}, ["account"]],
        [{"type": "Decimal"}, ["account"]],
        [{"type": "Decimal"}, ["reference"]],
        [{"type": "Decimal"}, ["note", "text"]],
        [{"type": "Decimal"}, ["box", "content"]],
        [{"key": "int"}, ["labels", "5"]],
        [{"type": "system"}, ["labels", "5"]],
        [{"type": "UUID"}, ["labels", "5"]],
        [{"type": "tuple"}, []],
        [{"unset": 1}, []],
        [1, []],
        1,
    ],
)
def test_corrections_by_hand_do_not_get_past_the_validation(correction):
    with pytest.raises(headrace.Invalid, match=r"\$corrections does not fit"):
        by_hand(correction)


def test_corrections_by_hand_give_only_what_the_validation_allows():
    value = by_hand(
        [{"type": "Decimal"}, ["labels", "5"]],
        [{"type": "bytes"}, ["account"]],
        [{"unset": ["account", "role", "removed"]}, [], ["removed"]],
    )
    assert (value.labels, value.account) == ({"5": Decimal(6)}, "1")
    assert value.model_fields_set == Transfer.model_fields.keys()


@pytest.mark.parametrize("corrections", [1, [[[], ["other"]]], [[[], ["value", "amount"]]]])
def test_corrections_for_no_model_are_refused(corrections):
    params = {"value": {"amount": 2}, "$corrections": corrections}
    with pytest.raises(headrace.Invalid, match=r"\$corrections does not fit"):
        Signature(echo_function(Charge)).decode_arguments(params)


def test_data_under_the_name_of_the_corrections_is_left_alone():
    value = Change(), {"$corrections": [Decimal(1)]}
    assert exact(as_argument(tuple[Change, dict[str, list[Decimal]]], value)) == exact(value)


def test_the_form_of_an_argument_is_the_plain_json_form():
    assert stored(*CASES["unset_forbid"]) == {"name": "Ada", "email": None, "tags": []}


@pytest.mark.parametrize("name", models.EQUAL_IN_0_3)
def test_an_argument_that_release_0_3_has_stored_without_corrections_is_read(name):
    signature, value = TASKS[name]._signature, CASES[name][1]
    params = as_stored(signature.encode_arguments((value,), {}))
    assert signature.decode_arguments({"value": params["value"]})[1]["value"] == value


@pytest.mark.parametrize("send", [as_argument, as_result])
def test_an_ordered_dict_in_a_model_keeps_its_order(send):
    home = models.Home(pet=Cat(name="a"), rooms=OrderedDict(b=1, a=2))
    assert list(send(models.Home, home).rooms) == ["b", "a"]
