"""Durable events: publishing them, and who hears them."""

from __future__ import annotations

import contextlib
import socket
import threading
import time
import uuid
from concurrent.futures import Future, ThreadPoolExecutor

import durable_site
import headrace
import pytest
from durable_site import (
    Heard,
    Site,
    callbacks_raise,
    inbox,
    labels,
    listen,
    plain,
    send,
    settle,
    stream,
)
from processes import run_script
from waiting import wait_for

site, sites = durable_site.site, durable_site.sites


@pytest.fixture
def empty(tmp_path):
    with Site(tmp_path) as opened:
        yield opened


@pytest.mark.parametrize("level", ["disk", "os"])
def test_an_event_arrives_as_it_was_published(site, level):
    shop, _, heard = site.billing()
    (stored,) = send(shop, 1, payload=b"\0\xff", headers={"by": "Zoë"}, level=level, require=1)
    assert stored[1:] == (level, 1, True, False)
    heard.expect(1)
    (event,) = heard
    assert (event.id, event.node, event.topic) == (stored.id, shop.id, "order.paid")
    assert (event.payload, event.headers) == (b"\0\xff", {"by": "Zoë"})
    assert (event.durable, event.attempt) == (True, 1)


def test_kept_events_outlast_both_ends_and_come_before_new_ones(site):
    shop, bank, _ = site.billing()
    bank.close()
    for n in range(20):
        send(shop, n, topic=f"order.kind{n % 3}")
    wait_for(lambda: "offline" in stream(shop).why)
    shop.close()
    shop, bank = site.two()
    send(shop, 20)
    listen(bank).expect(*range(21))


def test_each_thread_of_each_publisher_keeps_its_order(site):
    shop, bank, heard = site.billing()
    nodes = [shop, shop, bank, site.open("till", shop, data=None)]
    shares = [list(range(i, 200, 4)) for i in range(4)]
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda node, share: send(node, *share), nodes, shares))
    settle(shop, bank)
    assert [[n for n in heard.numbers if n % 4 == i] for i in range(4)] == shares


def test_close_sends_what_waits(site):
    shop, _, heard = site.billing()
    send(shop, *range(200), level="os")
    shop.close()
    heard.expect(*range(200))


def test_require_counts_durable_destinations_alone_and_a_refusal_stores_nothing(site):
    shop, _, heard = site.billing()
    beside, id = plain(shop, "order.>"), uuid.uuid4().hex
    with pytest.raises(headrace.NotFound, match="require is 2"):
        send(shop, 1, require=2, id=id)
    send(shop, 2, require=1, id=id)
    heard.expect(2)
    beside.expect(2)


def test_a_new_registration_gets_no_earlier_events(site):
    shop, bank = site.two()
    wait_for(lambda: send(shop, 1, require=0)[0][2:4] == (0, True))
    settle(shop)
    heard = listen(bank, shop)
    send(shop, 2)
    heard.expect(2)


def test_an_id_is_one_event_also_after_a_restart(site):
    shop, bank, heard = site.billing()
    chosen = uuid.uuid4().hex
    send(shop, 1, 1, id=chosen)
    (given,) = send(shop, 2)
    shop.close()
    shop = site.open("shop", bank)
    send(shop, 1, id=chosen)
    send(shop, 2, id=given.id)
    send(shop, 3)
    heard.expect(1, 2, 3)


def test_neighbouring_ids_are_told_apart(site):
    shop, _, heard = site.billing()
    ids = [5, 3, 4, 1, 2, 2**64 - 1, 2**64, 2**128 - 1]
    for n, id in enumerate(ids * 2):
        send(shop, n % len(ids), id=f"{id:032x}")
    send(shop, 99)
    heard.expect(*range(8), 99)


def test_a_repeated_id_is_told_so_and_goes_to_no_newer_destination(site):
    shop, bank = site.two()
    wait_for(lambda: send(shop, 0, require=0)[0].routed)
    (first,) = send(shop, 1, require=0)
    settle(shop)
    heard = listen(bank, shop)
    (again,) = send(shop, 1, id=first.id)
    settle(shop, bank)
    assert (first.repeated, again.repeated, len(heard)) == (False, True, 0)


