"""Jobs with headers meet the owners, workers and relays of release 0.3.0, which has none."""

import json
import re
import sqlite3
import sys
from contextlib import closing, contextmanager

import headrace
import pytest
from commands import say
from headrace import outbox
from processes import DEADLINE, Daemon, Process
from releases import RELEASES, ROOT
from waiting import wait_for

pytestmark = [
    pytest.mark.long,
    pytest.mark.released,
    pytest.mark.parametrize("release", ["0.3.0"]),
]
HEADERS = {"locale": "de"}


@contextmanager
def released_node(release, arguments, statement=""):
    code = f"""
import headrace
assert headrace.__version__ == "{release}" and not hasattr(headrace.RunningJob, "headers")
with headrace.Node({arguments}) as node:
    {statement}
    print(node.endpoint, flush=True)
    node.run()
"""
    with Process([sys.executable, "-B", "-c", code], env=RELEASES[release].environment) as process:
        process.endpoint = process.line()
        yield process


def test_a_released_owner_runs_a_job_without_its_headers(release, tmp_path):
    with (
        released_node(release, f"data='{tmp_path}'") as old,
        headrace.Node(join=old.endpoint) as worker,
        headrace.connect(old.endpoint) as client,
    ):
        worker.consume("work", lambda job: job.headers)
        for source in worker, client:
            assert source.jobs.add("work", headers=HEADERS).result(DEADLINE) == {}


def test_a_traced_worker_warns_of_a_released_owner(release, tmp_path, caplog):
    from headrace import otel  # noqa: PLC0415 - the other tests need no SDK

    task = headrace.App("shop").task(lambda: 7, name="work")
    with (
        released_node(release, f"data='{tmp_path}'") as old,
        headrace.Node(join=old.endpoint) as worker,
    ):
        worker.consume("work", task.run_job)
        otel.instrument()
        try:
            assert [worker.jobs.add("work").result(DEADLINE) for _ in range(2)] == [7, 7]
        finally:
            otel.uninstrument()
    assert caplog.text.count("stores no headers") == 1


def test_a_released_worker_runs_a_job_with_headers_and_the_owner_warns(release, tmp_path):
    handle = "node.consume('work', lambda job: node.jobs.get(job.id).state)"
    with (
        Daemon("--data", tmp_path) as owner,
        headrace.connect(owner.endpoint) as client,
        released_node(release, f"join=['{owner.endpoint}']", handle),
    ):
        assert client.jobs.add("work", headers=HEADERS).result(DEADLINE) == "ACTIVE"
        owner.wait_for_log("cannot read them")


def test_a_released_node_opens_a_store_with_headers(release, tmp_path):
    with headrace.Node(data=tmp_path) as node:
        id = node.jobs.add("work", title="kept", headers=HEADERS).id
    with released_node(release, f"data='{tmp_path}'") as old:
        assert json.loads(say(old, "job show --json", id).stdout)["title"] == "kept"


def test_a_released_relay_is_named_as_the_cause_of_a_dead_row(release, tmp_path):
    def troubles():
        status = json.loads(say(owner, "status --json", code=None).stdout)
        return {one["code"]: one["message"] for one in status["troubles"]}

    url = f"sqlite:{tmp_path / 'app.db'}"
    with (
        closing(sqlite3.connect(tmp_path / "app.db")) as db,
        headrace.Node(data=tmp_path / "data") as owner,
        closing(headrace.App("shop", node=owner.endpoint)) as app,
    ):
        outbox.create(db)
        db.commit()
        task = app.task(lambda: None, name="work")
        with released_node(release, f"join=['{owner.endpoint}']", f"node.relay('{url}')") as old:
            plain = task.using(db=db).enqueue()
            db.commit()
            owner.jobs.handle(plain.id, timeout=DEADLINE)
            assert "relay.outdated" not in troubles()
            job = task.using(db=db, headers=HEADERS).enqueue()
            workflow = task.bind().using(db=db).enqueue()
            db.commit()
            wait_for(lambda: job.info().state == workflow.info().state == "DEAD")
            cause = "the relay runs a release before 0.4, which does not know "
            assert cause + "the headers of a job" in job.info().error
            assert cause + "workflows" in workflow.info().error
            assert cause in outbox.lookup(db, owner, job.id).error
            with pytest.raises(headrace.JobFailed, match=cause):
                job.result(DEADLINE)
            wait_for(lambda: "2 rows DEAD" in troubles().get("relay.outdated", ""))
            assert "every job with headers" in troubles()["relay.outdated"]
            old.stop()

        page = (ROOT / "docs/reference/database-outbox.md").read_text()
        db.execute(re.search(r"## Older relays.*?```sql(.*?)```", page, re.S)[1])
        db.commit()
        owner.relay(url)
        assert owner.jobs.handle(job.id, timeout=DEADLINE).info().headers == HEADERS
        owner.jobs.handle(workflow.id, timeout=DEADLINE)
        assert "relay.outdated" not in troubles()
