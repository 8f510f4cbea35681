"""Release 0.3.0 refuses to change jobs and to replay events, but takes over a store after both."""

from datetime import datetime, timezone

import headrace
import pytest
from durable_site import labels, listen, send, settle
from other_build import Elsewhere
from releases import RELEASES
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released("0.3.0")]

OLD = RELEASES["0.3.0"]
ALWAYS = datetime(2000, 1, 1, tzinfo=timezone.utc)


def test_an_older_owner_or_forwarding_node_refuses(tmp_path):
    with (
        headrace.Node(name="new", data=tmp_path / "new") as new,
        Elsewhere(
            OLD, {"name": "old", "data": str(tmp_path / "old"), "join": [new.endpoint]}
        ) as old,
        headrace.connect(old.endpoint) as client,
    ):
        old.do("(kept := node.subscribe('order', id, durable='bill'))")
        wait_for(lambda: "bill@old" in labels(new))
        there, here = old.ask("node.jobs.add('work').id"), new.jobs.add("work").id
        for refused in (
            lambda: new.jobs.change(there, priority=9),
            lambda: client.jobs.change(here, priority=9),
            lambda: new.outbox.replay("bill", ALWAYS),
            lambda: client.outbox.replay("bill", ALWAYS),
        ):
            with pytest.raises(headrace.Error, match=r"node old runs release 0\.3.*upgrade"):
                refused()
        tally = new.jobs.change(topic="work", everywhere=True, priority=9)
        assert (tally, tally.refused, tally.away) == (1, 1, []) and "upgrade" in tally.why


def test_an_older_release_runs_changed_jobs_and_handles_replayed_events(tmp_path):
    options = {"name": "lone", "data": str(tmp_path / "lone")}
    with headrace.Node(**options) as node:
        jobs = [node.jobs.add("work"), node.jobs.add("work", delay=3600)]
        assert jobs[1].change(priority=9, run_now=True)
        listen(node, durable=headrace.Durable("bill", keep_sent=3600))
        send(node, 1, 2)
        settle(node)
        node.outbox.pause("bill/inbox")
        assert node.outbox.replay("bill", ALWAYS).events == 2
    with Elsewhere(OLD, options) as old:
        old.do("(seen := [])")
        old.do("node.consume('work', lambda job: seen.append(job.id))")
        wait_for(lambda: old.ask("seen") == [jobs[1].id, jobs[0].id])
        old.do(
            "node.subscribe('order', lambda event: seen.append(event.params['n']), durable='bill')"
        )
        old.do("node.outbox.resume('bill/inbox')")
        wait_for(lambda: old.ask("seen[2:]") == [1, 2])
