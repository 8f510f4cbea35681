"""A worker for the topic `shop` gives its own jobs the IDs of other jobs, at a second store."""

import contextlib
from types import SimpleNamespace

import headrace
import pytest
from credentials import keygen
from headrace import WorkflowSpec
from processes import DEADLINE
from secure_machines import machines  # noqa: F401 - a fixture
from waiting import wait_for

# ruff: noqa: F811 - the fixture below takes the imported fixture as an argument


@pytest.fixture
def site(machines):
    """`anvil` and `birch` are the administrator's clients. `farm` is the worker's, at birch."""
    machines.issue("anvil", "birch", "admin")
    farm = str(keygen(machines.admin, "farm", "worker", ["shop"]))
    admin = str(machines.admin / "admin.cred")
    first = machines.start("anvil")
    second = machines.start("birch", first)
    machines.wait_until_met(first, second)
    with contextlib.ExitStack() as stack:
        enter = stack.enter_context
        yield SimpleNamespace(
            first=first,
            anvil=enter(headrace.connect(first.endpoint, credential=admin)),
            birch=enter(headrace.connect(second.endpoint, credential=admin)),
            farm=enter(headrace.connect(second.endpoint, credential=farm)),
            worker=enter(headrace.Node(join=second.endpoint, credential=farm)),
            trusted=enter(headrace.Node(join=second.endpoint, credential=admin)),
        )


def run_borrower(site):
    site.worker.consume("shop.fake", lambda job: "forged")
    wait_for(lambda: site.birch.jobs.count(topic="shop.fake", state="SUCCEEDED", everywhere=True))


def check_id_names_payment(site, id):
    callers = site.anvil, site.birch, site.trusted
    assert [caller.jobs.get(id).topic for caller in callers] == ["pay.approve"] * 3
    results = [caller.jobs.handle(id).future() for caller in callers]
    site.trusted.consume("pay.approve", lambda job: "real")
    assert [result.result(DEADLINE) for result in results] == ["real"] * 3


def test_a_lookup_prefers_the_job_at_the_other_owner(site):
    real = site.anvil.jobs.add("pay.approve")
    site.farm.jobs.add("shop.fake", id=real.id)
    run_borrower(site)
    check_id_names_payment(site, real.id)


def test_a_job_that_arrives_with_a_taken_id_gets_another_id(site):
    real = site.anvil.jobs.add("pay.approve", unique="order-7")
    site.farm.jobs.add("shop.fake", id=real.id, unique="order-7")
    site.anvil.queues["shop"].set(topics="shop.>", scope="cluster")
    site.first.wait_for_log("from the credential 'farm' gets the ID")
    run_borrower(site)
    assert site.anvil.jobs.add("pay.approve", unique="order-7").id == real.id
    check_id_names_payment(site, real.id)


@pytest.mark.parametrize("level", ["disk", "memory"])
def test_a_job_keeps_its_id_at_an_owner_where_a_tenant_has_used_that_id(site, level):
    real = site.anvil.jobs.add("pay.approve")
    site.farm.jobs.add("shop.fake", id=real.id, level=level)
    first_owner = real.info().owner
    site.birch.queues["pay"].set(topics="pay.>", scope="cluster")
    wait_for(lambda: real.info().owner != first_owner)
    early = site.birch.jobs.handle(real.id).future()
    run_borrower(site)
    check_id_names_payment(site, real.id)
    assert early.result(DEADLINE) == "real"


def test_a_tenants_result_reaches_others_only_if_all_owners_answer(site):
    done, waiting = site.farm.jobs.add("shop.fake"), site.farm.jobs.add("shop.later")
    run_borrower(site)
    assert site.anvil.jobs.handle(done.id).result(DEADLINE) == "forged"
    # A worker also chooses the IDs of the jobs that its handlers add.
    site.worker.consume("shop.order", lambda job: job.add("shop.fake"))
    follow_up = site.birch.jobs.add("shop.order").result(DEADLINE)
    assert site.trusted.jobs.handle(follow_up).result(DEADLINE) == "forged"
    site.first.stop()
    for id in done.id, follow_up:
        with pytest.raises(headrace.Unreachable, match="anvil"):
            site.birch.jobs.get(id, DEADLINE)
    assert done.result(DEADLINE) == "forged"
    assert site.birch.jobs.stop(waiting.id)


def test_a_tenant_neither_joins_nor_stops_a_workflow_by_its_id(site):
    def workflow(topic, **root):
        return WorkflowSpec({"topic": topic, **root}, [WorkflowSpec({"topic": topic + ".part"})])

    real = site.anvil.jobs.add_workflow(workflow("pay"))
    tag = f"workflow:{real.id}"
    site.farm.jobs.add("shop.tagged", tags=[tag])
    assert site.anvil.jobs.count(tag=tag, everywhere=True) == 2
    site.farm.jobs.add_workflow(workflow("shop", id=real.id))
    assert site.anvil.jobs.stop(topic="shop", tenant="farm", everywhere=True) >= 1
    site.anvil.jobs.remove(tenant="farm", everywhere=True)
    assert sorted(job.state for job in site.anvil.jobs.find(tag=tag)) == ["DELAYED", "QUEUED"]


@pytest.mark.slow
def test_work_keeps_its_origin(site):
    def origin(topic):
        job, *_ = wait_for(lambda: site.anvil.jobs.find(topic=topic, everywhere=True))
        return job.credential, job.tenant

    site.worker.wait_ready(DEADLINE)
    site.worker.schedules.set("shop.often", "every 1s", job="shop.scheduled")
    options = {"on_failure": ["shop.hook"]}
    site.birch.settings["$task.shop.fails"] = {"topic": "shop.fails", "options": options}
    site.trusted.consume("shop.fails", lambda job: 1 / 0)
    site.farm.jobs.add("shop.fails", max_attempts=1)
    site.trusted.consume("shop.plan", lambda job: WorkflowSpec({"topic": "returned"}))
    site.farm.jobs.add("shop.plan")
    for topic in "shop.scheduled", "shop.hook", "returned":
        assert origin(topic) == ("farm", "farm"), topic

    site.worker.consume("shop.split", lambda job: WorkflowSpec({"topic": "shop.returned"}))
    site.birch.jobs.add("shop.split")
    assert origin("shop.returned") == ("farm", None)
