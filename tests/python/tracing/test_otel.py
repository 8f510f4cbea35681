"""The real SDK sends the spans of this process and of a worker to a collector on loopback."""

import asyncio
import sqlite3
import time
from contextlib import closing

import headrace
import pytest
from collectors import DEADLINE, Traces
from expectations import coded
from headrace import otel, outbox
from opentelemetry import baggage, context
from opentelemetry.semconv._incubating.attributes import messaging_attributes
from opentelemetry.semconv.attributes import error_attributes
from processes import run_script
from traced_app import app, hang, look, mail, misbehave, order, split, tracer_provider, wait
from traced_site import AUTOMATIC, traced_worker
from waiting import wait_for

PROMPT_SECONDS = 4  # The worker uses this instead of a minute.
PARENT = "00-5f2c81d07a9e4b36a1c8e03d94b7f652-3e9a60c4d1b8f275-01"


@pytest.fixture(scope="module")
def traces():
    with Traces() as collector:
        collector.provider = tracer_provider(collector.url)
        yield collector
        collector.provider.shutdown()


@pytest.fixture(scope="module")
def database(traces, tmp_path_factory):
    """Starts the worker that the tests share, and yields the database that the worker relays."""
    folder = tmp_path_factory.mktemp("traced")
    variables = traces.environment | {"OBSERVE": "otel", "PROMPT_SECONDS": PROMPT_SECONDS}
    with closing(sqlite3.connect(folder / "shop.db")) as db:
        outbox.create(db)
        db.commit()
        with traced_worker(folder, variables, "--database=sqlite:shop.db", "--threads=1"):
            yield db


@pytest.fixture
def tracer(traces):
    otel.instrument(tracer_provider=traces.provider)
    yield traces.provider.get_tracer("web")
    otel.uninstrument()


with_worker = pytest.mark.usefixtures("database", "tracer")


def trace_of(span):
    return f"{span.get_span_context().trace_id:032x}"


@pytest.mark.parametrize("through_outbox", [False, True])
def test_a_request_its_task_and_a_follow_up_task_form_one_trace(
    traces, tracer, database, through_outbox
):
    token = context.attach(baggage.set_baggage("tenant", "oak"))
    with tracer.start_as_current_span("POST /orders") as request:
        job = order.using(db=database if through_outbox else None).enqueue("card 4711")
        database.commit()
    context.detach(token)
    follow_up = app.job(job.result(DEADLINE))
    seen = follow_up.result(DEADLINE)

    children = {span.parent: span for span in traces.wait(5, trace=trace_of(request))}
    chain = [children[""]]
    while chain[-1].id in children:
        chain.append(children[chain[-1].id])
    assert [(span.name, span.kind, span.job) for span in chain[1:]] == [
        ("enqueue shop.order", "PRODUCER", job.id),
        ("process shop.order", "CONSUMER", job.id),
        ("enqueue shop.mail", "PRODUCER", follow_up.id),
        ("process shop.mail", "CONSUMER", follow_up.id),
    ]
    assert (chain[2].links, chain[4].links) == ([chain[1].id], [chain[3].id])
    assert seen == {"span": chain[4].id, "baggage": {"tenant": "oak"}}
    assert not any(span.is_error or "card 4711" in span.text for span in chain)


@with_worker
def test_the_attributes_have_the_names_of_the_conventions(traces):
    names = messaging_attributes
    [job, _] = misbehave.enqueue_many([("give_up",), ()])
    [process] = traces.attempts(job)
    common = {
        names.MESSAGING_SYSTEM: "headrace",
        names.MESSAGING_DESTINATION_NAME: "shop.misbehave",
    }
    assert process.attributes == common | {
        names.MESSAGING_OPERATION_NAME: "process",
        names.MESSAGING_OPERATION_TYPE: names.MessagingOperationTypeValues.PROCESS.value,
        names.MESSAGING_MESSAGE_ID: job.id,
        error_attributes.ERROR_TYPE: "headrace.GiveUp",
        "messaging.headrace.attempt": 1,
        "messaging.headrace.outcome": "failed",
    }
    assert traces.one(id=process.links[0]).attributes == common | {
        names.MESSAGING_OPERATION_NAME: "enqueue",
        names.MESSAGING_OPERATION_TYPE: names.MessagingOperationTypeValues.SEND.value,
        names.MESSAGING_BATCH_MESSAGE_COUNT: 2,
    }


