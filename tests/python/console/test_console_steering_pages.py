"""The actions on many jobs, on a queue's limits and on troubles, in a browser."""

# ruff: noqa: F811 - the tests take the imported fixture `ui`

from __future__ import annotations

import re
import threading
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import headrace
import pytest
from browsing import MARKUP, NARROW, SLOW_POSTS, Ui, ui  # noqa: F401
from commands import say
from consoles import PATIENCE, Receiver
from durable_site import callbacks_raise
from processes import Daemon, Program
from waiting import wait_for

pytestmark = pytest.mark.ci


def button(page: Any, name: str) -> Any:
    return page.locator("main").get_by_role("button", name=name, exact=True)


def tab(page: Any, label: str, count: int) -> Any:
    return page.get_by_role("link", name=re.compile(f"^{label} ?{count:,}$"))


def tick(page: Any, *jobs: headrace.JobHandle) -> None:
    for job in jobs:
        page.get_by_label(f"Tick job …{job.id[-10:]}").check()


def reports(ui: Ui, page: Any, *texts: str) -> None:
    for text in texts:
        ui.expect(page.locator(".toasts")).to_contain_text(text)


def asks(ui: Ui, page: Any, *texts: str) -> None:
    for text in texts:
        ui.expect(page.get_by_role("dialog")).to_contain_text(text)


def remedy(page: Any, trouble: str, label: str) -> Any:
    item = page.locator(".trouble").filter(has_text=trouble)
    item.locator("details").evaluate("details => details.open = true")
    return item.get_by_role("button", name=label, exact=True)


def give_up(job: headrace.RunningJob) -> None:
    raise headrace.GiveUp("no licence")


def test_a_search_is_stopped_retried_and_removed(ui: Ui, node: headrace.Node) -> None:
    jobs = node.jobs.add_many([{"topic": "render", "tags": [MARKUP]}] * 60)
    other = node.jobs.add("render")
    page = ui.open(ui.console(node.endpoint), "/jobs")
    ui.expect(page.locator("#suggestions-tag option")).to_have_attribute("value", MARKUP)
    ui.expect(page.locator("#suggestions-topic option")).to_have_attribute("value", "render")
    page.get_by_label("Tag", exact=True).fill(MARKUP)
    page.keyboard.press("Enter")
    tab(page, "Queued", 60).click()
    button(page, "Stop all").click()
    asks(ui, page, "Stop 60 jobs?", "60 queued", MARKUP)
    later = node.jobs.add("render", tags=[MARKUP])
    node.jobs.remove(jobs[0].id)
    ui.confirm(page, "Stop 60 jobs")
    reports(ui, page, "Stopped 59 of 60 jobs.", "Skipped 1 job that had changed")
    assert other.info().state == later.info().state == "QUEUED"

    tab(page, "Stopped", 60).click()
    tab(page, "Stopped", 59).click()  # Without the dropped job.
    ui.shows_as_text(page, "59 jobs")
    button(page, "Retry all").click()
    ui.confirm(page, "Retry 59 jobs")
    ui.expect(tab(page, "Queued", 60)).to_be_visible()
    button(page, "Retry all").click()
    reports(ui, page, "No job was changed. A job can be retried once")
    button(page, "Remove all").click()
    page.get_by_role("button", name="Cancel", exact=True).click()
    button(page, "Remove all").click()
    ui.confirm(page, "Remove 59 jobs")
    reports(ui, page, "Removed 59 jobs.")
    assert node.jobs.count() == 62


def test_ticked_rows_are_changed_and_show_their_run_time(ui: Ui, node: headrace.Node) -> None:
    release = threading.Event()
    node.consume("hangs", lambda job: release.wait(4 * PATIENCE))
    node.consume("fails", give_up)
    hangs, fails, waits, spared = (node.jobs.add(one) for one in ["hangs", "fails", "a", "b"])
    try:
        page = ui.open(ui.console(node.endpoint), "/jobs", viewport=NARROW)
        run_time = page.get_by_role("row", name="hangs").locator("[data-label='Run time']")
        ui.expect(run_time).to_have_text(re.compile(r"^[1-9]\d*\ss$"))
        tick(page, hangs, fails, waits)
        ui.fits(page)
        button(page, "Stop ticked").click()
        asks(ui, page, "1 queued, 1 active", "This leaves out 1 job.")
        ui.confirm(page, "Stop 2 jobs")
        reports(ui, page, "Stopped 2 jobs. An active job stops when its handler returns.")
        assert hangs.info().stopping and waits.info().state == "STOPPED"
    finally:
        release.set()
    tick(page, fails, waits)
    button(page, "Retry ticked").click()
    ui.confirm(page, "Retry 2 jobs")
    ui.shows_as_text(page, "6 jobs")
    page.set_viewport_size({"width": 1360, "height": 900})
    page.get_by_label("Tick all rows").check()
    page.get_by_label(f"Tick job …{spared.id[-10:]}").uncheck()
    button(page, "Remove ticked").click()
    ui.confirm(page, "Remove 5 jobs")
    reports(ui, page, "Removed 5 jobs.")
    assert [job.id for job in node.jobs.find(state="QUEUED")] == [spared.id]


