"""Replaying the handled events that a durable registration has kept."""

import asyncio
import random
import sys
from datetime import datetime, timezone

import durable_site
import headrace
import headrace.aio
import pytest
from commands import ask, say
from durable_site import inbox, listen, send, settle
from processes import Process
from waiting import wait_for

site, sites = durable_site.site, durable_site.sites
ALWAYS = datetime(2000, 1, 1, tzinfo=timezone.utc)
KEEPING = headrace.Durable("bill", keep_sent=3600)


def test_kept_events_are_handled_again_in_their_order(site):
    shop, bank, heard = site.billing(keep_sent=3600)
    first = send(shop, 1, 2)
    since = datetime.now(timezone.utc)
    send(shop, 3, 4)
    settle(shop, bank)
    oldest = bank.outbox.rows("bill/inbox", "SENT")[0].time
    assert shop.outbox.replay("bill", since) == (2, oldest, 0)
    heard.expect(1, 2, 3, 4, 3, 4)
    settle(bank)

    # A replayed event is not kept a second time.
    done = say(shop, "outbox replay bill@bank --since 2000-01-01")
    assert done.stdout == "replayed 4\n" and "the kept events begin at" in done.stderr
    heard.expect(1, 2, 3, 4, 3, 4, 1, 2, 3, 4)
    assert heard[6].id == first[0].id
    done = say(bank, "outbox replay bill/inbox --since 0s")
    assert (done.stdout, done.stderr) == ("replayed 0\n", "")

    async def replay():
        async with headrace.aio.connect(shop.endpoint) as client:
            return await client.outbox.replay("bill", since)

    assert asyncio.run(replay()).events == 2


def test_a_replay_says_what_is_missing(site):
    shop, bank, heard = site.billing()
    send(shop, 1)
    settle(shop, bank)
    assert bank.outbox.replay("bill", ALWAYS) == (0, None, 0)
    assert "keep_sent" in say(shop, "outbox replay bill --since 1h", code=1).stderr
    assert ask(shop, "outbox replay bill --since 1h", code=1)["oldest"] is None
    assert "--since" in say(shop, "outbox replay bill", code=2).stderr
    with pytest.raises(headrace.NotFound):
        shop.outbox.replay("other", ALWAYS)
    listen(shop, shop)
    with pytest.raises(headrace.Invalid, match=r"several nodes.*bill@bank"):
        shop.outbox.replay("bill", ALWAYS)
    assert heard.numbers == [1]


def test_a_replay_fails_if_the_disk_cannot_read_the_kept_events(site):
    node = site.open("lone")
    listen(node, durable=KEEPING)
    noise = random.Random(1).randbytes  # The store must not be able to compress the payloads.
    payloads = [noise(100_000) for _ in range(20)]
    for number, payload in enumerate(payloads):
        send(node, number, payload=payload)
    settle(node)
    node.close()
    node = site.open("lone")  # The opening moves the events from the log to a table.
    # Deleted copies of the payload may stand before and after the kept copy, which has this key.
    key = b"bill\0s" + (16).to_bytes(8, "big")
    for table in site.folder.glob("lone/**/*.ldb"):
        with table.open("r+b") as file:
            contents = file.read()
            if (at := contents.find(payloads[15][50_000:50_016], contents.find(key))) >= 0:
                file.seek(at)
                file.write(bytes(16))
    with pytest.raises(headrace.OutcomeUnknown, match=r"has ended after 11 events.*checksum"):
        node.outbox.replay("bill", ALWAYS)
    heard = listen(node, durable=KEEPING)
    send(node, 99)
    heard.expect(*range(11), 99)  # The first page of 1 MiB was readable.


# Kills itself as soon as the replay has queued its first events.
INTERRUPTED = """
import datetime, os, sys, threading, headrace
node = headrace.Node(name="lone", data=sys.argv[1])
node.outbox.pause("bill/inbox")
node.outbox.drop("bill/inbox")
since = datetime.datetime(2000, 1, 1, tzinfo=datetime.timezone.utc)
threading.Thread(target=node.outbox.replay, args=("bill", since)).start()
while not node.outbox.rows("bill/inbox", "PENDING", limit=1):
    pass
print(node.outbox.info("bill/inbox").destinations[0].pending, flush=True)
os.kill(os.getpid(), 9)
"""


@pytest.mark.ci
def test_a_replay_goes_on_after_a_crash(site):
    count = 400
    node = site.open("lone")
    listen(node, durable=KEEPING)
    send(node, *range(count), payload=bytes(100_000), level="os")
    settle(node)
    node.close()

    def queued_at_crash():
        with Process([sys.executable, "-c", INTERRUPTED, str(site.folder / "lone")]) as crashing:
            queued = int(crashing.line())
            wait_for(lambda: not crashing.running)
            return queued

    # On a loaded machine, the whole replay may finish before the kill.
    assert any(0 < queued_at_crash() < count for _ in range(5))
    node = site.open("lone")
    wait_for(lambda: inbox(node).pending == count)
    heard = listen(node, durable=KEEPING)
    node.outbox.resume("bill/inbox")
    heard.expect(*range(count))
    settle(node)
    assert len(heard) == count
