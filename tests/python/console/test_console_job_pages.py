"""The pages for queues, jobs, tags and failures in a browser."""

# ruff: noqa: F811 - the tests take the imported fixture `ui`

from __future__ import annotations

import re
import threading
from pathlib import Path
from typing import Any
from urllib.parse import quote

import headrace
import pytest
from browsing import MARKUP, NARROW, Ui, ui  # noqa: F401
from commands import ask
from consoles import PATIENCE
from processes import run
from waiting import wait_for

pytestmark = pytest.mark.ci

# Topics and the names of nodes cannot contain spaces.
WORD = '<img/id="injected"/src=x'


def fail_jobs(node: headrace.Node, *errors: str) -> list[headrace.JobHandle]:
    def give_up(job: headrace.RunningJob) -> None:
        raise headrace.GiveUp(job.params["error"])

    jobs = [node.jobs.add("render", {"error": error}, tags="shot") for error in errors]
    consumer = node.consume("render", give_up, parallel=1)
    wait_for(lambda: all(job.info().finished for job in jobs), PATIENCE)
    consumer.stop()
    return jobs


def button(page: Any, name: str) -> Any:
    return page.locator("main").get_by_role("button", name=name, exact=True)


def test_a_search_is_a_link_that_can_be_shared(ui: Ui, node: headrace.Node) -> None:
    node.jobs.add_many([{"topic": "render", "params": {"frame": n}} for n in range(52)])
    console = ui.console(node.endpoint)
    page = ui.open(console, "/jobs")
    ui.shows_as_text(page, "52 jobs", "frame=51")
    page.get_by_role("link", name="Next page").click()
    ui.expect(page.locator("tbody tr")).to_have_count(2)

    page.get_by_label("Selector").fill("frame ==")
    page.keyboard.press("Enter")
    alert = page.locator("main").get_by_role("alert")
    ui.expect(alert).to_contain_text("expected a value", ignore_case=True)
    page.get_by_label("Selector").fill("frame >= 49 AND frame <> 50")
    page.keyboard.press("Enter")
    page.get_by_role("link", name=re.compile("^Queued ?2$")).click()
    found = [re.compile("frame=51"), re.compile("frame=49")]
    ui.expect(page.locator("tbody tr")).to_have_text(found)

    assert console.token not in page.url
    page.reload()
    ui.expect(page.locator("tbody tr")).to_have_text(found)
    button(page, "Stop").first.click()
    ui.confirm(page, "Stop 1 job")
    ui.expect(page.locator("tbody tr")).to_have_text(found[1:])


def test_a_failed_job_is_retried_and_succeeds(ui: Ui, node: headrace.Node) -> None:
    (failed,) = fail_jobs(node, "texture 7 is missing")
    seen = threading.Event()

    @node.consumer("render")
    def render(job: headrace.RunningJob) -> str:
        job.log("the texture is back")
        seen.wait(4 * PATIENCE)
        job.log("the last tile")
        return "frame.exr"

    try:
        page = ui.open(ui.console(node.endpoint), "/failures")
        page.get_by_role("link", name="1 job", exact=True).click()
        page.get_by_role("link", name="render", exact=True).click()
        ui.shows_as_text(page, "Given up", "Sent to alone", "texture 7 is missing")
        button(page, "Retry").click()
        ui.shows_as_text(page, "Added as a retry of", "Active", "the texture is back")
    finally:
        seen.set()
    ui.shows_as_text(page, "Succeeded after", "the last tile", '"frame.exr"')
    assert page.url.endswith(failed.info().retried_as)
    button(page, "Remove").click()
    ui.confirm(page, "Remove 1 job")
    ui.shows_as_text(page, "1 job", "Retried")


