"""Every surface accepts every job option in every form, and makes the same job of it."""

from __future__ import annotations

import json
import math
import sqlite3
import uuid
from contextlib import closing
from datetime import datetime, timedelta, timezone

import headrace
import pytest
from commands import at, complaint
from headrace import _headrace, _schedule_spec, outbox
from processes import Daemon, run
from waiting import wait_for

TABLE = _headrace._JOB_OPTIONS
IN_SCHEDULES = {name for name, option in TABLE.items() if option["in_schedules"]}
NEVER_SOON = "at 2096-01-01 00:00"
FAR = datetime(2096, 1, 1, tzinfo=timezone.utc)
ID = uuid.UUID("01234567-89ab-cdef-0123-456789abcdef")

# Each entry is a value, and the forms in which users may write that value.
DURATION = 5400, [5400, 5400.0, "5400", "1h30m", timedelta(minutes=90)]
TIME = FAR, [FAR, "2096-01-01T01:00:00+01:00"]
FORMS_OF_TYPE = {
    "string": [("other", ["other"])],
    "list of strings": [(["b", "a"], [["b", "a"], ("b", "a")]), (["a,b"], ["a,b", {"a,b"}])],
    "duration": [DURATION],
    "time": [TIME],
    "duration or time": [DURATION, TIME],
    "map of strings": [({"a": "b=c"}, [{"a": "b=c"}, "a=b=c"])],
    "UUID": [(ID.hex, [ID.hex, str(ID).upper(), ID])],
}
FORMS_OF_OPTION = {
    "max_attempts": [(3, [3, "3.0", "+3"]), ("unlimited", ["Unlimited", "forever", math.inf])],
    "level": [("os", ["os", "OS"])],
    "unique_until": [("started", ["started", "Started"])],
    "unique_after": [("any", ["any", "Any"])],
    "key_until": [("done", ["done", "Done"])],
}


def forms_of(name):
    high = TABLE[name]["high"]
    forms = FORMS_OF_TYPE | {"number": [(high, [high, float(high), str(high)])]}
    return FORMS_OF_OPTION.get(name) or forms[TABLE[name]["type"]]


CASES = [(name, form, value) for name in TABLE for value, all in forms_of(name) for form in all]
SCHEDULE_CASES = [case for case in CASES if case[0] in IN_SCHEDULES and case[2] != FAR]


def arguments(name, form):
    """The option, and any other option that it needs."""
    needed = {"unique": "u"} if name.startswith("unique_") else {}
    return {name: form} | needed | ({"unique_for": 60.0} if name == "unique_after" else {})


def plain(form):
    """The form in JSON or TOML, which lack some types of Python."""
    if isinstance(form, timedelta):
        return form.total_seconds()
    if isinstance(form, set | tuple):
        return list(form)
    return str(form) if isinstance(form, datetime | uuid.UUID) or form == math.inf else form


def flags(options):
    lists = {name: plain(form) for name, form in options.items()}
    return [
        f"--{TABLE[name]['flag']}={item}" for name, form in lists.items() for item in items(form)
    ]


def items(form):
    if isinstance(form, dict):
        return [f"{name}={text}" for name, text in form.items()]
    return form if isinstance(form, list) else [form]


def toml_value(form):
    return json.dumps(plain(form), separators=(",", "="))


def toml(options):
    return "".join(
        f"{TABLE[name]['flag']} = {toml_value(form)}\n" for name, form in options.items()
    )


def whole_jobs(node):
    return [node.jobs.get(job.id) for job in node.jobs.find(limit=1000)]


def check_job(job, name, value):
    """JobInfo does not show every option. The tests of schedules see the other values."""
    if name in ("delay", "not_before", "expires", "deadline"):
        shown = getattr(job, "not_before" if name == "delay" else name)
        assert (shown if value == FAR else round((shown - job.added).total_seconds())) == value
    elif name == "max_attempts":
        assert job.max_attempts == (2**32 - 1 if value == "unlimited" else value)
    elif TABLE[name]["reported"] or hasattr(job, name):
        assert getattr(job, name) == value


@pytest.fixture
def owner(node):
    node.queues["other"].set(rank=1)
    return node


@pytest.fixture
def database(tmp_path):
    with closing(sqlite3.connect(tmp_path / "app.db")) as connection:
        outbox.create(connection)
        connection.commit()
        yield connection


def relay(node, database):
    database.commit()
    [(_, _, path)] = database.execute("PRAGMA database_list").fetchall()
    return outbox.Relay(node, f"sqlite:{path}").once()


