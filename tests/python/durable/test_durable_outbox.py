"""Durable events: DEAD rows, removal, copies of a store, and what operators do."""

from __future__ import annotations

import re
import shutil
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import durable_site
import headrace
import pytest
from commands import ask, say
from durable_site import (
    callbacks_raise,
    inbox,
    labels,
    listen,
    send,
    settle,
    stream,
)
from waiting import wait_for

site, sites = durable_site.site, durable_site.sites


@callbacks_raise
def test_a_row_is_dead_after_its_attempts_and_the_others_go_on(site):
    shop, bank, heard = site.billing(2, max_attempts=3, backoff=0.01)
    stored = send(shop, 1, 2, 3, payload=b"load")
    heard.expect(1, 2, 2, 2, 3)
    assert [event.attempt for event in heard] == [1, 1, 2, 3, 1]
    (row,) = bank.outbox.rows()
    assert (row.id, row.state, row.attempts, row.payload) == (stored[1].id, "DEAD", 3, None)
    assert "no such account" in row.error
    assert bank.outbox.rows(id=row.id)[0].payload == b"load"


@callbacks_raise
def test_dead_rows_stay_until_they_are_retried_or_discarded(site):
    shop, bank, _ = site.billing(1, 2, 3, max_attempts=1)
    ids = [one.id for one in send(shop, 1, 2, 3)]
    settle(shop, bank)
    bank.close()
    bank = site.open("bank", shop)
    assert bank.outbox.purge_once() == bank.outbox.drop("bill") == 0
    send(shop, 4)
    settle(shop)
    assert bank.outbox.discard("bill", ids[1]) == bank.outbox.retry(id=ids[2]) == 1
    with ThreadPoolExecutor(4) as pool:
        assert sum(pool.map(bank.outbox.retry, ["bill"] * 4)) == 1
    heard = listen(bank)
    heard.expect(4, 3, 1)
    assert (heard[2].id, heard[2].attempt, inbox(bank).dead) == (ids[0], 1, 0)


@callbacks_raise
@pytest.mark.parametrize("cap", [3600, None])
def test_a_nudge_or_a_restart_ends_a_backoff(site, cap):
    shop, bank, heard = site.billing(1, backoff=3600, max_backoff=cap, max_attempts=None)
    send(shop, 1, 2)
    wait_for(lambda: inbox(bank).attempts == 1)
    assert "no such account" in inbox(bank).why
    bank.outbox.nudge()
    wait_for(lambda: inbox(bank).attempts == 2)
    bank.close()
    heard.expect(1, 1)
    heard = listen(site.open("bank", shop))
    heard.expect(1, 2)
    assert heard[0].attempt == 3


@callbacks_raise
def test_freeze_holds_all_behind_a_dead_row(site):
    shop, bank, heard = site.billing(1, max_attempts=1, freeze=True)
    send(shop, 1, 2)
    settle(shop)
    wait_for(lambda: "frozen" in inbox(bank).why)
    heard.expect(1)
    bank.outbox.resume("bill")
    heard.expect(1, 2)


def test_a_pause_outlasts_a_restart_and_a_stop_does_not(site):
    shop, bank, heard = site.billing()
    shop.outbox.pause("bill@bank")
    shop.outbox.stop()
    send(shop, 1, require=1)
    shop.close()
    shop = site.open("shop", bank)
    assert shop.outbox.is_running() and stream(shop).paused
    assert shop.outbox.relay_once() == 0
    shop.outbox.resume(f"bill@{bank.id}")
    heard.expect(1)


def test_a_stopped_relay_sends_once_when_asked_and_a_drop_is_counted_at_both_ends(site):
    shop, bank, heard = site.billing()
    shop.outbox.stop()
    send(shop, 1, 2, require=1)
    assert shop.outbox.relay_once() == 2 and not shop.outbox.is_running()
    send(shop, 3, 4, 5)
    first = shop.outbox.rows(state="PENDING", limit=2)
    rest = shop.outbox.rows(state="PENDING", after=first[-1].number)
    assert [row.params["n"] for row in first + rest] == [3, 4, 5]
    assert stream(shop).oldest >= 0
    assert shop.outbox.drop("bill") == 3
    send(shop, 6)
    shop.outbox.start()
    heard.expect(1, 2, 6)
    assert stream(shop).dropped == inbox(bank).skipped == 3


