"""Command workers: broken ones, exit codes, progress, `job log`, and the wait for a daemon."""

from __future__ import annotations

import json
import re

import headrace
import pytest
from commands import ask, at, complaint, consume, say, with_file, worker
from job_support import add, ending, queue_of, results
from processes import DEADLINE, Daemon, Program, reserved_endpoint, run
from waiting import wait_for


def until_exists(path):
    """A shell command that waits for a file."""
    return f"until [ -e {path} ]; do sleep 0.02; done"


def wait_for_consumers(queue, count):
    wait_for(lambda: len(queue.info().consumers) == count)


def failing(queue):
    return {one.name: one for one in queue.info().failing}


@pytest.mark.parametrize("pauses", [True, False])
def test_a_broken_worker_ruins_no_job_and_is_named(node, tmp_path, pauses):
    queue = queue_of(node, max_attempts=1)
    flags = [] if pauses else ["--no-pause"]
    with (
        worker(node, until_exists(tmp_path / "go"), "--name", "well"),
        worker(node, "no-such-renderer", "--name", "broken", "--verbose", *flags) as broken,
    ):
        wait_for_consumers(queue, 2)
        jobs = add(node, 20)
        wait_for(lambda: any(one.failures_in_a_row >= 10 for one in queue.info().failing))
        assert failing(queue)["broken"].paused_until is None  # Nobody has succeeded yet.
        assert "started attempt 1" in broken.line()
        assert re.search(r" work\.a cannot_run after \S+: the command returned 127", broken.line())
        (tmp_path / "go").touch()
        results(jobs)

        (row,) = node.queues.info().queues["work"].failing
        assert (row.name, row.succeeded, row.failed) == ("broken", 0, row.failures_in_a_row)
        assert "no-such-renderer: not found" in row.last_error
        assert (row.paused_until is not None) == pauses
        say(node, "host resume alone")
        assert not failing(queue)


@pytest.mark.slow
def test_a_worker_that_fails_at_once_is_slowed_beside_a_long_job(node, tmp_path):
    queue = queue_of(node, max_attempts=1)
    with worker(node, until_exists(tmp_path / "go"), "--name", "well"):
        first = node.jobs.add("work.a")
        wait_for(lambda: first.info().state == "ACTIVE")
        with worker(node, "exit 1", "--name", "broken"):
            wait_for_consumers(queue, 2)
            # With more jobs, the worker would fail prefetched jobs until the recall arrives.
            add(node, 10)
            wait_for(lambda: node.jobs.count(failed=True) == 10)
            add(node, 50)
            # The eleventh failure comes after the first rest.
            wait_for(lambda: any(one.failures_in_a_row > 10 for one in queue.info().failing))
            (tmp_path / "go").touch()
            wait_for(lambda: node.jobs.count(state=["SUCCEEDED", "GIVEN_UP"]) == 61)
            assert 10 < node.jobs.count(failed=True) <= 20


def test_a_pipe_gets_one_line_for_each_run(node):
    with worker(node, '[ "$HEADRACE_TOPIC" = work.good ]') as program:
        good = node.jobs.add("work.good").id
        assert program.line() == f"{good} work.good succeeded"
        bad = node.jobs.add("work.bad").id
        assert program.line() == f"{bad} work.bad gave_up: the command returned 1"


def test_a_job_that_no_worker_can_run_is_given_up_after_each_has_tried(node, tmp_path):
    queue = queue_of(node, type="ordered")
    script = tmp_path / "render"
    script.write_text("#!/bin/sh\n")
    script.chmod(0o755)
    with (
        Program("job", "run", "work.>", *at(node), "--", str(script)),
        worker(node, "exit 126"),
    ):
        wait_for_consumers(queue, 2)
        script.unlink()
        for job in add(node, 12):
            assert ending(job) == "GIVEN_UP"
            errors = " ".join(job.info().errors)
            assert (errors.count("cannot start"), errors.count("returned 126")) == (1, 1)
        assert [one.paused_until for one in queue.info().failing] == [None, None]


def test_retry_on_names_the_exit_codes_of_failed_attempts(node):
    queue_of(node, backoff="1ms", max_attempts=2)
    with worker(node, "exit $HEADRACE_PARAM_exit_code", "--retry-on", "1,3-5,127", "--json") as one:
        for code, attempts in {1: 2, 2: 1, 5: 2, 6: 1, 75: 2, 126: 1, 127: 2}.items():
            job = node.jobs.add("work.a", {"exit-code": code})
            assert (ending(job), job.info().attempt) == ("GIVEN_UP", attempts), code
        row = json.loads(one.line())
    assert (row["outcome"], row["cannot_run"]) == ("failed", False)
    assert row["started"] and row["finished"] and row["seconds"] >= 0


@pytest.mark.parametrize("codes", ["", "0", "256", "5-3", "1,", "1-", "one"])
def test_bad_exit_codes_are_refused(codes):
    assert "1 to 255" in complaint("job", "run", "a", "--retry-on", codes, "--", "true", code=2)


def test_a_parameter_keeps_its_variable_from_one_with_a_similar_name(node):
    with worker(
        node, "echo $HEADRACE_PARAM_a_b $HEADRACE_PARAM_c_d $HEADRACE_OMITTED", "--allow-omitted"
    ):
        job = node.jobs.add("work.a", {"a-b": "dash", "a_b": "exact", "c.d": "dot"})
        assert job.result(DEADLINE) == "exact dot 1\n"


