"""Workflows from a shell: `job add --then` and `--workflow`, `job parts` and `job show`."""

from __future__ import annotations

import json
import re

import headrace
import pytest
from commands import ask, at, in_terminal, say, watch_terminal, worker
from processes import PROGRAM, Daemon, run
from waiting import wait_for


def jsonl(*objects):
    return "".join(json.dumps(one) + "\n" for one in objects)


def frames(count):
    return "".join(f'{{"n": {n}}}\n' for n in range(count))


def add(node, words, lines=None):
    return ask(node, f"job add {words}", input=lines)["id"]


def parts(node, job):
    return [json.loads(line) for line in say(node, "job parts", job).stdout.splitlines()]


def jobs_by_topic(node):
    return {job["topic"]: job for job in ask(node, "job list")}


def render_all_but(node, broken):
    """Consumes the topic render, and returns the list of the frames that were tried."""
    tried = []

    def render(job):
        tried.append(job.params["n"])
        if job.params["n"] in broken:
            raise headrace.GiveUp("no texture")
        return job.params["n"]

    node.consume("render", render)
    return tried


def test_a_shell_worker_reads_the_results_of_its_parts_in_order(node):
    script = f"""case $HEADRACE_TOPIC in
        work.render) echo "$HEADRACE_PARAM_scene$HEADRACE_PARAM_n" ;;
        *) '{PROGRAM}' job parts "$HEADRACE_ID" --results ;;
    esac"""
    words = "job add work.render scene=a --lines - --then work.encode --then work.upload --wait"
    with worker(node, script, "--parallel", "3"):
        assert ask(node, words, input=frames(5))["result"] == "a0\na1\na2\na3\na4\n"
        assert ask(node, "job add work.render n:=7 --then work.encode --wait")["result"] == "7\n"
        empty = say(node, "job add work.render --lines - --then work.encode --wait", input="")
    assert empty.stdout.endswith(' SUCCEEDED ""\n') and "has no jobs" in empty.stderr


@pytest.mark.slow
def test_the_parts_are_printed_across_pages(node):
    count = 4_100  # A page has 4,096 outcomes.
    root = add(node, "render --lines - --then encode", frames(count))
    assert parts(node, root) == []
    node.consume("render", lambda job: job.params["n"])
    wait_for(lambda: node.jobs.count(topic="encode", state="QUEUED"), 100)
    printed = parts(node, root)
    assert [(one["index"], one["result"]) for one in printed] == [(n, n) for n in range(count)]
    assert " ".join(printed[0]) == "index id state result error finished retried_as"


def test_the_options_apply_to_every_job_except_those_of_the_root(node):
    words = "job add a x:=1 --lines - --priority 7 --unique u --expires 1h --on-error alert"
    then = ("--then", '{"topic": "b", "params": {"y": 2}, "priority": 9}', "--then", "c")
    added = ask(node, words, *then, input=frames(1))
    assert added == {"id": added["id"], "level": "disk", "jobs": 3, "existed": False}
    assert ask(node, words, *then, input=frames(1)) == added | {"existed": True}
    jobs = jobs_by_topic(node)
    assert {
        topic: (job["params"], job["priority"], job["unique"], job["expires"] is not None)
        for topic, job in jobs.items()
    } == {
        "a": ({"x": 1, "n": 0}, 7, None, False),
        "b": ({"x": 1, "y": 2}, 9, None, False),
        "c": ({"x": 1}, 7, "u", True),
        "alert": ({"x": 1}, 7, None, False),
    }
    assert [jobs[topic]["parent"] for topic in "abc"] == [jobs["b"]["id"], added["id"], None]