@pytest.mark.parametrize(("keep", "left"), [(0, 0), (0.01, 0), (3600, 2), (None, 2)])
def test_sent_rows_are_kept_as_long_as_was_asked(site, keep, left):
    shop, _, _ = site.billing(keep_sent=keep)
    send(shop, 1, 2)
    settle(shop)
    time.sleep(0.02)
    shop.outbox.purge_once()
    assert len(shop.outbox.rows(state="SENT")) == left


@pytest.mark.slow
def test_rows_expire_while_their_node_is_away_and_the_stream_goes_on(site):
    shop, bank, _ = site.billing(expires=0.1)
    listen(bank, shop, durable=headrace.Durable("ever", expires=None, max_attempts=1))
    bank.close()
    send(shop, 1, 2)
    wait_for(lambda: stream(shop).dropped == 2)
    bank = site.open("bank", shop)
    heard = listen(bank)
    wait_for(lambda: inbox(bank).skipped == 2)
    send(shop, 3)
    heard.expect(3)
    listen(bank, durable="ever").expect(1, 2, 3)


def test_operations_refuse_what_names_no_destination(node):
    box = node.outbox
    for operation in (box.pause, box.resume, box.drop, box.remove):
        with pytest.raises(headrace.Invalid):
            operation("")
    for operation in (box.pause, box.drop, box.remove, box.info, box.rows, box.retry, box.discard):
        with pytest.raises(headrace.NotFound):
            operation("nobody")
    for options in ({"state": "GONE"}, {"limit": 0}, {"after": -1}, {"id": "x"}):
        with pytest.raises(headrace.Invalid):
            box.rows(**options)


# --- Removal.


def test_a_registration_stays_removed_when_its_node_returns(site):
    shop, bank, heard = site.billing()
    heard.registration.unregister()
    send(shop, 1)
    settle(shop)
    bank.close()
    send(shop, 2)
    site.open("till", shop, data=None).outbox.remove("bill")
    bank = site.open("bank", shop)
    wait_for(lambda: not labels(bank))
    assert send(shop, 3, require=0)[0].destinations == 0
    heard = listen(bank, shop)
    send(shop, 4)
    heard.expect(4)


def test_a_name_begun_anew_gets_nothing_old_from_a_publisher_that_was_away(site):
    shop, bank, heard = site.billing()
    shop.outbox.stop()
    send(shop, 1, require=1)
    shop.close()
    heard.registration.unregister()
    bank.outbox.remove("bill")
    heard = listen(bank, topic="refund.>")
    send(site.open("shop", bank), 2, topic="refund.made", require=1)
    heard.expect(2)


@callbacks_raise
def test_a_name_begun_anew_is_not_frozen_by_the_one_before(site):
    shop, bank, heard = site.billing(1, max_attempts=1, freeze=True)
    send(shop, 1)
    wait_for(lambda: inbox(bank).dead)
    heard.registration.unregister()
    bank.outbox.remove("bill")
    listen(bank)
    assert not inbox(bank).paused


def test_a_name_begun_anew_is_not_thinned_by_the_one_before(site):
    _, bank = site.two()
    for n in (1, 2):
        heard = listen(bank, every=3600)
        send(bank, n)
        settle(bank)
        assert heard.numbers == [n]
        heard.registration.unregister()
        bank.outbox.remove("bill")


# --- Copies.


def copy_of(site, node):
    folder = site.folder / node.name
    node.close()
    return shutil.copytree(folder, site.folder / "copy")