def test_waiting_jobs_get_a_priority_and_run_now(ui: Ui, node: headrace.Node) -> None:
    jobs = one, ticked, rest = [node.jobs.add("render", delay=3600) for _ in range(3)]
    page = ui.open(ui.console(node.endpoint), f"/job?id={one.id}")

    def prioritize(label: str, priority: str, count: str) -> list[int]:
        button(page, label).click()
        page.get_by_label("New priority").select_option(priority)
        ui.confirm(page, f"Set the priority of {count}")
        return [job.info().priority for job in jobs]

    def run_now(label: str) -> list[bool]:
        button(page, label).click()
        ui.confirm(page, "Run 1 job now")
        return [job.info().state == "QUEUED" for job in jobs]

    assert prioritize("Set the priority", "0", "1 job") == [0, 4, 4]
    assert run_now("Run now") == [True, False, False]
    ui.go(page, "/jobs")
    ui.shows_as_text(page, "Priority 0")
    tick(page, ticked)
    assert prioritize("Set the priority of ticked", "9", "1 job") == [0, 9, 4]
    tick(page, ticked)
    assert run_now("Run ticked now") == [True, True, False]
    assert prioritize("Set the priority of all", "7", "3 jobs") == [7, 7, 7]
    assert run_now("Run all delayed now") == [True, True, True]
    assert rest.info().not_before is None


def test_jobs_that_ignore_a_stop_are_killed(ui: Ui, node: headrace.Node, tmp_path: Path) -> None:
    release = threading.Event()
    node.consume("thread", lambda job: release.wait(4 * PATIENCE))
    jobs = row, one, ticked, _ = [node.jobs.add("shell") for _ in range(4)]
    thread = node.jobs.add("thread")
    script = 'trap "" TERM INT; touch "$HEADRACE_ID"; exec sleep 300'
    worker = "job", "run", "shell", "--parallel", "4", "--node", node.endpoint
    with Program(*worker, "--", "sh", "-c", script, cwd=tmp_path), ExitStack() as cleanup:
        cleanup.callback(release.set)
        wait_for(lambda: all((tmp_path / job.id).exists() for job in jobs), PATIENCE)
        row.stop(kill_after=600)
        page = ui.open(ui.console(node.endpoint), "/jobs")

        def wait_until_stopped(count: int) -> None:
            expected = [index < count for index in range(4)]
            wait_for(lambda: [job.info().state == "STOPPED" for job in jobs] == expected, PATIENCE)

        page.get_by_role("row", name="Stopping").get_by_role("button", name="Kill").click()
        asks(ui, page, row.id[-10:])
        ui.confirm(page, "Kill 1 job")
        wait_until_stopped(1)
        ui.go(page, f"/job?id={one.id}")
        button(page, "Kill").click()
        page.get_by_label("Kill", exact=True).select_option("After 1 min")
        ui.confirm(page, "Kill 1 job")
        assert (one.info().kill_at - one.info().started).total_seconds() >= 60
        button(page, "Kill").click()
        ui.confirm(page, "Kill 1 job")
        wait_until_stopped(2)
        ui.go(page, "/jobs")
        tick(page, ticked)
        button(page, "Kill ticked").click()
        ui.confirm(page, "Kill 1 job")
        wait_until_stopped(3)
        button(page, "Kill all active").click()
        ui.confirm(page, "Kill 2 jobs")
        reports(ui, page, "Ordered the kill of 1 of 2 jobs.", "1 job could not be changed")
        wait_until_stopped(4)
        assert not thread.info().stopping