def insert(database, topic, options):
    """Writes a row as a program in another language would."""
    text = json.dumps({name: plain(form) for name, form in options.items() if name != "id"})
    database.execute(
        "INSERT INTO headrace_outbox (id, kind, topic, options) VALUES (?, 'job', ?, ?)",
        (str(options.get("id", uuid.uuid4())), topic, text),
    )


def by_transaction(node, topic, options):
    with node.transaction() as transaction:
        transaction.add(topic, **options)


SURFACES = {
    "add": lambda node, _, topic, options: node.jobs.add(topic, **options),
    "add_many": lambda node, _, topic, options: node.jobs.add_many([{"topic": topic, **options}]),
    "transaction": lambda node, _, topic, options: by_transaction(node, topic, options),
    "outbox": lambda _, database, topic, options: outbox.add(database, topic, **options),
    "sql": lambda _, database, topic, options: insert(database, topic, options),
    "command": lambda node, _, topic, options: run("job", "add", topic, *flags(options), *at(node)),
}


@pytest.mark.parametrize("surface", SURFACES)
def test_a_surface_adds_a_job_with_each_option_in_each_form(surface, owner, database):
    topics = [f"work.{name}.{n}" for n, (name, _, _) in enumerate(CASES)]
    for topic, (name, form, _) in zip(topics, CASES, strict=True):
        # The forms of the id name one job, so its topic must be the same.
        SURFACES[surface](owner, database, "work" if name == "id" else topic, arguments(name, form))
    relay(owner, database)
    assert database.execute("SELECT topic, error FROM headrace_outbox").fetchall() == []
    jobs = {job.topic: job for job in whole_jobs(owner)}
    for topic, (name, _, value) in zip(topics, CASES, strict=True):
        stored = "disk" if name == "level" and surface in ("outbox", "sql") else value
        if (name, surface) != ("level", "transaction"):  # A transaction has one level.
            check_job(jobs["work" if name == "id" else topic], name, stored)
    assert owner.jobs.count(topic="work") == 1


def test_a_schedule_takes_each_option_in_each_form(owner):
    for name, form, value in SCHEDULE_CASES:
        info = owner.schedules.set("a", NEVER_SOON, job="work", **arguments(name, form))
        assert info.job == {"topic": "work", "params": {}, **arguments(name, value)}


def test_schedule_set_takes_each_option_in_each_form(owner):
    for name, form, value in SCHEDULE_CASES:
        given = flags(arguments(name, form))
        run("schedule", "set", "a", NEVER_SOON, "--job", "work", *given, *at(owner))
        job = owner.schedules["a"].info().job
        assert job == {"topic": "work", "params": {}, **arguments(name, value)}


def test_a_schedule_in_a_file_takes_each_option_in_each_form(tmp_path):
    text = "[queue.other]\n"
    for n, (name, form, _) in enumerate(SCHEDULE_CASES):
        text += f'[[schedule]]\nname = "{n}"\nwhen = "{NEVER_SOON}"\njob = "work"\n'
        text += toml(arguments(name, form))
    (tmp_path / "node.toml").write_text(text)
    with Daemon("--config", str(tmp_path / "node.toml"), "--data", str(tmp_path / "data")) as node:

        def listed():
            return json.loads(run("schedule", "list", "--json", *at(node)).stdout)

        wait_for(lambda: len(listed()) == len(SCHEDULE_CASES))
        jobs = {int(one["name"]): one["job"] for one in listed()}
    for n, (name, _, value) in enumerate(SCHEDULE_CASES):
        assert jobs[n] == {"topic": "work", "params": {}, **arguments(name, value)}


def test_the_job_action_takes_each_option_but_the_id(tmp_path):
    # The settings of a registration are strings.
    cases = [case for case in CASES if case[0] != "id" and isinstance(case[1], str)]
    assert {name for name, _, _ in cases} == set(TABLE) - {"id"}
    text = "[queue.other]\n[queue.default]\npriority = 2\n"
    for n, (name, form, _) in enumerate([*cases, ("priority", 4, 2)]):
        text += f'[[register]]\ntopic = "happened"\naction = "job"\nto = "work.{n}"\n'
        text += toml(arguments(name, form))
    (tmp_path / "node.toml").write_text(text)
    with (
        Daemon("--config", str(tmp_path / "node.toml"), "--data", str(tmp_path / "data")) as daemon,
        headrace.Node(join=[daemon.endpoint]) as node,
    ):
        node.wait_ready(20)
        wait_for(lambda: "other" in list(node.queues))
        run("pub", "happened", *at(daemon))
        wait_for(lambda: node.jobs.count() == len(cases) + 1)
        jobs = {job.topic: job for job in whole_jobs(node)}
        add = "register", "add", "a", "job", "to=b", *at(daemon)
        assert "'id'" in complaint(*add, f"id={ID.hex}", code=2)
        assert "unique key" in complaint(*add, "unique-for=1h", code=2)
    for n, (name, _, value) in enumerate(cases):
        check_job(jobs[f"work.{n}"], name, value)
    assert jobs[f"work.{len(cases)}"].priority == 2, "priority 4 selects the queue's setting"


