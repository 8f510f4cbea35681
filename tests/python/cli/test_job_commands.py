"""Jobs and queues from a shell: `headrace job`, `headrace queue`, and a daemon's file."""

from __future__ import annotations

import json
import subprocess

import pytest
from commands import ask, at, complaint, consume, say, with_file, worker
from job_support import add, ending, ids, joined, queue_of, results, states
from processes import ANY_PORT, DEADLINE, Daemon, Program, is_running
from receiving_servers import Hook, MailServer, server
from registrations import publish
from waiting import wait_for


def logged(job):
    """The first line of its log."""
    wait_for(lambda: job.info().log)
    return job.info().log[0]


QUICK = '[queue.work]\ntopics = ["work.>"]\nbackoff = "5ms"\n'


def test_a_job_is_shown_with_the_options_of_its_add(node):
    queue_of(node, priority=7)
    words = "job add a -p n:=1 --queue work --key k --unique u --title Emma --tag x --tag y"
    words += " --delay 1h --expires 2h --max-attempts unlimited --payload -"
    added = ask(node, words, input="load")
    assert ask(node, words, input="load") == {**added, "existed": True} != added
    shown = ask(node, "job show", added["id"])
    expected = dict(params={"n": 1}, queue="work", key="k", unique="u", title="Emma", priority=7)
    expected |= dict(tags=["x", "y"], state="DELAYED")
    assert {name: shown[name] for name in expected} == expected
    info = node.jobs.get(added["id"])
    assert (info.expires - info.not_before).total_seconds() == pytest.approx(3600, abs=5)
    assert info.by_client
    assert "unlimited" in say(node, "job show", info.id).stdout
    assert say(node, "job show --payload", info.id).stdout == "load"


@pytest.mark.slow
def test_wrong_words_are_named_in_one_line_and_change_nothing(node):
    job = node.jobs.add("a")
    for words, named, code in [
        ("job add a --delay soon", "--delay", 2),
        ("job add a --not-before noon", "--not-before", 2),
        ("job add a --time-limit 0", "--time-limit", 2),
        ("job list --state QUEUED,LOST", "LOST", 2),
        ("job count --where n>", "column", 2),
        ("job stop --yes", "either", 2),
        (f"job stop {job.id} --topic a", "either", 2),
        ("job remove --topic a", "--yes", 2),
        ("job run a", "COMMAND", 2),
        ("job run a no-such-program", "no-such-program", 2),
        ("queue purge default", "--yes", 2),
        ("queue set q colour=red", "colour", 2),
        ("queue set q scope=world", "cluster", 2),
        ("queue show typo", "typo", 1),
        ("queue suspend typo", "typo", 1),
    ]:
        assert named in complaint(*words.split(), *at(node), code=code, stdin=subprocess.DEVNULL)
    assert ids(node.jobs.find("QUEUED")) == [job.id]
    assert list(node.queues) == ["default"]


def test_a_beginning_or_an_end_of_an_id_will_do_if_no_other_has_it(node):
    one, two = (node.jobs.add("a", id="abcd" + digit * 28).id for digit in "12")
    assert ask(node, "job show abcd1")["id"] == one
    assert "several" in say(node, "job stop abcd", code=2).stderr
    assert "no job" in say(node, "job show 3333", code=1).stderr
    assert ask(node, "job stop 2222") == {"id": two}
    assert ids(node.jobs.find("STOPPED")) == [two]


@pytest.mark.slow
def test_whoever_waits_for_a_job_is_told_that_nobody_consumes_it(node):
    with Program("job", "add", "report.v2", "--wait", *at(node)) as waiting:
        wait_for(node.jobs.count)
        (job,) = ids(node.jobs.find())
        why = "no node consumes report.v2"
        assert why in say(node, "job show", job).stdout
        assert why in say(node, "queue show default").stdout
        assert why in say(node, "job wait --timeout 0.1", job, code=3).stderr
        assert why in waiting.stderr.line()
        node.consume("report.v2", lambda job: 7)
        assert waiting.line() == f"{job} SUCCEEDED 7"
    assert ask(node, "job wait", job)["result"] == 7


def test_jobs_are_listed_by_pages_and_changed_by_id_or_filter(node):
    jobs = ids(add(node, 6, tags=["t"]))
    first = say(node, "job list --json --limit 4")
    rest = ask(node, "job list --after", first.stderr.split()[-1])
    assert [row["id"] for row in json.loads(first.stdout) + rest] == jobs
    assert ask(node, "job stop --yes --where n>=4")["count"] == 2
    assert say(node, "job remove", *jobs[:2]).stdout.split() == jobs[:2]
    assert say(node, "job count --state STOPPED,DROPPED --since 1h").stdout == "4\n"
    assert ask(node, "job wait", jobs[0], code=1)["state"] == "DROPPED"
    assert "finished" in say(node, "job stop", jobs[0], code=1).stderr
    assert node.jobs.get(ask(node, "job retry", jobs[0])["id"]).retry_of == jobs[0]
    assert ask(node, "job retry --yes --tag t")["count"] == 0
    assert ask(node, "job retry --yes --state STOPPED")["count"] == 2
    assert ask(node, "job count --state QUEUED")["count"] == 5


