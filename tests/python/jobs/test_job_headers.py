"""The headers of a job reach its handler, and carry a trace through commands and the daemon."""

import asyncio
import json
import os

import headrace
import pytest
from commands import at, complaint, say, with_file, worker
from headrace import WorkflowSpec, aio
from processes import DEADLINE, PROGRAM, Daemon
from receiving_servers import WebServer
from replica_sets import Cluster
from waiting import wait_for

TRACE = "5f2c81d07a9e4b36a1c8e03d94b7f652"
PARENT = f"00-{TRACE}-3e9a60c4d1b8f275-01"
HEADERS = {"traceparent": PARENT, "tracestate": "a=1", "baggage": "tenant=oak", "locale": "größe"}
IN_TRACE = os.environ | {"TRACEPARENT": PARENT, "TRACESTATE": "a=1"}


def test_a_handler_reads_the_headers_and_its_follow_up_job_inherits_none(pair):
    owner, joined = pair

    def handle(job):
        return [job.headers, job.add("next"), job.add("next", headers={"a": "b"})]

    joined.consume("work", handle)
    job = joined.jobs.add("work", headers=HEADERS)
    seen, plain, own = job.result(DEADLINE)
    assert seen == job.info().headers == HEADERS
    assert (owner.jobs.get(plain).headers, owner.jobs.get(own).headers) == ({}, {"a": "b"})
    assert [one.headers for one in joined.jobs.find()] == [{}] * 3


def test_an_async_handler_reads_the_headers(tmp_path):
    async def handle(job):
        return job.headers

    async def main():
        async with aio.Node(data=tmp_path) as node:
            node.consume("work", handle)
            return await (await node.jobs.add("work", headers=HEADERS)).result(DEADLINE)

    assert asyncio.run(main()) == HEADERS


def test_each_job_of_a_workflow_has_its_own_headers(node):
    def job(name):
        return {"topic": "work", "headers": {"name": name}}

    seen = []
    node.consume("work", lambda one: seen.append(one.headers["name"]) or 1 / (2 - len(seen)))
    root = job("root") | {"max_attempts": 1}
    added = node.jobs.add_workflow(
        WorkflowSpec(root, [WorkflowSpec(job("part"))], on_error=job("handler"))
    )
    wait_for(lambda: seen == ["part", "root", "handler"], what=lambda: str(seen))
    assert added.info().headers == {"name": "root"} and added.info().parts.total == 1


@pytest.mark.parametrize("same", [{"id": "1" * 32}, {"unique": "u"}])
def test_a_repeated_add_keeps_the_first_headers(node, same):
    first = node.jobs.add("work", headers={"n": "1"}, **same)
    assert node.jobs.add("work", headers={"n": "2"}, **same).id == first.id
    assert first.info().headers == {"n": "1"}


def test_the_largest_headers_arrive_and_others_are_refused(pair):
    _, joined = pair
    joined.consume("work", lambda job: job.headers)
    largest = {"a": "x" * (16 * 1024 - 6)}
    assert joined.jobs.add("work", headers=largest).result(DEADLINE) == largest
    for headers, words in [
        ({"a": largest["a"] + "x"}, "16384 bytes"),
        ({str(n): "" for n in range(65)}, "the limit is 64"),
        ({"": "a"}, "1 to 255 bytes"),
        ({"headrace_durable": "a"}, "reserved"),
        ({"a": 1}, "headers"),
        (["a"], "expected a map of strings"),
    ]:
        with pytest.raises(headrace.Invalid, match=words):
            joined.jobs.add("work", headers=headers)


def test_headers_count_towards_the_limit_of_a_clients_batch(node):
    job = {"topic": "work", "headers": {"baggage": "x" * 10_000}}
    with headrace.connect(node.endpoint) as client:
        assert len(client.jobs.add_many([job] * 300, timeout=DEADLINE)) == 300
        with pytest.raises(headrace.Invalid, match="batch is 64 MiB"):
            client.jobs.add_many([job] * 7_000)