def test_a_long_action_can_be_cancelled(ui: Ui, node: headrace.Node) -> None:
    node.jobs.add_many([{"topic": "render"}] * 1001)
    page = ui.open(ui.console(node.endpoint), "/jobs")
    held: list[Any] = []
    page.route("**/api/jobs/change", lambda route: held.append(route))  # noqa: PLW0108
    button(page, "Stop all").click()
    page.get_by_role("button", name="Stop 1,001 jobs").click()
    reports(ui, page, "Stopped 0 of 1,001 jobs…")
    page.get_by_role("button", name="Cancel the rest").click()
    wait_for(lambda: page.evaluate("true") and held, PATIENCE)  # Routes run only during a call.
    held[0].continue_()
    reports(ui, page, "Stopped 1,000 of 1,001 jobs.", "so 1 job did not change")
    ui.expect(tab(page, "Queued", 1)).to_be_visible()


def test_an_action_names_the_owner_that_it_could_not_reach(ui: Ui, tmp_path: Path) -> None:
    with (
        headrace.Node(name="birch", data=tmp_path / "birch") as node,
        Daemon("--data", tmp_path / "cedar", "--name", "cedar", "--join", node.endpoint) as cedar,
    ):
        node.jobs.add("idle")
        say(cedar, "job add idle")
        console = ui.console(node.endpoint)
        page = ui.open(console, "/jobs")
        ui.shows_as_text(page, "2 jobs")
        button(page, "Stop all").click()
        asks(ui, page, "Stop 2 jobs?", "All queues of the cluster")
        cedar.stop()
        console.wait("queues", lambda answer: answer["away"])
        ui.confirm(page, "Stop 2 jobs")
        reports(ui, page, "Stopped 1 of 2 jobs.", "At cedar, 1 job did not change")
        button(page, "Remove all").click()
        asks(ui, page, "cedar is offline")
        ui.confirm(page, "Remove 1 job")
        reports(ui, page, "Removed 1 job.", "cedar is offline")


def test_limits_are_edited_and_a_wrong_value_keeps_the_dialog(ui: Ui, node: headrace.Node) -> None:
    queue = node.queues["images"]
    queue.set(topics="image.>", rate="5/s", hwm=8)
    console = ui.console(node.endpoint)
    page = ui.open(console, "/queue?name=images")
    button(page, "Edit limits").click()
    ui.expect(page.get_by_label("hwm")).to_have_value("8")
    page.get_by_label("rate").fill("")
    page.get_by_label("concurrency").fill("many")
    page.keyboard.press("Enter")
    ui.expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("concurrency")
    page.get_by_label("concurrency").fill("2")
    queue.set(hwm=9)
    ui.confirm(page, "Save the limits")
    reports(ui, page, "concurrency=2, rate=default")
    options = console.get("queue", name="images")["options"]
    assert options == {"topics": "image.>", "hwm": 9, "concurrency": "2"}


def test_the_buttons_of_remedies_end_the_troubles_of_jobs(ui: Ui, node: headrace.Node) -> None:
    name = "it's"  # The remedies quote this name for a shell.
    node.queues[name].set(topics="fails")
    node.queues["full"].set(topics="typo", max_length=1)
    node.queues["closed"].set(draining=True)
    node.consume("fails", give_up)
    node.jobs.add("fails")
    typo = node.jobs.add("typo")
    console = ui.console(node.endpoint, "--max-wait", "1ms")
    page = ui.open(console)
    viewer = ui.open(ui.console(node.endpoint, "--read-only"))
    ui.is_read_only(remedy(viewer, "is draining", "Resume the queue"))
    ui.is_read_only(remedy(viewer, "failed for good", "Remove the jobs"))
    ui.pages.pop().context.close()

    remedy(page, "is draining", "Resume the queue").click()
    remedy(page, "max_length of 1", "Edit limits").click()
    ui.expect(page.get_by_label("max_length")).to_have_value("2")
    ui.confirm(page, "Save the limits")
    ui.shows_as_text(page, "No worker takes")
    typo.stop()
    remedy(page, "failed for good", "Retry the jobs").click()
    asks(ui, page, name)
    ui.confirm(page, "Retry 1 job")
    wait_for(lambda: node.jobs.count(state="GIVEN_UP") == 2, PATIENCE)
    remedy(page, "failed for good", "Remove the jobs").click()
    ui.confirm(page, "Remove 1 job")  # The job that was retried stays.
    ui.shows_as_text(page, "No troubles.")

    console.post("host/drain", name=node.name)
    node.jobs.add("fails")
    remedy(page, "is drained", "Resume the host").click()
    wait_for(lambda: node.jobs.count(failed=True) == 1, PATIENCE)