def test_a_parent_may_run_after_a_failure_and_an_error_handler_sees_the_root(node):
    render_all_but(node, {1})
    root = add(node, "render --lines - --then encode --on-failure run", frames(3))
    wait_for(lambda: ask(node, "job show", root)["state"] == "QUEUED")
    assert [(one["state"], one["result"], one["error"]) for one in parts(node, root)] == [
        ("SUCCEEDED", 0, None),
        ("GIVEN_UP", None, "no texture"),
        ("SUCCEEDED", 2, None),
    ]
    assert say(node, "job parts --results", root).stdout == "0\n2\n"

    root = add(node, "render --lines - --then encode --on-error alert", frames(3))
    wait_for(lambda: node.jobs.count(topic="alert", state="QUEUED"))
    (failed,) = parts(node, jobs_by_topic(node)["alert"]["id"])
    assert (failed["id"], failed["state"]) == (root, "ERROR")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_tree_names_its_parents_by_line(node, tmp_path, encoding):
    text = jsonl({"parent": 4}) + "\n" + jsonl({"topic": "c", "on_error": {"topic": "alert"}})
    text += jsonl({"topic": "b", "parent": 3, "on_failure": "run"})
    (tmp_path / "tree").write_bytes(text.replace("\n", "\r\n").encode(encoding))
    root = add(node, f"a --workflow {tmp_path / 'tree'} --id {'7' * 32}")
    jobs = jobs_by_topic(node)
    assert root == jobs["c"]["id"] == "7" * 32 and "alert" in jobs
    assert [jobs[topic]["parent"] for topic in "abc"] == [jobs["b"]["id"], root, None]
    say(node, "job stop", jobs["a"]["id"])
    wait_for(lambda: jobs_by_topic(node)["b"]["state"] == "QUEUED")


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_an_empty_line_causes_a_warning_unless_the_parents_have_names(node, end):
    def warning(parent, gap):
        text = jsonl({"topic": "c", "name": "root"}) + gap + jsonl({"parent": "middle"})
        text += jsonl({"topic": "b", "name": "middle", "parent": parent}) + "\n"
        return say(node, "job add a --workflow -", input=text.replace("\n", end)).stderr

    assert "line 2 is empty" in warning(1, " \n")
    assert warning(1, "") == warning("root", "\n") == ""
    jobs = jobs_by_topic(node)
    assert [jobs[topic]["parent"] for topic in "abc"] == [jobs["b"]["id"], jobs["c"]["id"], None]


def test_a_failed_part_or_a_deadline_stops_the_workflow(node):
    root = add(node, "render --lines - --then encode --on-failure stop", frames(3))
    say(node, "job stop", jobs_by_topic(node)["render"]["id"])
    assert " ERROR " in say(node, "job wait", root, code=1).stdout
    assert say(node, "job show --counts", root).stdout.split() == ["STOPPED", "3", "ERROR", "1"]
    copy = ask(node, "job retry", root)["id"]
    assert ask(node, "job show --latest", root)["id"] == copy
    assert ask(node, "job show --counts", root)["states"]["QUEUED"] == 3
    node.consume("render", lambda job: None)
    node.consume("encode", lambda job: "movie")
    assert ask(node, "job wait --latest", root)["result"] == "movie"

    late = say(node, "job add a --then b --on-error alert --deadline 200ms --wait", code=1)
    assert " STOPPED the deadline" in late.stdout
    wait_for(lambda: jobs_by_topic(node)["alert"]["state"] == "QUEUED")
    assert jobs_by_topic(node)["alert"]["deadline"] is None