@pytest.mark.slow
@with_worker
def test_a_late_job_and_a_retry_begin_new_traces_with_links(traces):
    token = context.attach(baggage.set_baggage("tenant", "oak"))
    late = look.using(delay=PROMPT_SECONDS + 0.1).enqueue()
    context.detach(token)
    retried = misbehave.enqueue("raise", "retry")
    first, second, third = traces.attempts(retried, 3)
    assert first.parent == traces.one(kind="PRODUCER", job=retried.id).id
    for span in second, third, *traces.attempts(late):
        sender = traces.one(kind="PRODUCER", job=span.job)
        assert (span.parent, span.links) == ("", [sender.id]) and span.trace != sender.trace
    assert late.result(DEADLINE)["baggage"] == {"tenant": "oak"}
    errors = [span.attributes.get("error.type") for span in (first, second, third)]
    assert errors == ["ValueError", "headrace.Retry", None]
    assert [span.is_error for span in (first, second, third)] == [True, True, False]
    assert "card 4711" not in first.text


@with_worker
def test_a_requeue_and_a_stop_are_no_errors(traces):
    def outcomes(job, count=1):
        return {(span.outcome, span.is_error) for span in traces.attempts(job, count)}

    returned, cancelled = misbehave.enqueue("hand_back"), misbehave.enqueue("cancel")
    stopped, too_slow = wait.enqueue(), wait.using(time_limit=0.2).enqueue()
    wait_for(lambda: stopped.info().progress, DEADLINE)
    app.client.jobs.stop(stopped.id)
    assert outcomes(returned, 2) == {("returned", False), ("succeeded", False)}
    assert outcomes(cancelled) == {("cancelled", True)}
    assert outcomes(stopped) == {("stopped", False)}
    assert outcomes(too_slow) == {("failed", True)}


@with_worker
def test_no_job_gets_into_the_trace_of_another(traces):
    failed = misbehave.enqueue("give_up")
    bare = [app.client.jobs.add("shop.look", headers=one) for one in ({}, {"traceparent": "00-x"})]
    spans = [traces.attempts(job)[0] for job in (failed, *bare)]
    assert len({span.trace for span in spans}) == 3
    assert [(span.parent, span.links, span.outcome) for span in spans[1:]] == [
        ("", [], "succeeded")
    ] * 2

    async def enqueue():
        return await asyncio.gather(*(mail.aenqueue(0.2) for _ in range(100)))

    for job in asyncio.run(enqueue()):
        [span] = traces.attempts(job)
        assert job.result(DEADLINE)["span"] == span.id
        assert span.links == [traces.one(kind="PRODUCER", job=job.id).id]


@with_worker
@pytest.mark.parametrize("through_outbox", [False, True])
def test_the_jobs_of_a_workflow_share_one_enqueue(traces, database, through_outbox):
    workflow = headrace.gather(look.bind(), split.bind()).then(mail.bind())
    root = workflow.using(db=database if through_outbox else None).enqueue()
    database.commit()
    root.result(DEADLINE)
    sender = traces.one(kind="PRODUCER", job=root.id)
    assert sender.attributes["messaging.batch.message_count"] == 3
    parts = {span.name: span for span in traces.wait(3, links=[sender.id])}
    returned = traces.one(kind="PRODUCER", parent=parts["process shop.split"].id)
    names = sorted(span.name for span in traces.wait(3, links=[returned.id]))
    assert names == ["process shop.look", "process shop.look", "process shop.mail"]


@pytest.fixture
def idle(node):
    """A task whose jobs stay in `node`."""
    other = headrace.App("idle", node=node.endpoint)
    yield other.task(lambda text="": None, name="idle")
    other.close()


def test_tracing_keeps_the_callers_context_and_never_fails_an_add(tracer, idle, node, caplog):
    def stored(headers):
        return node.jobs.get(idle.using(headers=headers).enqueue().id).headers

    token = context.attach(baggage.set_baggage("tenant", "x" * 2000))
    try:
        assert stored({"traceparent": PARENT}) == {"traceparent": PARENT}
        assert set(stored({"a": "b"})) == {"a", "baggage", "traceparent"}
        assert set(stored({"a": "x" * 15_000})) == {"a", "traceparent"}
        assert set(stored({"a": "x" * 16_378})) == {"a"}
        assert len(stored({str(n): "" for n in range(64)})) == 64
        jobs = idle.enqueue_many([()] * 33_000)  # With the baggage, the jobs would exceed 64 MiB.
        assert node.jobs.get(jobs[-1].id).headers == {} and "begin new traces" in caplog.text
    finally:
        context.detach(token)
    assert node.jobs.count() == 33_005


def test_a_workflow_that_fits_only_without_its_trace_is_added(tracer, idle, node, caplog):
    token = context.attach(baggage.set_baggage("tenant", "x" * 4000))
    try:
        headrace.gather(idle.bind() for _ in range(9000)).then(idle).enqueue()
    finally:
        context.detach(token)
    assert node.jobs.count() == 9001 and "begin new traces" in caplog.text