@callbacks_raise
def test_the_buttons_of_remedies_end_the_troubles_of_events(ui: Ui, node: headrace.Node) -> None:
    receiver = Receiver(node, "billing")
    receiver.fail(1)
    console = ui.console(node.endpoint, "--max-wait", "1ms")
    page = ui.open(console)
    remedy(page, "has given up", "Discard the events").click()
    ui.confirm(page, "Discard 1 dead letter")
    receiver.fail(2, 3)
    receiver.broken = False
    ui.shows_as_text(page, "given up 2 durable events")
    remedy(page, "has given up", "Retry the events").click()
    ui.confirm(page, "Retry 2 dead letters")
    wait_for(lambda: receiver.handled == [2, 3], PATIENCE)
    console.post("durable/pause", node=node.name, destination="billing/inbox")
    node.publish("billing", {"n": 4}, durable=True, require=1)
    remedy(page, "has held", "Resume delivery").click()
    wait_for(lambda: receiver.handled == [2, 3, 4], PATIENCE)


def test_only_a_known_command_gets_a_button(ui: Ui, node: headrace.Node) -> None:
    """The troubles with these remedies take long to cause, so the test adds them to the status."""
    job = node.jobs.add("idle")
    say(node, "outbox stop")
    commands = [
        f"job stop {job.id}",
        f"outbox start --node {node.endpoint}",
        f"host drain {node.name} --node elsewhere",
        "job retry --failed --worker birch --everywhere",
        "job remove --failed --queue a --tag b --everywhere",
        f"job remove --state succeeded --node {node.endpoint}",
    ]
    remedies = [{"purpose": "To try", "command": f"headrace {one}"} for one in commands]
    trouble = {"code": "a.b", "severity": "warning", "subject": "a", "message": "Made up"}
    console = ui.console(node.endpoint)
    status = console.get("status") | {"troubles": [trouble | {"remedies": remedies}]}
    page = ui.open(console, "/jobs")
    page.route("**/api/status", lambda route: route.fulfill(json=status))
    ui.go(page, "/")
    page.evaluate(f"() => {SLOW_POSTS}")
    remedy(page, "Made up", "Stop the jobs").click()
    ui.confirm(page, "Stop 1 job")
    assert job.info().state == "STOPPED"
    ui.expect(page.locator(".remedies .button")).to_have_count(4)
    remedy(page, "Made up", "Retry the jobs").click()
    reports(ui, page, "No job was changed.")
    remedy(page, "Made up", "Start sending").click()
    console.wait("durable", lambda answer: answer["nodes"][0]["outbox"]["running"])
    remedy(page, "Made up", "Drain the host").click()
    ui.confirm(page, "Drain the host")
    console.wait("status", lambda answer: answer["hosts"][0]["draining"])


def test_a_viewer_can_use_no_action(ui: Ui, node: headrace.Node) -> None:
    release = threading.Event()
    node.consume("fails", give_up)
    node.consume("hangs", lambda job: release.wait(4 * PATIENCE))
    node.jobs.add("fails")
    active, delayed = node.jobs.add("hangs"), node.jobs.add("idle", delay=3600)
    page = ui.open(ui.console(node.endpoint, "--read-only"), "/queues")
    of_search = ["Run all delayed now", "Set the priority of all", "Retry all failed", "Stop all"]
    try:
        for route, labels in {
            "/queue?name=default": ["Edit limits"],
            f"/job?id={active.id}": ["Kill"],
            f"/job?id={delayed.id}": ["Run now", "Set the priority"],
            "/jobs": [*of_search, "Kill all active", "Remove all"],
        }.items():
            ui.go(page, route)
            for label in labels:
                ui.is_read_only(button(page, label))
        page.get_by_label("Tick all rows").check()
        buttons = page.locator("main").get_by_role("button", name=" ticked")
        ui.expect(buttons).to_have_count(6)
        for one in buttons.all():
            ui.is_read_only(one)
    finally:
        release.set()
