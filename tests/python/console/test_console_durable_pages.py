"""The pages Durable events and Schedules in a browser."""

# ruff: noqa: F811 - the tests take the imported fixture `ui`

from __future__ import annotations

import re
from pathlib import Path
from urllib.parse import quote

import headrace
import pytest
from browsing import MARKUP, NARROW, Ui, ui  # noqa: F401
from consoles import PATIENCE, Receiver
from durable_site import callbacks_raise
from waiting import wait_for

pytestmark = pytest.mark.ci

# Topics and the names of nodes cannot contain spaces.
WORD = '<img/id="injected"/src=x'


@callbacks_raise
def test_dead_letters_are_shown_as_text_retried_and_discarded(ui: Ui, tmp_path: Path) -> None:
    with headrace.Node(name=WORD, data=tmp_path) as node:
        receiver = Receiver(node, "billing", f"x.{WORD}", f"error {MARKUP}")
        content = {"payload": f"payload {MARKUP}".encode(), "headers": {"h": f"header {MARKUP}"}}
        receiver.fail(1, 2, 3, 4, params={"big": 2**63 - 1, "note": f"param {MARKUP}"}, **content)
        receiver.broken = False
        page = ui.open(ui.console(node.endpoint), "/durable", viewport=NARROW)
        ui.shows_as_text(page, f"x.{WORD}", "Dead letters")
        ui.fits(page)
        page.get_by_role("link", name="billing").click()
        page.get_by_role("button", name="Details").first.click()
        texts = [f"{part} {MARKUP}" for part in ["error", "param", "header", "payload"]]
        ui.shows_as_text(page, *texts, str(2**63 - 1), f"Inbox at {WORD}")
        ui.fits(page)

        retry = page.get_by_role("button", name="Retry", exact=True)
        retry.first.click()
        ui.expect(retry).to_have_count(3)
        page.get_by_role("button", name="Discard", exact=True).first.click()
        ui.confirm(page, "Discard 1 dead letter")
        ui.expect(page.get_by_role("link", name=re.compile("Dead letters ?2"))).to_be_visible()
        page.get_by_role("button", name="Retry all").click()
        ui.confirm(page, "Retry 2 dead letters")
        ui.shows_as_text(page, "No dead letters")
        wait_for(lambda: receiver.handled == [1, 3, 4], PATIENCE)


def test_a_schedule_is_shown_as_text_run_and_suspended(ui: Ui, node: headrace.Node) -> None:
    job = (f"x.{WORD}", {"note": f"param {MARKUP}"})
    when = "yearly 03-01 03:00"
    node.schedules.set("report", when, tz="Asia/Tokyo", job=job, title=f"title {MARKUP}")
    page = ui.open(ui.console(node.endpoint), "/schedules", viewport=NARROW)
    page.get_by_role("button", name="Run now").click()
    ui.expect(page.get_by_role("dialog")).to_contain_text(f"x.{WORD}")
    ui.confirm(page, "Run now")
    ui.shows_as_text(page, "Unfinished")
    assert len(node.jobs.find(tag="schedule:report")) == 1
    page.get_by_role("link", name="report").click()
    ui.shows_as_text(page, f"param {MARKUP}", f"title {MARKUP}", f"x.{WORD}", "-03-01 03:00:00")
    ui.fits(page)
    page.get_by_role("button", name="Suspend").click()
    ui.shows_as_text(page, "does not fire until you resume it")
    node.schedules["report"].remove()
    ui.shows_as_text(page, "No such schedule")
    ui.expect(page.get_by_role("button", name="Resume")).to_have_count(0)


@callbacks_raise
def test_a_viewer_sees_empty_pages_and_an_offline_receiver(
    ui: Ui, node: headrace.Node, tmp_path: Path
) -> None:
    page = ui.open(ui.console(node.endpoint, "--read-only"), "/durable")
    ui.shows_as_text(page, "No durable registrations")
    ui.go(page, f"/durable?name={quote(MARKUP)}")
    ui.shows_as_text(page, "No such durable registration", MARKUP)
    ui.go(page, "/schedules")
    ui.shows_as_text(page, "No schedules")
    node.schedules.set("report", "yearly 03-01 03:00", job="report.make")
    for label in ["Run now", "Suspend"]:
        ui.is_read_only(page.get_by_role("button", name=label))

    with headrace.Node(name="office", data=tmp_path / "office", join=node.endpoint) as office:
        Receiver(office, "billing").fail(1)
        ui.go(page, "/durable?name=billing/inbox")  # A trouble links to this address.
        for label in ["Retry", "Discard", "Retry all", "Discard all", "Pause"]:
            ui.is_read_only(page.get_by_role("button", name=label, exact=True).first)
        ui.shows_as_text(page, "Stream from alone to office")
    with node.transaction() as transaction:
        for n in range(26):
            transaction.publish("billing", {"n": n})
    ui.go(page, "/durable")
    ui.shows_as_text(page, "stored at office are missing", "Receiver unreachable", "26+")
    page.get_by_role("link", name="billing").click()
    ui.shows_as_text(page, "Delivery is stalled: its node is offline")
    page.get_by_role("link", name=re.compile("Waiting ?26")).click()
    page.get_by_role("link", name="Next page").click()
    ui.expect(page.get_by_role("button", name="Details")).to_have_count(1)
    ui.shows_as_text(page, '"n": 25')