@pytest.mark.slow
def test_a_bad_input_names_its_line_and_adds_nothing(node):
    tree, lines = "job add a --workflow -", "job add a --lines - --then b"
    for words, text, expected in [
        (tree, jsonl({}, {"parent": 3}, {"parent": 2}), "line 2: .*cycle"),
        (tree, jsonl({}, {"parent": 2}), "line 2: .*cycle"),
        (tree, jsonl({"parent": 2}, {"parent": 1}), "no root"),
        (tree, jsonl({}, {"parent": 1}, {}), "line 3: .*root.*line 1"),
        (tree, jsonl({}, {"parent": 9}), "line 2: .*line 9"),
        (tree, jsonl({}, {"parent": "one"}), "line 2: .*no job has that"),
        (tree, jsonl({"name": "a"}, {"name": "a", "parent": 1}), "line 2: line 1 already"),
        (tree, jsonl({"name": "a" * 255}, {"name": "a" * 256}), "line 2: .*255 bytes"),
        (tree, jsonl({}, {"parent": 1, "frame": 7}), 'line 2: .*into "params"'),
        (tree, jsonl({}, {"parent": 1, "unique": "u"}), "line 2: only the root"),
        (tree, jsonl({}, *({"parent": n} for n in range(1, 1001))), "line 1001: .*1000 levels"),
        (tree, "", "no jobs"),
        (lines, '{"n": 1}\n{"n": }\n', "line 2: invalid JSON"),
        (lines, jsonl({"params": {}, "id": "7" * 32}), "line 1: only the root"),
        (lines, jsonl({"params": {}, "level": "memory"}), "line 1: .*level memory"),
        (lines, jsonl({"params": {}, "parent": 1}), "line 1: .*--workflow"),
        (lines, "{}\n" * 120_001, "line 120001: .*120000 jobs"),
    ]:
        refused = say(node, words, input=text, code=1)
        assert re.search(expected + ".*; no job was added", refused.stderr), refused.stderr
    assert node.jobs.count() == 0


def test_the_size_of_the_input_is_limited(node, tmp_path):
    (tmp_path / "load").write_bytes(bytes(9 << 20))
    words = f"job add a --lines - --then b --payload {tmp_path / 'load'}"
    assert re.search("line 4: .*32 MiB", say(node, words, input=frames(9), code=1).stderr)


def test_options_that_do_not_fit_a_workflow_are_refused(node):
    for words, named in [
        ("a --lines - --workflow -", "not both"),
        ("a --lines - --then b --skip 1", "whole or not at all"),
        ("a --on-failure run", "needs --then"),
        ("a --then b --on-failure go", "fail, run or stop"),
        ("a --lines - --on-error b", "needs --then"),
        ("a --then b.*", "option --then"),
        ('a --then {"params":{}}', 'no "topic"'),
        ("a --then b --level memory", "memory"),
        ("--then b", "TOPIC is missing"),
    ]:
        assert named in say(node, f"job add {words}", code=2).stderr


def test_show_and_list_say_what_a_workflow_waits_for(node):
    root = add(node, "render --lines - --then encode", frames(3))
    first, second, _ = (job["id"] for job in ask(node, "job list --topic render"))
    node.jobs.add("unrelated", tags=[f"workflow:{root}"])
    say(node, "job stop", first)
    text = say(node, "job show", root).stdout
    for expected in [
        f"workflow +{root}",
        "parts +3: 0 succeeded, 1 did not succeed, 2 unfinished",
        "TOPIC +QUEUED +DELAYED +STOPPED",
        "render +2 +0 +1",
        "encode +0 +1 +0",
        f"oldest part +{second} render QUEUED\nwhy +no node consumes render.*",
    ]:
        assert re.search(f"^{expected}$", text, re.MULTILINE), text
    assert "not before" not in text and "unrelated" not in text
    summary = ask(node, "job show", root)["workflow_summary"]
    assert {"topic": "render", "states": {"QUEUED": 2, "STOPPED": 1}} in summary["topics"]
    assert summary["oldest"]["id"] == second
    assert re.search(f"^parent +{root}$", say(node, "job show", first).stdout, re.MULTILINE)

    listed = say(node, "job list").stdout
    assert re.search("PARTS +WORKFLOW +PARENT", listed)
    assert re.search(f"encode .* 1/3 +{root} +- ", listed)
    assert re.search(f"render .* - +{root} +{root} ", listed)
    assert max(map(len, in_terminal("job", "list", *at(node), columns=80))) <= 80
    assert "PARTS" not in say(node, "job list --topic unrelated").stdout


@pytest.mark.parametrize(("topics", "others"), [(50, []), (51, [1]), (53, [3])])
def test_the_table_has_a_limited_number_of_topics(node, topics, others):
    lines = jsonl(*({"topic": f"t{n}"} for n in range(topics - 1)))
    summary = ask(node, "job show", add(node, "--lines - --then end", lines))["workflow_summary"]
    assert [sum(row["states"].values()) for row in summary["topics"]] == [1] * 50 + others
    assert [row["topic"] for row in summary["topics"]].count(None) == len(others)


