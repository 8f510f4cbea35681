"""One name in two programs, renamed schedules, and the times of a store's absence."""

import contextlib
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

import headrace
import pytest
from processes import Process, run_command
from schedule_support import NEVER_SOON
from waiting import wait_for

CLEANUP = """
import sys, headrace
with headrace.Node(join=[sys.argv[1]]) as node:
    @node.schedule("@yearly")
    def cleanup(job):
        return {result!r}
    print("declared", flush=True)
    if sys.argv[2:]:
        sys.stdin.read()
"""
LAUNCHER = ["-c", "import runpy, sys; del sys.argv[0]; runpy.run_path(sys.argv[0], {}, '__main__')"]


@pytest.fixture
def command(node, tmp_path):
    def write(script, result):
        path = tmp_path / script
        path.parent.mkdir(exist_ok=True)
        path.write_text(CLEANUP.format(result=result))
        return [path, node.endpoint]

    return write


@pytest.mark.slow
@pytest.mark.parametrize("launcher", [[], LAUNCHER], ids=["scripts", "one launcher"])
def test_a_second_program_is_refused_but_another_version_is_not(command, launcher):
    def start(script, result):
        return run_command([sys.executable, *launcher, *command(script, result)], code=None)

    with Process([sys.executable, *launcher, *command("1/shop.py", "carts"), "stay"]) as shop:
        shop.line()
        refused = start("1/mail.py", "carts")
        assert "InUse" in refused.stderr and "name=" in refused.stderr and not refused.stdout
        assert start("2/shop.py", "more carts").stdout == "declared\n"
        shop.stdin.close()
        shop.wait()


@pytest.mark.slow
def test_a_stopped_program_keeps_its_name_and_its_waiting_job(node, command):
    def declares(script, result):
        done = run_command([sys.executable, *command(script, result)], code=None)
        wait_for(lambda: [one.state for one in node.members()].count("alive") == 1)
        return done.returncode == 0

    assert declares("shop.py", "carts")
    job = node.schedules["cleanup"].run()
    assert not declares("mail.py", "mails")
    assert job.info().deliveries == 0
    assert declares("store.py", "carts")  # The file was renamed.
    node.schedules["cleanup"].remove()
    assert declares("mail.py", "mails")


def test_of_two_programs_that_create_one_name_at_two_stores_one_is_refused(tmp_path):
    def declare(node):
        fields = {"when": [NEVER_SOON], "job": ("schedule.a", None, b"", {})}
        with contextlib.suppress(headrace.InUse):
            return node.schedules._set("a", fields | {"handler": node.id, "program": node.id})

    with (
        headrace.Node(data=tmp_path / "a") as one,
        headrace.Node(data=tmp_path / "b", join=one.endpoint) as other,
        ThreadPoolExecutor(2) as pool,
    ):
        other.wait_ready(30)
        wait_for(lambda: len(one.members()) == 2)
        assert list(pool.map(declare, [one, other])).count(None) == 1


def states(node):
    return {info.name: info.state for info in node.schedules.list()}


def fired(node, name):
    return node.schedules[name].info().counts.fired


@pytest.mark.slow
def test_a_renamed_schedule_fires_under_one_name_also_after_a_rollback(tmp_path):
    options = {"job": "report", "overlap": "allow"}
    with headrace.Node(data=tmp_path) as node:
        node.schedules.set("old", "every 50ms", **options)
        node.schedules.set("other", "every 50ms", job=("report", {"n": 2}), overlap="allow")
    for name, earlier in ("new", "old"), ("old", "new"):
        with headrace.Node(data=tmp_path) as node:
            before, others = fired(node, earlier), fired(node, "other")
            node.schedules.set(name, "every 50ms", **options)
            assert states(node) == {name: "active", earlier: "finished", "other": "active"}
            # For 3 s, no schedule fires that the program has not set.
            wait_for(lambda others=others: fired(node, "other") > others)
            assert fired(node, earlier) == before and fired(node, name) > 0


def test_a_renamed_function_and_a_further_schedule_are_told_apart(tmp_path):
    def start(*names, jobs=()):
        with headrace.Node(data=tmp_path) as node:
            for name in names:
                node.schedule(NEVER_SOON, name=name)(lambda job: None)
            for name in jobs:
                node.schedules.set(name, NEVER_SOON, job="work")
            return [name for name, state in states(node).items() if state != "active"]

    assert start("a", jobs="x") == []
    assert start("b", "a", jobs="yx") == []
    assert start("c", "a", jobs="z") == ["b"]


@pytest.mark.slow
@pytest.mark.parametrize("has_fired", [True, False])
def test_a_returning_home_waits_for_the_store_that_may_have_fired(tmp_path, has_fired):
    def store(name, **options):
        return headrace.Node(name=name, data=tmp_path / name, **options)

    with store("anvil") as anvil, store("birch", join=anvil.endpoint) as birch:
        birch.wait_ready(30)
        due = datetime.now(timezone.utc) + timedelta(seconds=3)
        anvil.schedules.set("payroll", due, job="payroll", keep=True)
        wait_for(lambda: "payroll" in birch.schedules)
        anvil.close()
        if has_fired:
            wait_for(lambda: fired(birch, "payroll"))
    wait_for(lambda: datetime.now(timezone.utc) > due)
    with store("anvil") as anvil:
        wait_for(lambda: anvil.schedules["payroll"].info().state == "waiting")
        assert "host forget" in anvil.schedules["payroll"].info().remark
        assert fired(anvil, "payroll") == 0
        with store("birch", join=anvil.endpoint):
            wait_for(lambda: anvil.schedules["payroll"].info().state == "finished")
            wait_for(lambda: anvil.schedules["payroll"].info().last_firing)
            last = anvil.schedules["payroll"].info().last_firing
            assert (last.node == anvil.id) != has_fired