def test_the_file_has_the_same_options_and_a_reload_lets_running_jobs_finish(tmp_path):
    command = f"echo begun >&2; {until_exists(tmp_path / 'go')}; echo old"
    with (
        Daemon(*with_file(tmp_path, consume("exec", command=command))) as daemon,
        headrace.Node(join=[daemon.endpoint]) as node,
    ):
        node.wait_ready(DEADLINE)
        queue_of(node, backoff="1ms", max_attempts=2)
        running = node.jobs.add("work.a")
        wait_for(lambda: running.info().log)
        with_file(tmp_path, consume("exec", command="exit 3", **{"retry-on": "x"}))
        assert "1 to 255" in say(daemon, "reload", code=1).stderr
        with_file(tmp_path, consume("exec", command="exit 3", pause=False, **{"retry-on": 3}))
        say(daemon, "reload")
        job = node.jobs.add("work.a")
        assert (ending(job), job.info().attempt) == ("GIVEN_UP", 2)
        (tmp_path / "go").touch()
        assert running.result(DEADLINE) == "old\n"


def test_a_command_reports_progress_and_job_log_follows_it(node, tmp_path):
    script = (
        "exec >&2; echo one; echo headrace-progress: 40/64; "
        f"{until_exists(tmp_path / 'go')}; "
        r"printf 'headrace-progress: 62.5%%\nheadrace-progress: soon\n\033[31m\n'; exit 1"
    )
    job = node.jobs.add("work.a")
    with Program("job", "log", "-f", job.id, *at(node)) as follower:
        assert "QUEUED: no node consumes work.a" in follower.stderr.line()
        with worker(node, script):
            assert follower.line() == "one"
            follower.stderr.line_with("progress: 40 of 64")
            assert say(node, "job log -f --timeout 10ms", job.id, code=3).stdout == "one\n"
            (tmp_path / "go").touch()
            assert follower.line() == "headrace-progress: soon"
            assert "\x1b" not in follower.line()
            follower.stderr.line_with("the job is GIVEN_UP: the command returned 1")
            assert follower.wait() == 0
    assert ask(node, "job show", job.id)["progress"]["done"] == 62


def test_job_log_says_how_many_lines_are_gone(node):
    with worker(node, "seq 130 >&2"):
        job = node.jobs.add("work.a")
        job.result(DEADLINE)
    done = say(node, "job log", job.id)
    assert done.stdout.split() == [str(number) for number in range(31, 131)]
    assert "skipped 30 lines" in done.stderr
    rows = [json.loads(row) for row in say(node, "job log -f --json", job.id).stdout.splitlines()]
    assert rows[:2] == [{"skipped": 30}, {"line": 31, "text": "31"}]
    assert rows[-1] == {"state": "SUCCEEDED", "why": ""}


def test_a_worker_waits_for_its_daemon(tmp_path):
    endpoint = reserved_endpoint()
    words = "job", "run", "work.a", "--node", endpoint, "--wait"
    assert endpoint in complaint(*words, "0", "--", "true", code=1)
    assert endpoint in run(*words, "300ms", "--", "true", code=1).stderr
    with Program(*words, "unlimited", "--", "true") as stopped:
        stopped.stderr.line_with("does not answer yet")
        assert stopped.stop() == 0
    with Program(*words, "unlimited", "--", "echo", "done") as waiting:
        waiting.stderr.line_with("does not answer yet")
        with Daemon("--data", str(tmp_path / "data"), listen=endpoint) as daemon:
            assert "SUCCEEDED" in say(daemon, "job add work.a --wait 25").stdout


@pytest.mark.parametrize(
    ("command", "is_refused"),
    [
        (["echo", "-n", "$HEADRACE_PARAM_frame"], True),
        (["echo", "frame-${HEADRACE_PARAM_frame}.exr"], True),
        (["env", "sh", "-ec", "$HEADRACE_PARAM_program"], False),
        (["echo", "host", "render $HEADRACE_PARAM_frame"], False),
    ],
)
def test_a_variable_without_a_shell_is_refused(
    node: headrace.Node, command: list[str], is_refused: bool
) -> None:
    with Program("job", "run", "work", *at(node), "--", *command) as program:
        if is_refused:
            assert program.wait() == 2 and "without a shell" in program.log()
        else:
            program.wait_for_log("runs the jobs at")


def test_a_job_is_given_up_if_a_variable_would_lack_its_value(node: headrace.Node) -> None:
    half = "x" * 100_000
    unfit = [{"a": half * 2}, {"a": half, "b": half}, {"a": "a\0b"}]
    with worker(node, 'printf %s "$HEADRACE_PARAM_a" | wc -c'):
        assert node.jobs.add("work.a", {"a": half}).result(DEADLINE) == "100000\n"
        for params in unfit:
            job = node.jobs.add("work.a", params)
            with pytest.raises(headrace.JobFailed, match="HEADRACE_PARAM.*--allow-omitted"):
                job.result(DEADLINE)
            assert job.info().state == "GIVEN_UP"


@pytest.mark.parametrize("allows", [False, True])
def test_a_consumer_of_the_daemon_reads_large_parameters_only_if_allowed(tmp_path, allows):
    entry = consume("exec", command='wc -c <"$HEADRACE_PARAMS_FILE"', **{"allow-omitted": allows})
    with Daemon(*with_file(tmp_path, entry)) as daemon, headrace.connect(daemon.endpoint) as client:
        job = client.jobs.add("work.a", {"a": "x" * 200_000})
        if allows:
            assert int(job.result(DEADLINE)) == 200_000 + len('{"a":""}\n')
        else:
            with pytest.raises(headrace.JobFailed, match="allow-omitted = true"):
                job.result(DEADLINE)