@pytest.mark.parametrize("name", ["expires", "unique_for", "time_limit", "soft_time_limit"])
def test_a_limit_of_0_is_refused_by_add_and_is_not_set_in_an_outbox(name, node, database):
    with pytest.raises(headrace.Invalid, match=name):
        node.jobs.add("work", **{name: 0})
    insert(database, "work", {name: 0})
    outbox.add(database, "work", **{name: 0})
    assert relay(node, database) == 2
    assert [job.expires for job in node.jobs.find()] == [None, None]


def test_options_that_can_never_work_are_refused(node):
    for options, message in [
        ({"deadline": 5, "level": "memory"}, "level memory"),
        ({"key": "k", "key_until": "done", "level": "memory"}, "level memory"),
        ({"key": "k", "key_until": "started"}, "'returned' or 'done'"),
        ({"deadline": 5, "delay": 5}, "before the delay is over"),
        ({"deadline": FAR, "not_before": FAR}, "could never start"),
        ({"deadline": 0}, "more than 0"),
    ]:
        with pytest.raises(headrace.Invalid, match=message):
            node.jobs.add("work", **options)
    with pytest.raises(headrace.Invalid, match="fixed time"):
        node.schedules.set("a", NEVER_SOON, job="work", deadline=FAR)


def test_a_row_cannot_have_the_level_memory_or_an_id_among_its_options(node, database):
    for options in {"level": "memory"}, {"ID": ID.hex}:
        insert(database, "work", options)
    assert relay(node, database) == 0
    assert database.execute("SELECT state FROM headrace_outbox").fetchall() == [("DEAD",)] * 2


def test_the_outbox_writes_the_forms_that_relays_read(database):
    outbox.add(database, "work", priority="7", delay="1m", level="os", tags="a", expires=FAR)
    [(text,)] = database.execute("SELECT options FROM headrace_outbox").fetchall()
    assert json.loads(text) == dict(priority=7, delay=60, tags=["a"], expires=FAR.isoformat())


def test_a_job_is_found_by_the_uuid_that_it_was_added_with(node):
    node.jobs.add("work", id=ID)
    assert node.jobs.get(str(ID)).id == ID.hex


def test_the_type_hints_name_every_option():
    assert set(headrace.JobOptions.__annotations__) == set(TABLE)
    assert set(_schedule_spec._OfJob.__annotations__) == IN_SCHEDULES | {"payload"}


def finished_job(node):
    def handler(job):
        job.progress(1, 2)
        return b"done"

    node.consume("work", handler)
    job = node.jobs.add("work", {"n": 1}, title="Emma", tags=["a"], max_attempts="unlimited")
    job.result(20)
    return job.info()


def test_to_dict_has_the_values_of_the_attributes(node):
    info = finished_job(node)
    names = [name for name, one in vars(headrace.JobInfo).items() if isinstance(one, property)]
    assert (info.error, info.traceback, info.max_attempts) == ("", "", 2**32 - 1)
    assert (info.progress.done, info.progress.total, info.result) == (1, 2, b"done")
    assert info.to_dict() == {name: getattr(info, name) for name in names} | {
        "error": None,
        "traceback": None,
        "max_attempts": None,
        "progress": {"done": 1, "total": 2, "eta": None},
        "delivery_log": [vars(delivery) for delivery in info.delivery_log],
    }


def test_to_dict_has_the_keys_and_values_of_the_command_line(node):
    def as_json(value):
        if isinstance(value, datetime):
            return value.strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        if isinstance(value, list):
            return [as_json(item) for item in value]
        if isinstance(value, dict):
            return {name: as_json(item) for name, item in value.items()}
        return {"$bytes": "ZG9uZQ=="} if value == b"done" else value

    info = finished_job(node)
    shown = json.loads(run("job", "show", info.id, "--json", *at(node)).stdout)
    assert list(shown.items()) == [(name, as_json(one)) for name, one in info.to_dict().items()]