def test_the_table_counts_more_jobs_than_one_search_returns(node):
    root = add(node, "render --lines - --then encode", frames(10_001))
    topics = ask(node, "job show", root)["workflow_summary"]["topics"]
    assert {"topic": "render", "states": {"QUEUED": 10_001}} in topics


def test_show_names_the_offline_owner_that_has_the_parts(node, tmp_path):
    joined = ("--name", "birch", "--data", str(tmp_path / "birch"), "--join", node.endpoint)
    with Daemon(*joined) as birch:
        wait_for(lambda: len(node.members()) == 2)
        say(birch, "queue set render topics=render scope=cluster")
        say(birch, "queue move render birch")
        root = add(node, "render --lines - --then encode", frames(2))
        wait_for(lambda: ask(birch, "job count --tag", f"workflow:{root}")["count"] == 2)
        wait_for(lambda: node.jobs.count(topic="render", cluster_queues=False) == 0)
    wait_for(lambda: "at birch, which is offline" in say(node, "job show", root).stdout)


def test_a_stop_and_a_retry_of_the_root_cover_the_workflow(node):
    root = add(node, "render --lines - --then encode", frames(3))
    say(node, "job stop", root)
    assert node.jobs.count(state="STOPPED") == 4
    assert "3 unfinished when this job ended" in say(node, "job show", root).stdout
    copy = say(node, "job retry", root).stdout.strip()
    assert f"pass the ID {copy}" in say(node, "job wait", root, code=1).stderr
    assert f"its copy {copy}" in say(node, "job parts", root, code=1).stderr
    say(node, "job stop", root)
    assert node.jobs.count(state="STOPPED") == 8
    copy = say(node, "job retry", root).stdout.strip()

    broken = {1}
    tried = render_all_but(node, broken)
    node.consume("encode", lambda job: "movie")
    failed = say(node, "job wait", copy, code=1)
    assert "1 of its 3 parts" in failed.stdout and f"job retry {copy}" in failed.stderr
    broken.clear()
    (part,) = ask(node, "job list --state given_up")
    assert f"`headrace job retry {copy}` continues" in say(node, "job retry", part["id"]).stderr
    assert ask(node, "job wait", say(node, "job retry", copy).stdout.strip())["result"] == "movie"
    assert sorted(tried) == [0, 1, 1, 2]


def test_the_parts_of_an_expired_root_can_be_stopped(node):
    root = add(node, "render --then encode --expires 200ms")
    assert " EXPIRED " in say(node, "job wait", root, code=1).stdout
    say(node, "job stop", root)
    assert jobs_by_topic(node)["render"]["state"] == "STOPPED"


@pytest.mark.slow
def test_a_terminal_shows_the_progress_and_the_reason_for_the_wait(node, tmp_path):
    (tmp_path / "frames").write_text(frames(3))
    say(node, "queue set default keep_count=1")  # The bar also counts jobs that have left.
    words = f"job add render --lines {tmp_path / 'frames'} --then encode --wait"
    with watch_terminal(node, words) as read_until:
        read_until("workflow [----------------] 0 of 4")
        render_all_but(node, set())
        read_until("workflow [############----] 3 of 4")
        read_until("headrace: waiting: no node consumes encode")
        node.consume("encode", lambda job: "movie")
        read_until('SUCCEEDED "movie"')


@pytest.mark.long
@pytest.mark.timeout(600)
def test_a_shell_worker_reads_100000_parts(node):
    node.consume("render", lambda job: job.params["n"])
    script = f"'{PROGRAM}' job parts $HEADRACE_ID --results | cksum"
    words = ["job", "add", "render", "--lines", "-", "--then", "work.sum", "--wait", "--json"]
    with worker(node, script):
        done = run(*words, *at(node), input=frames(100_000), timeout=500)
    expected = run("-c", "seq 0 99999 | cksum", program="sh").stdout
    assert json.loads(done.stdout)["result"] == expected