def test_a_count_without_an_owner_that_is_away_names_it_and_is_no_success(node, tmp_path):
    with joined(node, name="second", data=tmp_path / "second") as second:
        add(second, 2)
        wait_for(lambda: ask(node, "job count --everywhere")["count"] == 2)
    wait_for(lambda: "left" in [member.state for member in node.members()])
    assert ask(node, "job count --everywhere", code=1)["away"][0]["name"] == "second"
    for words in ("job list --everywhere", "queue list"):
        assert "second" in say(node, words).stderr


def test_a_queue_is_made_suspended_drained_purged_and_removed(pair):
    _, node = pair
    say(node, "queue set work topics=work.> type=keyed parallel=50% rate=100/m")
    assert set(ask(node, "queue set work rate=")["options"]) == {"topics", "type", "parallel"}
    jobs = add(node, 3)
    ask(node, "queue suspend work")
    shown = ask(node, "queue show work")
    assert (shown["type"], shown["queued"], shown["why"]) == ("keyed", 3, "queue work is suspended")
    assert "suspended" in say(node, "queue list").stdout
    say(node, "queue drain work --timeout 0.1", code=3)
    assert ask(node, "queue purge work --yes")["count"] == 3
    assert states(jobs) == ["DROPPED"] * 3
    ask(node, "queue drain work")
    assert "drain" in say(node, "job add work.a", code=1).stderr
    ask(node, "queue resume work")
    assert ask(node, "job retry --yes --state DROPPED")["count"] == 3
    ask(node, "queue remove work --yes")
    assert [(q["name"], q["queued"]) for q in ask(node, "queue list")["queues"]] == [("default", 3)]


def test_a_worker_is_chosen_by_its_tags_and_suspended_by_its_name(node):
    queue_of(node, nodes="gpu = 'a100'")
    with worker(node, "true", "--name", "render", "--tag", "gpu=a100"):
        results(add(node, 1))
        assert "render" in say(node, "queue show work").stdout
        ask(node, "queue suspend --at render")
        job = node.jobs.add("work.a")
        assert "suspended" in job.info().why
        ask(node, "queue resume --at render")
        results([job])


def test_a_command_gets_its_job_and_gives_result_and_log(node):
    names = ["ID", "TOPIC", "ATTEMPT", "KEY", "PARAM_text", "PARAM_n", "PARAMS"]
    values = " ".join(f'"$HEADRACE_{name}"' for name in names)
    script = f'printf "%s\\n" {values} >&2; cat "$HEADRACE_PARAMS_FILE" >&2; cat'
    params, payload = {"text": "it's $HOME", "n": 640}, bytes(range(256)) * 4000
    with worker(node, script, "--json") as program:
        job = node.jobs.add("work.a", params, payload, key="k")
        assert job.result(DEADLINE) == payload
        assert json.loads(program.line())["id"] == job.id
    *plain, variable, file = job.info().log
    assert plain == [job.id, "work.a", "1", "k", "it's $HOME", "640"]
    assert json.loads(variable) == json.loads(file) == params


def test_the_exit_code_decides_though_the_payload_is_not_read(node):
    queue_of(node, backoff="1ms", max_attempts=3)
    with worker(node, 'eval "$HEADRACE_PARAM_line"'):
        for line, state, deliveries, error in [
            ("exit 0", "SUCCEEDED", 1, ""),
            ("[ $HEADRACE_ATTEMPT = 2 ] || exit 75", "SUCCEEDED", 2, ""),
            ("exit 75", "GIVEN_UP", 3, "75"),
            ("kill -9 $$", "GIVEN_UP", 3, "signal 9"),
            ("echo no paper >&2; exit 1", "GIVEN_UP", 1, "no paper"),
            ("exit 255", "GIVEN_UP", 1, "255"),
        ]:
            job = node.jobs.add("work.a", {"line": line}, bytes(200_000))
            assert (ending(job), job.info().deliveries) == (state, deliveries), line
            assert error in job.info().error


@pytest.mark.slow
@pytest.mark.parametrize("trap", ["", "trap '' TERM;"])
def test_a_stop_ends_a_command_and_what_it_started(node, trap):
    with worker(node, f"{trap} sleep 100 & echo $$ $! >&2; wait"):
        job = node.jobs.add("work.a")
        pids = logged(job).split()
        node.jobs.stop(job.id)
        assert ending(job) == "STOPPED"
        wait_for(lambda: not any(is_running(int(pid)) for pid in pids))


def test_what_a_command_started_has_time_to_clean_up(node, tmp_path):
    script = "(trap 'sleep 0.3; touch clean; exit' TERM; echo began >&2; sleep 100 & wait); true"
    with worker(node, script, cwd=tmp_path):
        job = node.jobs.add("work.a")
        logged(job)
        node.jobs.stop(job.id)
        assert ending(job) == "STOPPED" and (tmp_path / "clean").exists()


