"""Many jobs from a shell: `headrace job add --lines` and `headrace job wait --tag`."""

from __future__ import annotations

import json
import signal

import headrace
import pytest
from commands import ask, at, say, watch_terminal
from processes import Program
from waiting import wait_for

FRAMES = [
    {"frame": 1, "scene": 'caf\u00e9 "}{" \u20ac\U0001f3ac'},
    {"frame": 2, "size": {"x": [1]}},
]
LINES = "".join(json.dumps(frame, ensure_ascii=False) + "\n" for frame in FRAMES)


def numbered(numbers):
    return "".join(f'{{"n": {n}}}\n' for n in numbers)


def stored_params(node):
    return [job.params for job in node.jobs.find(limit=10_000)]


def test_files_are_read_as_people_save_them(node, tmp_path):
    forms = {
        "plain": LINES.encode(),
        "no last newline": LINES.strip().encode(),
        "Notepad": LINES.replace("\n", "\r\n").encode("utf-8-sig"),
        "PowerShell": LINES.replace("\n", "\r\n").encode("utf-16"),
        "big-endian": LINES.encode("utf-16-be"),
        "empty lines": LINES.replace("\n", " \r\r\t").encode(),
        "jq": "\n".join(json.dumps(frame, indent=2) for frame in FRAMES).encode(),
        "array": json.dumps(FRAMES, indent=2).encode(),
    }
    for name, data in forms.items():
        (tmp_path / "jobs").write_bytes(data)
        added = say(node, "job add render --lines", str(tmp_path / "jobs"), "--tag", name)
        jobs = node.jobs.find(tag=name)
        assert [job.params for job in jobs] == FRAMES, name
        assert added.stdout.split() == [job.id for job in jobs]
        assert "added 2 jobs" in added.stderr


def test_a_line_may_describe_a_whole_job_and_overrides_the_command(node):
    whole = {"topic": "b", "params": {"n": 2}, "priority": 9, "tags": ["y"], "payload": "load"}
    lines = [{"topic": "a", "unique": "u"}, whole | {"title": None}, {"topic": "a", "unique": "u"}]
    words = "job add --lines - -p n:=1 --priority 2 --tag x --json"
    added = say(node, words, input="\n".join(map(json.dumps, lines)))
    rows = [json.loads(line) for line in added.stdout.splitlines()]
    assert [(row["line"], row["existed"]) for row in rows] == [(1, False), (2, False), (3, True)]
    assert [(job.topic, job.params, job.priority, job.tags) for job in node.jobs.find()] == [
        ("a", {"n": 1}, 2, ["x"]),
        ("b", {"n": 2}, 9, ["x", "y"]),
    ]
    assert node.jobs.payload(rows[1]["id"]) == b"load"


@pytest.mark.parametrize(
    ("bad", "cause"),
    [
        (b'{"n": 1', "invalid JSON"),
        (b'{"n": "one}', "invalid JSON"),
        (b"n,scene", "expected a JSON object"),
        (b'{"n": "caf\xe9"}', "save the file as UTF-8"),
        (b'{"params": {}, "priorty": 1}', "did you mean 'priority'"),
        (b'{"topic": "b"}', "could be a parameter"),
        (b'{"params": {}, "queue": "typo"}', "no queue 'typo'"),
    ],
)
def test_a_bad_line_is_named_and_the_rest_can_be_added_afterwards(node, tmp_path, bad, cause):
    file = tmp_path / "jobs"
    file.write_bytes(b'{"n": 0}\r\n\r\n{"n": 1}\r\n' + bad + b'\r\n{"n": 3}\r\n')
    stopped = say(node, "job add a --lines", str(file), code=1)
    for part in ("line 4: ", cause, "added 2 jobs, up to line 3", "--skip 2"):
        assert part in stopped.stderr
    assert stopped.stdout.split() == [job.id for job in node.jobs.find()]
    file.write_text(numbered(range(4)))
    say(node, "job add a --skip 2 --lines", str(file))
    assert stored_params(node) == [{"n": n} for n in range(4)]


def test_a_full_queue_stops_the_input_at_the_exact_line_of_a_later_batch(node):
    say(node, "queue set default max_length=1203")
    stopped = say(node, "job add a --lines -", input=numbered(range(2500)), code=1)
    assert "line 1204: " in stopped.stderr and "--skip 1203" in stopped.stderr
    assert stored_params(node) == [{"n": n} for n in range(1203)]


def test_an_array_that_is_cut_off_and_an_object_beyond_the_limit_are_reported(node):
    assert "incomplete" in say(node, "job add a --lines -", input='[{"n": 0},', code=1).stderr
    huge = '{"n": "' + "x" * (32 << 20)
    assert "larger than" in say(node, "job add a --lines -", input=huge, code=1).stderr


def test_jobs_are_added_while_the_pipe_is_open_and_a_signal_reports_them(node):
    with Program("job", "add", "a", "--lines", "-", *at(node)) as adding:
        adding.tell(numbered([0]).rstrip())
        wait_for(node.jobs.count)
        assert adding.stop() == -signal.SIGTERM
    assert adding.stdout.lines() == [job.id for job in node.jobs.find()]
    assert "added 1 job, up to line 1" in adding.log()


def test_options_that_cannot_apply_to_many_jobs_are_refused(node):
    for words, named in [
        ("job add a --lines - --unique u", "--unique"),
        ("job add a --lines - --wait", "--tag"),
        ("job add a --skip 1", "--lines"),
        ("job wait abcd --tag x", "one ID"),
    ]:
        assert named in say(node, words, code=2).stderr


def test_the_wait_for_a_tag_reports_each_outcome_and_follows_retries(node):
    assert "no job has the tag" in say(node, "job wait --tag intro", code=1).stderr
    node.jobs.add("other")
    words = "job add a --lines - --tag intro --wait 10ms"
    late = say(node, words, input=numbered(range(3)), code=3)
    assert "3 unfinished" in late.stdout and "no node consumes a" in late.stderr
    broken = {1}

    def render(job):
        if job.params["n"] in broken:
            raise headrace.GiveUp("no texture")

    node.consume("a", render)
    counts = {"tag": "intro", "succeeded": 2, "failed": 1, "stopped": 0, "unfinished": 0}
    assert ask(node, "job wait --tag intro", code=1) == counts
    broken.clear()
    node.jobs.retry(failed=True)
    assert ask(node, "job wait --tag intro") == counts | {"succeeded": 3, "failed": 0}


def test_a_terminal_shows_a_progress_bar(node):
    done, _ = (node.jobs.add("a", tags=["intro"]) for _ in range(2))
    node.jobs.stop(done.id)
    with watch_terminal(node, "job wait --tag intro") as read_until:
        read_until("intro [########--------] 1 of 2")
        node.consume("a", lambda job: None)
        read_until("intro: 1 succeeded, 0 failed, 1 stopped")