@pytest.mark.slow
def test_events_stay_unrouted_until_a_node_to_join_has_answered(empty):
    bank = empty.open("bank")
    heard = listen(bank)
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        shop = empty.open("shop", join=f"tcp://127.0.0.1:{silent.getsockname()[1]}")
        assert [one[2:4] for one in send(shop, 1, 2)] == [(0, False)] * 2
        with pytest.raises((headrace.Timeout, headrace.OutcomeUnknown)):
            send(shop, -1, require=1, timeout=0.7)
        send(shop, 3)
        assert shop.outbox.info().unrouted == 3
        shop.close()
    send(empty.open("shop", join=bank.endpoint), 4, require=1)
    heard.expect(1, 2, 3, 4)


@pytest.mark.slow
def test_the_largest_payload_keeps_its_place(site):
    shop, _, heard = site.billing()
    till, large = site.open("till", shop, data=None), bytes(range(256)) * (1 << 16)
    send(till, 1, payload=large)
    with pytest.raises(headrace.Invalid):
        send(till, -1, payload=large + b"!")
    send(till, 2)
    heard.expect(1, 2)
    assert heard[0].payload == large


def test_large_events_that_wait_outside_of_memory_have_an_age_and_can_be_dropped(site):
    shop, bank, heard = site.billing()
    shop.outbox.pause("bill")
    send(shop, 1, 2, payload=bytes(1 << 20))
    shop.close()
    shop = site.open("shop", bank)
    wait_for(lambda: shop.outbox.info("bill").destinations[0].oldest)
    assert shop.outbox.drop("bill") == 2
    wait_for(lambda: shop.outbox.info("bill").destinations[0].pending_bytes == 0)
    send(shop, 3, payload=bytes(1 << 20))
    shop.outbox.resume("bill")
    heard.expect(3)


@pytest.mark.slow
def test_a_callback_that_ends_its_program_makes_no_other_event_dead(tmp_path):
    script = """
        import os, sys, time, headrace
        node = headrace.Node(data=sys.argv[1])
        new = not node.outbox.info().destinations
        node.register("a", lambda _: (time.sleep(0.1), os._exit(9)), durable="killer")
        node.register("a", lambda _: time.sleep(1.5), durable="slow")
        if new:
            node.publish("a", durable=True)
        ends = []
        while sum(map(sum, ends)) < 2:
            time.sleep(0.02)
            ends = [(one.sent, one.dead) for one in node.outbox.info().destinations if one.inbox]
        print(ends)
    """
    said = [run_script(script, tmp_path).stdout for _ in range(6)]
    assert said == [""] * 5 + ["[(0, 1), (1, 0)]\n"]


# --- Who hears.


def test_the_most_specific_durable_registration_takes_it_and_sinks_get_it_too(site):
    shop, bank, wide = site.billing()
    exact = listen(bank, shop, topic="order.paid", durable="exact", where="n > 1")
    sink = listen(bank, shop, topic="*", durable="sink", sink=True)
    assert [one.destinations for one in send(shop, 1, 2)] == [1, 2]
    send(shop, 3, topic="order.lost")
    exact.expect(2)
    wide.expect(3)
    sink.expect(1, 2, 3)


def test_a_plain_registration_takes_nothing_from_a_durable_one(site):
    shop, _, heard = site.billing()
    exact = plain(shop, "order.paid")
    (stored,) = send(shop, 1)
    heard.expect(1)
    exact.expect(1)
    assert (exact[0].id, exact[0].durable, exact[0].headers) == (stored.id, True, {})


def test_a_catch_all_hears_only_what_nobody_registered_for(site):
    shop, bank = site.two()
    listen(bank, shop, where="n > 100")
    rest = plain(shop, "*")
    send(shop, 1)
    bank.close()
    wait_for(lambda: "offline" in stream(shop).why)
    send(shop, 2)
    send(shop, 3, topic="other", require=0)
    rest.expect(3)
    shop.publish("order.paid", {"n": 4})
    rest.expect(3, 4)


def test_a_durable_subscription_takes_nothing_from_anybody(site):
    _, bank = site.two()
    looks, rest = Heard(), plain(bank, "*")
    bank.subscribe("order.paid", looks, durable="looks")
    wide = listen(bank, topic="*")
    send(bank, 1)
    for one in (looks, rest, wide):
        one.expect(1)


def test_two_nodes_with_one_name_both_get_it(site):
    shop, _, there = site.billing()
    here = listen(shop)
    send(shop, 1, require=2)
    here.expect(1)
    there.expect(1)
    with pytest.raises(headrace.Invalid, match="several"):
        shop.outbox.remove("bill")


