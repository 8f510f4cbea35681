"""`headrace status` shows what workflows wait for, and reports those that can never finish."""

import json
import shlex

import headrace
import pytest
from commands import watch_terminal
from processes import DEADLINE, Daemon, run
from status_output import row, troubles
from waiting import first_that, wait_for
from workflow_rows import add_workflow, part


def status_at(node, *options):
    at = ("--node", node.endpoint, "--timeout", "20s")
    return run("status", *at, *options, code=None).stdout


def status_when(holds, node, *options):
    return first_that(holds, lambda: json.loads(status_at(node, "--json", *options)))


def test_a_waiting_parent_is_shown_and_is_no_trouble(tmp_path):
    with headrace.Node(name="birch", data=tmp_path) as node:
        node.queues["merges"].set(topics="merge", max_length=1)
        node.consume("good", lambda job: None)
        later = part("good") | {"delay": "1h"}
        root = add_workflow(node, {"topic": "merge"}, part("good"), part("idle"), later)
        node.jobs.stop(node.jobs.find(topic="idle")[0].id)
        expected = {"id": root, "topic": "merge", "owner": "birch"}
        expected |= {"parts": 3, "unfinished": 1, "unsuccessful": 1, "lost": 0}
        workflows = {"waiting": 1, "stuck": 0, "parents": [expected]}
        status = status_when(lambda now: now["workflows"] == workflows, node, "--max-wait", "0s")
        assert troubles(status) == {}
        assert [queue["waiting_parents"] for queue in status["queues"]] == [0, 1]
        text = status_at(node)
        assert row(text, root) == [root, "merge", "birch", "1", "of", "3", "1"]
        assert " ".join(row(text, "merges")).endswith("1 waiting for parts")

        node.jobs.add("merge", delay="1h")
        status_when(lambda now: set(troubles(now)) == {"queue.full"}, node)
        node.jobs.stop(root)
        status_when(lambda now: "workflows" not in now, node)


def test_many_waiting_parents_are_counted_and_the_oldest_are_listed(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        chain = [{"topic": f"step.{n}", "parent": n or None} for n in range(22)]
        add_workflow(node, *chain)
        workflows = json.loads(status_at(node, "--json"))["workflows"]
        assert workflows["waiting"] == 21
        assert [job["topic"] for job in workflows["parents"]] == [f"step.{n}" for n in range(20)]
        assert "1 more job waits for its parts.\n" in status_at(node)
        with watch_terminal(node, "status --watch") as await_output:
            await_output("16 more jobs wait for their parts.")


@pytest.mark.ci
def test_a_workflow_whose_part_was_lost_with_its_host_is_a_trouble(tmp_path):
    with headrace.Node(name="birch", data=tmp_path / "birch") as node:
        at = ("--node", node.endpoint)
        place = ("--name", "anvil", "--data", tmp_path / "anvil", "--join", node.endpoint)
        with Daemon(*place) as anvil:
            for words in ("set render topics=frame scope=cluster", "move render anvil"):
                run("queue", *words.split(), "--node", anvil.endpoint)
            status_when(lambda now: now["queues"][-1]["home"] == "anvil", node)
            root = add_workflow(node, {"topic": "merge"}, part("frame"))
            status_when(lambda now: [host["owns"] for host in now["hosts"]] == [1, 1], node)
        status_when(lambda now: "owner.offline" in troubles(now), node)
        run("queue", "move", "render", "birch", "--force", *at)
        run("host", "forget", "anvil", "--yes", *at)
        wait_for(lambda: "can never finish" in node.jobs.get(root).why, DEADLINE)

        status = status_when(lambda now: set(troubles(now)) == {"workflow.stuck"}, node)
        trouble = troubles(status)["workflow.stuck"]
        assert (trouble["subject"], status["workflows"]["stuck"]) == ("birch", 1)
        assert f"Job {root} at merge has lost 1 of 1 part." in trouble["message"]
        for remedy in trouble["remedies"]:
            run(*shlex.split(remedy["command"])[1:])
        status_when(lambda now: troubles(now) == {} and "workflows" not in now, node)