def test_a_copy_is_held_through_restarts_until_it_is_said_to_be_moved(site):
    shop, bank, heard = site.billing()
    copy = copy_of(site, shop)
    for n in (1, 2):
        with site.open("shop", bank, data=copy) as shop:
            send(shop, n, require=1)
            assert shop.outbox.info().held and "start-up hold" in stream(shop).why
            assert shop.outbox.relay_once() == 0 and not heard
    with site.open("shop", bank, data=copy, moved=True):
        heard.expect(1, 2)
    assert not site.open("shop", bank, data=copy).outbox.info().held


def test_an_older_publisher_stores_nothing_twice(site):
    shop, bank, heard = site.billing()
    shop.outbox.stop()
    send(shop, 1, require=1)
    copy = copy_of(site, shop)
    with site.open("shop", bank) as shop:
        send(shop, 2)
        heard.expect(1, 2)
    shop = site.open("shop", bank, data=copy, moved=True)
    send(shop, 3)
    heard.expect(1, 2, 3)
    assert stream(shop).diverged == inbox(bank).diverged == 1


def test_an_older_destination_counts_what_it_lacks(site):
    shop, bank, _ = site.billing()
    copy = copy_of(site, bank)
    with site.open("bank", shop):
        send(shop, 1, 2)
        settle(shop)
    bank = site.open("bank", shop, data=copy, moved=True)
    send(shop, 3)
    listen(bank).expect(3)
    assert stream(shop).lost == inbox(bank).lost == 2


# --- From a shell.


def test_a_shell_publishes_and_operates_a_stream(site):
    shop, _, heard = site.billing()
    assert ask(shop, "outbox stop") == {"stopped": True}
    id, pub = uuid.uuid4().hex, "pub order.paid --durable --require 1 -p"
    for repeated in (False, True):
        told = ask(shop, pub, "n:=1", "--id", id)
        assert told == {
            "id": id,
            "level": "disk",
            "destinations": 1,
            "routed": True,
            "repeated": repeated,
        }
    assert re.search(r"bill@bank .* 1 .*stopped", say(shop, "outbox list").stdout)
    assert [row["id"] for row in ask(shop, "outbox rows --state pending")] == [id]
    assert ask(shop, "outbox show", id)["params"] == {"n": 1}
    assert ask(shop, "outbox relay") == {"sent": 1}
    say(shop, "outbox pause bill")
    say(shop, "outbox start")
    say(shop, pub, "n:=2")
    assert ask(shop, "outbox drop bill --yes") == {"dropped": 1}
    say(shop, "outbox resume bill")
    say(shop, pub, "n:=3")
    heard.expect(1, 3)
    assert ask(shop, "outbox nudge") == {"nudged": True}
    assert ask(shop, "outbox purge") == {"purged": 0}
    say(shop, "outbox remove bill --yes")
    assert ask(shop, "outbox list")["destinations"] == []


@callbacks_raise
def test_a_shell_retries_and_discards_dead_rows(site):
    shop, bank, heard = site.billing(1, 2, max_attempts=1)
    first, _ = send(shop, 1, 2)
    settle(shop, bank)
    assert say(bank, "outbox rows").stdout.count("no such account") == 2
    heard.bad.clear()
    assert ask(bank, "outbox retry --id", first.id) == {"retried": 1}
    assert ask(bank, "outbox discard bill/inbox --yes") == {"discarded": 1}
    heard.expect(1, 2, 1)


@pytest.mark.slow
def test_a_shell_is_told_its_mistakes_and_erases_nothing_unasked(site):
    shop, _, _ = site.billing()
    for words in (
        "pause",
        "list a b",
        "show x",
        "rows --state x",
        "drop bill",
        "remove bill",
        "discard",
    ):
        assert say(shop, f"outbox {words}", code=2).stderr
    for words in ("pub a --require 1", "pub a --durable --id x"):
        assert say(shop, words, code=2).stderr
    for words in ("pub a --durable --require 1", "outbox list x", "outbox show " + "1" * 32):
        assert say(shop, words, code=1).stderr
    assert labels(shop) == ["bill@bank"]