@pytest.mark.parametrize(("phase", "wanted"), [(True, [3, 4]), (False, [1, 2])])
def test_nothing_is_stored_that_where_and_phase_refuse(site, phase, wanted):
    shop, bank = site.two()
    heard = listen(bank, shop, where="n > 2", phase=phase)
    send(shop, 1, 2, 3, 4)
    settle(shop, bank)
    assert (heard.numbers, stream(shop).sent) == (wanted, 2)


def test_every_thins_what_has_waited_by_the_times_of_the_events(site):
    shop, bank = site.two()
    heard = listen(bank, shop, every=0.1)
    shop.outbox.stop()
    for first in (0, 10):
        with shop.transaction() as tx:  # which have one time
            for n in range(first, first + 3):
                tx.publish("order.paid", {"n": n})
        time.sleep(0.15)
    shop.outbox.start()
    settle(shop, bank)
    heard.expect(0, 10)


def test_count_lasts_through_a_restart_and_then_removes_the_registration(site):
    shop, bank = site.two()
    listen(bank, shop, count=3)
    send(shop, 1)
    settle(shop, bank)
    bank.close()
    bank = site.open("bank", shop)
    heard = listen(bank, count=3)
    send(shop, 2, 3, 4, 5, require=0)  # The registration can end before the last two.
    wait_for(lambda: not labels(shop) and not labels(bank))
    heard.expect(2, 3)


def test_plain_events_join_the_inbox_while_it_has_a_callback(site):
    _, bank = site.two()
    heard, rest = listen(bank, where="n > 0"), plain(bank, "*")
    bank.outbox.pause("bill/inbox")
    send(bank, 1)
    wait_for(lambda: inbox(bank).pending == 1)
    bank.publish("order.paid", {"n": 0})
    bank.publish("order.paid", {"n": 2})
    bank.outbox.resume("bill")
    heard.expect(1, 2)
    assert [event.durable for event in heard] == [True, False]
    heard.registration.unregister()
    bank.publish("order.paid", {"n": 3})
    rest.expect(3)


def test_a_plain_event_too_large_for_an_inbox_is_counted_and_logged(site, caplog):
    _, bank, heard = site.billing()
    bank.publish("order.paid", payload=bytes((16 << 20) + 1), timeout=None)
    wait_for(lambda: inbox(bank).dropped == 1)
    wait_for(lambda: "above 16 MiB" in caplog.text)
    assert not heard


def test_no_header_makes_a_plain_event_look_durable(node):
    heard = plain(node, "a")
    with contextlib.suppress(headrace.Invalid):
        node.publish("a", {"n": 1}, headers={"headrace_durable": "yes"})
        heard.expect(1)
        assert not heard[0].durable


@pytest.mark.parametrize("durable", [True, False])
def test_a_local_event_goes_as_if_there_were_no_other_programs(site, durable):
    shop, _, there = site.billing()
    here, rest = listen(shop, topic="*", durable="here"), plain(shop, "*")
    shop.publish("order.paid", {"n": 1}, durable=durable, local=True)
    here.expect(1)
    rest.expect(1)
    send(shop, 2)
    there.expect(2)


def test_retained_values_are_there_after_a_restart_unless_cleared(site):
    shop, bank = site.two()
    send(shop, 0, topic="lamp.attic", retain=True)
    shop.publish("lamp.attic", durable=True, retain=True)
    _, last = send(shop, 1, 2, topic="lamp.hall", retain=True)
    shop.publish("lamp.hall", {"n": 3}, retain=True)
    plain(shop, "lamp.>", latest=True).expect(3)
    shop.close()
    for node in (site.open("shop", bank), bank):
        heard = plain(node, "lamp.>", latest=True)
        heard.expect(2)
        assert heard[0].id == last.id


# --- Callbacks.


def test_registering_again_changes_the_terms_and_keeps_what_waits(site):
    shop, bank, first = site.billing()
    with pytest.raises(headrace.InUse):
        listen(bank)
    assert first.registration.unregister()
    send(shop, 1, require=1)
    heard = listen(bank, topic="refund.>")
    assert not first.registration.unregister()
    wait_for(lambda: stream(shop).topic.startswith("refund"))
    send(shop, 2, require=0)
    send(shop, 3, topic="refund.made")
    heard.expect(1, 3)