def test_a_trace_continues_through_shell_commands(node):
    script = f"""
        "{PROGRAM}" job add next >&2
        printf '%s|%s|%s' "${{TRACEPARENT-unset}}" "${{TRACESTATE-unset}}" "$HEADRACE_HEADERS"
    """

    def output(id):
        parent, state, headers = node.jobs.handle(id).result(DEADLINE).split("|")
        return parent, state, json.loads(headers)

    stale = os.environ | {"TRACEPARENT": PARENT.replace("5f", "aa"), "TRACESTATE": "old=1"}
    with worker(node, script, env=stale):
        id = say(node, "job add work.a --header locale=de", env=IN_TRACE).stdout.strip()
        context = {"traceparent": PARENT, "tracestate": "a=1"}
        assert output(id) == (PARENT, "a=1", context | {"locale": "de"})
        [added] = node.jobs.find(topic="next")
        assert node.jobs.get(added.id).headers == context
        for wrong in (
            PARENT.upper(),
            PARENT + "-",
            "ff" + PARENT[2:],
            PARENT.replace(TRACE, "0" * 32),
        ):
            headers = {"traceparent": wrong, "tracestate": "a=1"}
            assert output(node.jobs.add("work.a", headers=headers).id) == ("unset",) * 2 + (
                headers,
            )
    shown = [line.split() for line in say(node, "job show", id).stdout.splitlines()]
    assert ["trace", "ID", TRACE] in shown and ["header", "locale=de"] in shown


def test_the_variables_never_replace_a_header_or_make_a_command_fail(node):
    def headers_of(*flags):
        return node.jobs.get(say(node, "job add a", *flags, env=IN_TRACE).stdout.strip()).headers

    assert headers_of("-H", "traceparent=own") == {"traceparent": "own"}
    assert len(headers_of(*(f"--header={n}=" for n in range(64)))) == 64
    assert "given twice" in complaint("job", "add", "a", "-Ha=1", "-Ha=2", *at(node), code=2)


def test_the_actions_of_a_daemon_pass_the_trace_on(tmp_path):
    with WebServer() as web:
        text = f"""
            [[register]]
            topic = "paid"
            action = "job"
            to = "work.a"
            header = {{ source = "a: b=c" }}
            [[consume]]
            topic = "work.a"
            action = "webhook"
            url = "{web.url}"
        """
        with (
            Daemon(*with_file(tmp_path, text)) as daemon,
            headrace.connect(daemon.endpoint) as client,
        ):
            say(daemon, "pub paid -H baggage=tenant=oak -H other=1", env=IN_TRACE)
            [request] = wait_for(lambda: web.requests)
            [job] = client.jobs.find()
            context = {"traceparent": PARENT, "tracestate": "a=1"}
            copied = context | {"baggage": "tenant=oak", "source": "a: b=c"}
            assert client.jobs.get(job.id).headers == copied
            assert {
                name: request.headers[name] for name in copied if name in request.headers
            } == context

            client.jobs.add("work.a", headers=context | {"tracestate": "a=1\r\nOther: 1"})
            wait_for(lambda: len(web.requests) == 2)
            sent = web.requests[1].headers
            assert (sent["traceparent"], sent["tracestate"], sent["Other"]) == (PARENT, None, None)


@pytest.mark.ci
def test_headers_survive_a_restart_a_move_a_failover_and_a_retry(tmp_path):
    with Cluster(tmp_path) as cluster:
        cluster.start("a")
        cluster.run("queue", "set", "q", "topics=work", "scope=cluster")
        flags = [f"--header={name}={text}" for name, text in HEADERS.items()]
        id = cluster.run("job", "add", "work", *flags).stdout.strip()
        cluster["a"].kill()
        cluster["a"].start()
        cluster.start("b", "c")
        main = cluster.create()
        cluster.run("queue", "move", "q", "main")
        wait_for(lambda: cluster.json("job", "show", id)["owner"] == main["id"], DEADLINE)
        first = cluster.primary()
        first.kill()
        cluster.primary(other_than=first)
        seen = []

        def handle(job):
            seen.append(job.headers)
            if len(seen) == 1:
                raise headrace.GiveUp

        with headrace.Node(cluster=cluster.name, join=cluster.endpoints, owner="main") as node:
            node.consume("work", handle)
            wait_for(lambda: cluster.json("job", "show", id)["state"] == "GIVEN_UP", DEADLINE)
            node.jobs.retry(id).result(DEADLINE)
        assert seen == [HEADERS] * 2
