"""The pages Cluster, Host and Topics in a browser."""

# ruff: noqa: F811 - the tests take the imported fixture `ui`

from __future__ import annotations

import asyncio
import re
import threading
from pathlib import Path
from urllib.parse import quote

import headrace
import pytest
from browsing import MARKUP, NARROW, Ui, ui  # noqa: F401
from consoles import PATIENCE, await_report
from headrace import aio
from waiting import wait_for

pytestmark = pytest.mark.ci

# Topics and the names of hosts cannot contain spaces.
TOPIC = 'x.<img/id="injected"/src=x'


def test_a_host_is_drawn_shown_as_text_and_drained(ui: Ui, node: headrace.Node) -> None:
    release = threading.Event()

    def render(job: headrace.RunningJob) -> None:
        job.log(f"log {MARKUP}")
        release.wait(10 * PATIENCE)

    host = TOPIC + ">" + "w" * 30
    tags = {"headrace.host": host, "gpu": MARKUP}
    with headrace.Node(name="gpu", join=[node.endpoint], tags=tags) as worker:
        try:
            worker.consume(TOPIC, render, parallel=1, hwm=6, lwm=3)
            worker.subscribe("tick", lambda event: None)
            node.jobs.add(TOPIC, {"scene": MARKUP}, title=f"title {MARKUP}")
            page = ui.open(ui.console(node.endpoint), "/cluster", viewport=NARROW)
            picture = page.locator(".picture")
            window = picture.get_by_role("img", name="Low watermark 3, high watermark 6")
            ui.expect(window).to_be_visible()
            # A link is drawn only while it carries traffic.
            arrow = picture.locator(".flow.events")
            wait_for(lambda: (node.publish("tick"), arrow.count())[1], PATIENCE)
            ui.shows_as_text(page, host, f"gpu={MARKUP}", TOPIC)
            ui.fits(page)

            picture.get_by_role("link", name=host).click()
            ui.shows_as_text(page, f"title {MARKUP}", f"log {MARKUP}", f"scene={MARKUP}", "3 to 6")
            ui.fits(page)
            page.get_by_role("button", name="Drain").click()
            ui.confirm(page, "Drain the host")
            ui.shows_as_text(page, "This host gets no new jobs")
            page.get_by_role("button", name="Resume").click()
            ui.expect(page.get_by_role("button", name="Drain")).to_be_visible()
            wait_for(lambda: not any(member.draining for member in node.members()), PATIENCE)
        finally:
            release.set()


def test_a_viewer_sees_empty_pages_and_an_offline_host(
    ui: Ui, node: headrace.Node, tmp_path: Path
) -> None:
    page = ui.open(ui.console(node.endpoint, "--read-only"), "/cluster")
    ui.shows_as_text(page, "1 node", "No traffic")
    ui.is_read_only(page.get_by_role("button", name="Drain"))
    ui.go(page, "/topics")
    ui.shows_as_text(page, "No topics yet")
    ui.go(page, "/host?name=alone")
    ui.shows_as_text(page, "No active jobs", "No consumers")
    ui.is_read_only(page.get_by_role("button", name="Drain"))
    ui.go(page, f"/host?name={quote(MARKUP)}")
    ui.shows_as_text(page, "There is no host", MARKUP)

    with headrace.Node(name="cedar", data=tmp_path / "cedar", join=[node.endpoint]) as cedar:
        cedar.jobs.add_many([{"topic": "unconsumed"}] * 3)
        await_report(node, "cedar", unfinished=3)
    ui.go(page, "/host?name=cedar")
    ui.shows_as_text(page, "3 unfinished jobs will wait")
    # On a loaded machine, the other node can miss the message that cedar is leaving.
    ui.expect(page.locator("main")).to_contain_text(
        re.compile("cedar (shut down|has been offline)")
    )
    ui.expect(page.get_by_role("table", name="Jobs at stake")).to_contain_text("default")


def test_a_topic_is_tailed_from_the_tree(ui: Ui, node: headrace.Node) -> None:
    node.subscribe(TOPIC, lambda event: None, where=f"note <> '{MARKUP}'")
    page = ui.open(ui.console(node.endpoint, "--read-only"), "/topics", viewport=NARROW)
    ui.shows_as_text(page, TOPIC, f"'{MARKUP}'")
    page.get_by_role("button", name="Topics below x").click()
    ui.expect(page.get_by_role("table", name="Topics")).not_to_contain_text(TOPIC)
    page.get_by_role("link", name="Tail x", exact=True).click()
    ui.shows_as_text(page, "Tail of x", "Waiting for events")
    page.get_by_label("Selector").fill("n > 1")
    page.get_by_label("Selector").press("Enter")
    wait_for(lambda: any(one.where == "n > 1" for one in node.registrations()), PATIENCE)
    lines = page.locator(".tail > li:not(.gap)")

    def publish_until_shown(text: str) -> None:
        def shown() -> bool:
            node.publish(TOPIC, {"n": 2**63 - 1, MARKUP: text}, payload=MARKUP.encode())
            return text in "".join(lines.all_inner_texts())

        wait_for(shown, PATIENCE)

    publish_until_shown("first")
    node.publish(TOPIC, {"n": 1, "note": "rejected"})
    publish_until_shown("second")
    ui.shows_as_text(page, str(2**63 - 1), f"Payload {MARKUP}", f'"{MARKUP}": "second"')
    assert "rejected" not in "".join(lines.all_inner_texts())
    ui.fits(page)

    page.get_by_role("button", name="Pause").click()
    ui.shows_as_text(page, "Paused")
    frozen = lines.all_inner_texts()
    counted = page.get_by_text(re.compile(r" [1-9][\d,]* new event"))
    wait_for(lambda: (node.publish(TOPIC, {"n": 2}), counted.count())[1], PATIENCE)
    assert lines.all_inner_texts() == frozen
    page.get_by_role("button", name="Continue").click()
    publish_until_shown("third")


def test_threads_and_async_slots_are_shown_apart(ui: Ui, node: headrace.Node) -> None:
    release = threading.Event()

    async def fetch(_: object) -> None:
        pass

    async def work() -> None:
        async with aio.Node(name="web", join=[node.endpoint]) as worker:
            worker.consume("fetch", fetch, parallel=100)
            worker.consume("render", lambda _: release.wait(), parallel=3)
            await asyncio.to_thread(release.wait)

    thread = threading.Thread(target=lambda: asyncio.run(work()))
    thread.start()
    try:
        node.jobs.add_many([{"topic": "render"}] * 3)
        console = ui.console(node.endpoint)
        for path in ("/", "/cluster"):
            main = ui.open(console, path).locator("main")
            ui.expect(main).to_contain_text(re.compile("3 of 3 threads.*0 of 100 async slots"))
    finally:
        release.set()
        thread.join()