def test_a_command_dies_with_its_worker(node):
    with worker(node, "echo $$ >&2; exec sleep 100") as program:
        pid = int(logged(node.jobs.add("work.a")))
        program.kill()
        wait_for(lambda: not is_running(pid))


def test_after_sigterm_commands_go_on_past_their_lease_and_no_more_begin(node, tmp_path):
    queue_of(node, lease="1s")
    script = "echo began >&2; until [ -e go ]; do sleep 0.01; done; sleep 1.3"
    jobs = add(node, 5)
    with worker(node, script, "--parallel", "2", "--drain", "20", cwd=tmp_path) as program:
        assert [logged(job) for job in jobs[:2]] == ["began"] * 2
        program.terminate()
        wait_for(lambda: "no node" in (jobs[2].info().why or ""))
        (tmp_path / "go").touch()
        assert program.wait() == 0
    assert states(jobs) == ["SUCCEEDED"] * 2 + ["QUEUED"] * 3


@pytest.mark.parametrize("kind", ["job run", "node"])
def test_what_is_not_done_in_time_after_sigterm_is_handed_back_uncharged(node, tmp_path, kind):
    script, drain = "echo $$ >&2; exec sleep 100", ("--drain", "0.1")
    job = node.jobs.add("work.a", max_attempts=1, key="k")
    options = (*with_file(tmp_path, consume("exec", command=script)), "--join", node.endpoint)
    with Daemon(*options, *drain) if kind == "node" else worker(node, script, *drain) as program:
        pid = int(logged(job))
        assert program.stop() == 0
    assert not is_running(pid)
    node.consume("work.a", lambda job: job.attempt)
    assert job.result(20) == 1  # the lease is longer


def test_a_file_makes_a_queue_and_overrules_the_cluster_only_with_set(tmp_path):
    options = with_file(tmp_path, QUICK + 'type = "keyed"\n')
    with Daemon(*options) as node:
        assert ask(node, "queue show work")["type"] == "keyed"
        say(node, "queue set work type=ordered")
    with Daemon(*options) as node:
        assert "--set" in node.stderr.line_with("queue work")
        assert ask(node, "queue show work")["type"] == "ordered"
    with Daemon(*options, "--set") as node:
        assert ask(node, "queue show work")["type"] == "keyed"


def test_a_wrong_queue_or_consumer_in_a_file_is_named_with_its_place(tmp_path):
    for text, named in [
        (QUICK + 'type = "fifo"', "fifo"),
        (QUICK + "colour = 1", "colour"),
        (consume("fly"), "fly"),
        (consume("exec"), "command"),
        (consume("exec", command="true", parallel=0), "parallel"),
        (consume("exec", command="true", attempts=3), "max_attempts"),
    ]:
        line = complaint("node", "--listen", ANY_PORT, *with_file(tmp_path, text), code=2)
        assert named in line and "node.toml:" in line


def test_a_daemon_runs_the_command_of_its_file(tmp_path):
    with Daemon(*with_file(tmp_path, consume("exec", command="tr a-z A-Z"))) as node:
        assert ask(node, "job add work.a --payload - --wait", input="emma")["result"] == "EMMA"


def test_an_alarm_reaches_its_webhook_through_an_outage_and_a_kill(tmp_path):
    with Hook(503) as hook:
        text = QUICK + 'max_attempts = "unlimited"\nmax_backoff = "50ms"\n'
        text += '[[register]]\ntopic = "alarm"\naction = "job"\nto = "work.a"\n'
        text += consume("webhook", url=f"http://127.0.0.1:{hook.server_port}/")
        with Daemon(*with_file(tmp_path, text)) as node:
            publish(node, "alarm", "-p", "room=attic")
            wait_for(lambda: ask(node, "job list --min-attempts 12"))
            node.kill()
        hook.statuses = [200]
        with Daemon(*with_file(tmp_path, text)) as node:
            (job,) = ask(node, "job list")
            assert "503" in ask(node, "job wait", job["id"])["errors"][0]
            posted = json.loads(hook.posts[-1][1])
            assert (posted["id"], posted["params"]["room"]) == (job["id"], "attic")
            hook.statuses = [404]
            refused = ask(node, "job add work.a --wait", code=1)
            assert (refused["attempt"], "404" in refused["error"]) == (1, True)


def test_a_mail_that_is_put_off_is_tried_again_by_its_queue(tmp_path):
    mail = MailServer({"MAIL": ["451 later"]})
    with server(mail) as (address, _):
        text = QUICK + consume("email", to="you@example.org", smtp=address)
        with Daemon(*with_file(tmp_path, text)) as node:
            assert len(ask(node, "job add work.a --wait")["errors"]) == 1
    assert mail.mails == [(["you@example.org"], False)]


def test_retire_says_that_an_empty_directory_has_no_node(tmp_path):
    assert "no node to retire" in complaint("node", "--retire", "--data", str(tmp_path), code=1)