def test_follow_up_jobs_that_fit_only_without_their_trace_are_added(tracer, idle, node, caplog):
    @idle.app.task(name="fan", max_attempts=1)
    def fan() -> None:
        idle.using(delay="1h").enqueue_many([()] * 9000)

    token = context.attach(baggage.set_baggage("tenant", "x" * 4000))
    try:
        with idle.app.running_on(node):
            node.consume(fan.topic, fan.run_job)
            fan.enqueue().result(DEADLINE)
    finally:
        context.detach(token)
    assert node.jobs.count() == 9001 and "begin new traces" in caplog.text


def test_a_failed_enqueue_is_an_error(traces, tracer, idle):
    with tracer.start_as_current_span("request") as request, pytest.raises(headrace.NotFound):
        idle.using(queue="missing").enqueue()
    span = traces.one(trace=trace_of(request), kind="PRODUCER")
    assert span.is_error and span.attributes["error.type"] == "headrace.NotFound"


def test_a_second_call_has_no_effect_and_one_call_undoes_both(traces, tracer, idle, node, caplog):
    otel.instrument(tracer_provider=traces.provider)
    otel.instrument()
    assert not coded(caplog, "task.trace_options_ignored")
    otel.instrument(parent="never")
    assert len(coded(caplog, "task.trace_options_ignored")) == 1
    traces.one(job=idle.enqueue().id)
    otel.uninstrument()
    with tracer.start_as_current_span("request"):
        assert node.jobs.get(idle.enqueue().id).headers == {}
    with pytest.raises(headrace.Invalid, match="parent: expected"):
        otel.instrument(parent="sometimes")


@pytest.mark.parametrize(("parent", "children"), [("always", 2), ("prompt", 1), ("never", 0)])
def test_the_rule_for_parents_also_applies_to_a_plain_handler(
    traces, tracer, node, parent, children
):
    def handle(job):
        with otel.process(job):
            if job.attempt == 1:
                raise headrace.Retry(after=0)

    otel.uninstrument()
    otel.instrument(tracer_provider=traces.provider, parent=parent)
    node.consume("work", handle)
    with tracer.start_as_current_span("request") as request:
        job = node.jobs.add("work", headers=otel.headers())
    spans = traces.attempts(job, 2)
    assert sum(span.trace == trace_of(request) for span in spans) == children
    assert all(span.links for span in spans)


def test_an_event_continues_a_trace(traces, tracer, node):
    subscription = node.subscribe("order")
    with tracer.start_as_current_span("request") as request:
        node.publish("order.7.paid", headers=otel.headers())
    with otel.process(subscription.next(DEADLINE), template="order.{id}.paid"):
        pass
    span = traces.one(trace=trace_of(request), kind="CONSUMER")
    assert span.name == "process order.{id}.paid"
    assert span.attributes[messaging_attributes.MESSAGING_DESTINATION_TEMPLATE] == "order.{id}.paid"


@pytest.mark.ci
def test_replaced_and_killed_processes_deliver_their_spans_without_a_change_of_code(
    traces, tmp_path
):
    options = "--max-jobs=2", "--threads=1", "--drain=0"
    with traced_worker(tmp_path, traces.environment, *options, command=AUTOMATIC) as worker:
        jobs = [look.enqueue() for _ in range(3)]
        jobs[-1].result(DEADLINE)
        began = time.monotonic()
        killed = hang.using(time_limit=1).enqueue()  # The second process has just run a job.
        worker.wait_for_log("has exceeded its time limit")
        for job in jobs:
            assert traces.attempts(job)[0].id == job.result(DEADLINE)["span"]
        assert time.monotonic() - began >= 1 and killed.id not in {
            one.job for one in traces.spans()
        }


def test_headrace_loads_no_sdk_by_itself():
    done = run_script("""
        import sys, tempfile, headrace
        app = headrace.App("shop")
        task = app.task(lambda: 7, name="work")
        with tempfile.TemporaryDirectory() as data, headrace.Node(data=data) as node:
            node.consume("work", task.run_job)
            with app.running_on(node):
                print(task.enqueue().result(60))
        print([name for name in sys.modules if name.startswith(("opentelemetry", "sentry"))])
        sys.modules["opentelemetry"] = sys.modules["sentry_sdk"] = None
        for name in "otel", "sentry":
            try:
                __import__(f"headrace.{name}")
            except ImportError as error:
                print(str(error).split()[-1])
    """)
    assert done.stdout.split() == ["7", "[]", "headrace[otel]", "headrace[sentry]"], done.stderr