def test_a_workflow_is_shown_stopped_and_retried(ui: Ui, node: headrace.Node) -> None:
    root = ask(node, "job add render --lines - --then encode", input="{}\n{}\n")["id"]
    page = ui.open(ui.console(node.endpoint), "/jobs")
    ui.shows_as_text(page, "Waiting for its parts", "0 of 2")
    page.get_by_role("link", name="encode", exact=True).click()
    ui.shows_as_text(page, "Waiting for its parts", "2 unfinished", "node consumes render")
    ui.expect(page.locator("main")).not_to_contain_text("Due")
    counts = page.get_by_role("table", name="Jobs of the workflow")
    ui.expect(counts.locator("th")).to_have_text(["Topic", "Queued", "Delayed"])
    ui.expect(counts.get_by_role("row", name="render").locator("td")).to_have_text(
        ["render", "2", "0"]
    )

    page.get_by_role("link", name="render", exact=True).first.click()  # The oldest part.
    ui.expect(page.get_by_role("link", name=f"…{root[-10:]}")).to_have_count(2)
    page.get_by_role("link", name=f"…{root[-10:]}").last.click()
    button(page, "Stop workflow").click()
    ui.confirm(page, "Stop the workflow")
    ui.expect(counts.locator("th")).to_have_text(["Topic", "Stopped"])
    node.consume("render", lambda job: None)
    node.consume("encode", lambda job: "movie.mp4")
    button(page, "Retry workflow").click()
    ui.shows_as_text(page, '"movie.mp4"', "2 succeeded")
    ui.expect(button(page, "Retry workflow")).to_be_disabled()


def test_the_list_of_workflows_shows_stops_and_retries_them(ui: Ui, node: headrace.Node) -> None:
    node.jobs.add("plain")
    node.consume("render", lambda job: None)
    words = "job add render --lines - --then encode --then upload --on-error alert --title"
    ask(node, words, MARKUP, input="{}\n{}\n")
    console = ui.console(node.endpoint)
    page = ui.open(console, "/workflows")
    ui.shows_as_text(page, MARKUP, "2 of 4 jobs succeeded")
    button(page, "Stop workflow").click()
    ui.confirm(page, "Stop the workflow")
    ui.shows_as_text(page, "2 of 4 jobs succeeded, 2 stopped")
    node.consume("*", lambda job: None)
    button(page, "Retry workflow").click()
    ui.shows_as_text(page, "4 of 4 jobs succeeded")
    ui.expect(page.locator("tbody tr")).to_have_count(1)
    page.get_by_role("link", name="Stopped", exact=True).click()
    ui.shows_as_text(page, "No workflows")

    ask(node, "job add a --then b")
    first = console.get("workflows", limit=1)
    second = console.get("workflows", limit=1, after=first["cursor"])
    assert [one["workflows"][0]["root"]["topic"] for one in (first, second)] == ["b", "upload"]


def test_a_group_changes_only_the_jobs_that_the_dialog_counted(ui: Ui, node: headrace.Node) -> None:
    fail_jobs(node, "disk 1 is full", "disk 2 is full", "no licence")
    page = ui.open(ui.console(node.endpoint), "/failures")
    page.get_by_role("row", name="is full").get_by_role("button", name="Remove").click()
    ui.expect(page.get_by_role("dialog")).to_contain_text("Remove 2 jobs?")
    fail_jobs(node, "disk 3 is full")
    ui.confirm(page, "Remove 2 jobs")
    ui.shows_as_text(page, "2 failed jobs", "disk 3 is full", "no licence")
    page.get_by_role("link", name="By worker").click()
    ui.expect(button(page, "Retry")).to_have_count(1)
    button(page, "Retry").click()
    ui.confirm(page, "Retry 2 jobs")
    ui.shows_as_text(page, "No failed jobs")
    assert node.jobs.count(state="QUEUED") == 2


