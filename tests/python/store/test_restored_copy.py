"""A restored data directory gives new job ids, and supersedes its original."""

from __future__ import annotations

import shutil

import headrace
import pytest
from durable_site import Site
from processes import run
from travel_site import agree, consume
from waiting import wait_for


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as opened:
        yield opened


def copy_of_head(site, name):
    return shutil.copytree(site.folder / "head", site.folder / name)


def incarnation_of_head(viewer):
    (head,) = (one for one in viewer.members() if one.name == "head")
    return head.incarnation


@pytest.mark.parametrize("moved", [False, True])
def test_plain_copies_give_other_job_ids_than_the_original_and_than_each_other(site, moved):
    site.open("head").close()
    folders = [site.folder / "head", copy_of_head(site, "first"), copy_of_head(site, "second")]
    ids = set()
    for folder in folders:
        with site.open("head", data=folder, moved=moved) as node:
            ids.add(node.jobs.add("work").id)
    assert len(ids) == 3


def test_an_original_that_starts_beside_its_restored_copy_runs_nothing(site, caplog):
    other = site.open("other")
    with site.open("head", other) as head:
        agree([other, head], f"$store.{other.id}")
        jobs = head.jobs.add_many([{"topic": "work.it"}] * 20)
    copy = site.open("head", other, data=copy_of_head(site, "copy"), moved=True)
    ran = consume(other, parallel=1)
    ran.expect(jobs)
    later = copy.jobs.add("later")
    incarnation = incarnation_of_head(other)

    original = site.open("head", data=site.folder / "head")
    ran_there = consume(original)
    with pytest.raises(headrace.Forbidden, match="superseded.*store backup"):
        original.jobs.add("work.it")
    wait_for(lambda: "superseded" in caplog.text)
    assert "superseded" in original.jobs.get(jobs[0].id).why
    assert [one.state for one in original.members()] == ["duplicate"]
    assert "default" in run("queue", "list", "--node", original.endpoint).stdout
    assert other.jobs.get(later.id).topic == "later"
    assert (len(ran), ran_there, incarnation_of_head(other)) == (20, [], incarnation)

    # The way out that the message names.
    copy.close()
    original.close()
    run("store", "backup", str(site.folder / "kept"), "--data", str(site.folder / "head"))
    site.open("head", other, data=site.folder / "kept", moved=True)
    ran.expect(jobs + jobs)


def test_a_running_original_stops_when_its_copy_starts_as_moved(site):
    site.open("head").close()
    folder = copy_of_head(site, "copy")
    original = site.open("head")
    worker = site.open("worker", original, data=None)
    running = []

    def work(job):
        running.append(job.id)
        wait_for(lambda: job.stopping)
        running.clear()

    original.consume("work", work)
    original.jobs.add("work")
    wait_for(lambda: running)
    # No other store is there. The worker tells the original.
    copy = site.open("head", worker, data=folder, moved=True)
    wait_for(lambda: not running and [one.state for one in original.members()] == ["duplicate"])
    with pytest.raises(headrace.Forbidden, match="superseded"):
        original.publish("order.paid", durable=True)
    job = worker.jobs.add("next")
    assert copy.jobs.get(job.id).topic == "next"