def test_a_new_where_keeps_what_waits_at_the_publisher(site):
    shop, bank, first = site.billing()
    shop.outbox.stop()
    send(shop, 1, require=1)
    first.registration.unregister()
    heard = listen(bank, where="n > 1")
    shop.outbox.start()
    settle(shop, bank)
    assert heard.numbers == [1]


def test_callbacks_that_block_hold_up_no_other_registration(site):
    shop, bank, heard = site.billing()
    go, entered = threading.Event(), []
    site.callback(go.set)
    for i in range(20):
        bank.register("slow", lambda e: (entered.append(e), go.wait(60)), durable=f"slow{i}")
    send(bank, 0, topic="slow")
    wait_for(lambda: len(entered) == 20)
    send(shop, 1)
    heard.expect(1)


def test_a_callback_may_publish_and_unregister_itself(site):
    _, bank, heard = site.billing()

    def once(event):
        registration.unregister()
        send(bank, event.params["n"])

    registration = bank.register("cart", once, durable="once")
    send(bank, 1, 2, topic="cart")
    heard.expect(1)
    listen(bank, topic="cart", durable="once").expect(2)


@callbacks_raise
def test_an_event_is_not_handled_by_a_future_that_fails(site):
    _, bank = site.two()
    failed = Future()
    failed.set_exception(ValueError())
    bank.register("order", lambda _: failed, durable=headrace.Durable("bill", max_attempts=1))
    send(bank, 1)
    settle(bank)
    assert inbox(bank).dead == 1


@pytest.mark.parametrize("end", ["pass", "node.close(0)"])
def test_a_program_that_ends_in_the_middle_of_its_inbox_loses_nothing(empty, end):
    script = f"""
        import os, sys, threading, time, headrace
        node, begun = headrace.Node(name="bank", data=sys.argv[1]), threading.Event()

        @node.on("order.>", durable="bill")
        def bill(event):
            os.write(1, b"%d " % event.params["n"])
            begun.set()
            time.sleep(0.002)

        with node.transaction() as tx:
            for n in range(5000):
                tx.publish("order.paid", dict(n=n))
        begun.wait()
        {end}
    """
    done = run_script(script, empty.folder / "bank")
    assert done.returncode == 0, done.stderr
    bank = empty.open("bank")
    heard = listen(bank)
    settle(bank)
    assert len({*map(int, done.stdout.split()), *heard.numbers}) == 5000


# --- Bad input.


def test_bad_publishes_are_refused(node):
    bad = [{"topic": topic} for topic in ("", "a..b", "a.>")]
    bad += [{"id": id} for id in ("", "12", "g" * 32)]
    bad += [
        {"level": "memory"},
        {"level": "tape"},
        {"require": -1},
        {"local": True, "retain": True},
    ]
    for options in bad:
        with pytest.raises(headrace.Invalid):
            send(node, 1, **options)
    for options in ({"require": 1}, {"level": "os"}, {"id": "1" * 32}):
        with pytest.raises(headrace.Invalid, match="durable"):
            node.publish("a", **options)
    with pytest.raises(headrace.Forbidden):
        send(node, 1, topic="$sys.a")
    node.close()
    with pytest.raises(headrace.Closed):
        send(node, 1)


def test_bad_registrations_are_refused_and_leave_nothing(node):
    bad = [{"durable": name} for name in ("", True, "a b", "a@b", "a/b", "a\0", "x" * 65)]
    for option in ("expires", "disk_percent", "max_attempts", "backoff", "max_backoff"):
        bad += [{"durable": headrace.Durable("bill", **{option: n})} for n in (0, -1)]
    bad += [{"group": "g"}, {"latest": True}, {"queue": 5}, {"evaluate": bool}, {"count": 0}]
    for terms in [*bad, {"where": "n >"}, {"topic": "$sys.>"}]:
        with pytest.raises(headrace.Invalid):
            listen(node, **terms)
    with pytest.raises(headrace.Invalid, match="callback"):
        node.subscribe("a", durable="bill")
    assert not labels(node) and not node.registrations()


def test_a_node_without_a_store_keeps_nothing_itself(pair):
    with pytest.raises(headrace.NoStore):
        listen(pair[1])
    with pytest.raises(headrace.NoStore):
        send(pair[1], 1, local=True)