def test_what_users_sent_stays_text(ui: Ui, tmp_path: Path) -> None:
    def marked(field: str) -> str:
        return f"{field} {MARKUP}"

    with headrace.Node(name=WORD, data=tmp_path) as node:
        topic, tag = f"x.{WORD}", marked("tag")
        node.queues["marked"].set(topics=topic)

        @node.consumer(topic, parallel=1)
        def handle(job: headrace.RunningJob) -> str:
            job.log(marked("log") + "\u202e" + "w" * 500)
            if job.params:
                job.keep("note", marked("kept"))
                raise ValueError(marked("error"))
            return marked("result")

        options = {name: marked(name) for name in ["title", "key", "unique", "correlation_id"]}
        params = {"note": marked("param"), "big": 2**63 - 1, "raw": b"\xff"}
        good = node.jobs.add(topic, tags=tag)
        bad = node.jobs.add(topic, params, tags=tag, max_attempts=1, **options)
        wait_for(lambda: good.info().finished and bad.info().finished, PATIENCE)
        fields = [marked(name) for name in ["param", "log", "kept", "error", "tag"]]
        exact = [str(2**63 - 1), '{"$bytes": "/w=="}', "Traceback (most recent call last)"]
        page = ui.open(ui.console(node.endpoint), "/queues", viewport=NARROW)
        for route, texts in {
            "/": [WORD, "1 job of queue marked failed"],
            "/queue?name=marked": [topic, marked("error")],
            f"/job?id={bad.id}": [topic, f"Sent to {WORD}", *options.values(), *fields, *exact],
            f"/job?id={good.id}": [marked("result")],
            "/jobs": [topic, marked("title"), marked("param"), marked("error")],
            f"/tag?name={quote(tag)}": [tag, "2 of 2 jobs finished"],
            "/failures?by=worker": [WORD, marked("error")],
        }.items():
            ui.go(page, route)
            ui.shows_as_text(page, *texts)
            ui.fits(page)
        page.get_by_role("link", name="1 job", exact=True).click()
        ui.shows_as_text(page, marked("title"), marked("error"))
        ui.fits(page)


def test_a_viewer_sees_empty_pages_and_can_change_nothing(ui: Ui, node: headrace.Node) -> None:
    page = ui.open(ui.console(node.endpoint, "--read-only"), "/queues")
    for route, text in {
        "/queues": "No active job has a tag",
        "/queue?name=default": "No consumers",
        "/jobs": "No jobs yet",
        "/tag?name=nothing": "No job was found with this tag",
        "/failures": "No failed jobs",
        "/job?id=1234": "all 32 hex digits",
    }.items():
        ui.go(page, route)
        ui.shows_as_text(page, text)

    (failed,) = fail_jobs(node, "no licence")
    node.jobs.add("render")
    for route, labels in {
        "/queues": ["Suspend"],
        "/failures?tag=shot": ["Retry", "Remove"],
        "/jobs?topic=render": ["Stop", "Retry"],
        f"/job?id={failed.id}": ["Remove", "Retry"],
    }.items():
        ui.go(page, route)
        for label in labels:
            ui.is_read_only(button(page, label))


def test_a_trace_id_links_to_the_trace(ui: Ui, node: headrace.Node) -> None:
    trace = "5f2c81d07a9e4b36a1c8e03d94b7f652"
    good, bad = (
        node.jobs.add("work", headers={"traceparent": f"00-{id}-3e9a60c4d1b8f275-01"})
        for id in (trace, "../" + trace[3:])
    )
    console = ui.console(node.endpoint, "--trace-url", "http://127.0.0.1/trace/{id}")
    page = ui.open(console, f"/job?id={good.id}")
    address = page.get_by_role("link", name=trace).get_attribute("href")
    assert address == f"http://127.0.0.1/trace/{trace}"
    ui.go(page, f"/job?id={bad.id}")
    ui.shows_as_text(page, bad.id)
    assert page.locator("a[href*='/trace/']").count() == 0
    wrong = run("console", "--trace-url", "ftp://127.0.0.1/{id}", "--node", node.endpoint, code=2)
    assert "HTTP or HTTPS address with {id}" in wrong.stderr
