"""A durable event that matches no registration is refused, or kept if no caller can be told."""

from __future__ import annotations

import shlex

import headrace
import pytest
from commands import ask, say
from durable_site import Site, listen, plain, send
from processes import run
from waiting import wait_for


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as opened:
        yield opened


def publish_from_handler(node, *topics, **options):
    def handler(job):
        for n, topic in enumerate(topics):
            job.publish(topic, {"n": n}, **options)

    work = f"work.{topics[0]}"
    node.consume(work, handler)
    node.jobs.add(work).result(20)


def test_a_caller_is_refused_unless_the_event_needs_no_registration(node):
    plain(node, "order")
    with pytest.raises(headrace.NotFound, match="require=0"):
        send(node, 1)
    with pytest.raises(headrace.NotFound), node.transaction() as tx:
        tx.add("invoice")
        tx.publish("order.paid")
    send(node, 2, require=0)
    send(node, 3, retain=True)
    info = node.outbox.info()
    assert (info.no_destination, info.unmatched, node.jobs.count()) == (1, 0, 0)


def test_a_filter_that_rejects_the_event_is_a_match(node):
    listen(node, where="n > 5")
    assert send(node, 1)[0].destinations == 0
    publish_from_handler(node, "order.paid")
    assert node.outbox.info().unmatched == 0


def test_a_shell_is_refused(node):
    assert "--require 0" in say(node, "pub order.paid --durable", code=1).stderr
    say(node, "pub order.paid --durable --require 0")
    assert "1 event needed no destination" in say(node, "outbox list").stdout


def test_the_events_of_a_handler_wait_through_a_restart_for_a_registration(site):
    shop, bank = site.two()
    publish_from_handler(shop, "order.new", "stock", "order.paid", "order.new")
    shop.close()
    shop = site.open("shop", bank)
    assert shop.outbox.info().unmatched_topics == {"order.new": 2, "order.paid": 1, "stock": 1}
    heard = listen(bank, shop)
    send(shop, 4)
    heard.expect(0, 2, 3, 4)
    assert shop.outbox.info().unmatched_topics == {"stock": 1}


def test_the_event_of_a_handler_is_not_kept_for_a_live_subscriber_or_with_require_0(node):
    heard = plain(node, "order")
    publish_from_handler(node, "order.paid")
    publish_from_handler(node, "stock", require=0)
    heard.expect(0)
    wait_for(lambda: node.outbox.info().no_destination == 2)
    assert node.outbox.info().unmatched == 0


def test_the_event_of_a_schedule_is_kept(node):
    node.schedules.set("close", "0 3 1 1 *", event=("order.close", {"n": 1}))
    node.schedules.set("tick", "0 3 1 1 *", event="order.tick", require=0)
    node.schedules["tick"].run()
    node.schedules["close"].run()
    wait_for(lambda: node.outbox.info().unmatched == 1)
    listen(node).expect(1)


def test_status_names_the_topic_and_the_command_that_discards(node):
    publish_from_handler(node, "oder.paid", "stock.low")
    wait_for(lambda: node.outbox.info().unmatched == 2)
    assert "oder.paid/unmatched: 1 event" in say(node, "outbox list").stdout
    troubles = ask(node, "status", code=None)["troubles"]
    (trouble,) = (one for one in troubles if one["subject"] == "oder.paid")
    assert trouble["code"] == "durable.unmatched"
    run(*shlex.split(trouble["remedies"][0]["command"])[1:], "--yes")
    assert node.outbox.info().unmatched_topics == {"stock.low": 1}
    assert node.outbox.drop(">/unmatched") == 1
    heard = listen(node, topic="*")
    send(node, 7)
    heard.expect(7)
