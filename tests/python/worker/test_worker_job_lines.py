"""The two lines that a worker logs for each job: their text, their order and who receives them."""

import re
import textwrap
from datetime import datetime, timedelta, timezone

import headrace
import pytest
from waiting import wait_for
from worker_site import DEADLINE, site  # noqa: F401 - fixture

pytestmark = pytest.mark.ci

# ruff: noqa: F811 - the fixture `site` is an argument

PREFIX = r"(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}) INFO \[(\d+)\] "
APP = """
import headrace, logging, os, sys, time
app = headrace.App("shop")

@app.task
def nothing(): pass

@app.task
def speak(text):
    sys.stderr.write(text)

@app.task
def sleep(seconds):
    time.sleep(seconds)
    return os.getpid()
"""
BUFFERED = {"PYTHONUNBUFFERED": ""}


def start(site, *arguments, code="", env=BUFFERED):
    (site.folder / "shop.py").write_text(APP + textwrap.dedent(code))
    return site.back_end(*arguments, app="shop:app", env=env)


def log_with(worker, text):
    worker.wait_for_log(text)
    return worker.log()


def test_the_lines_have_the_local_time_the_process_and_the_duration(site):
    worker, client = start(site, env={"TZ": "XYZ-05:30"})
    before = datetime.now(timezone.utc) - timedelta(milliseconds=1)
    job = client.jobs.add("shop.sleep", {"seconds": 0.05})
    pid = job.result(DEADLINE)
    after = datetime.now(timezone.utc)
    log = log_with(worker, "returned after")
    name = f"{PREFIX}job {job.id} at shop.sleep"
    started = re.search(f"^{name} started, attempt 1$", log, re.MULTILINE)
    ended = re.search(rf"^{name} returned after (\d+\.\d{{3}})s$", log, re.MULTILINE)
    for line in started, ended:
        assert before <= datetime.strptime(line[1] + "+0530", "%Y-%m-%d %H:%M:%S,%f%z") <= after
        assert int(line[2]) == pid
    assert 0.05 <= float(ended[3]) <= (after - before).total_seconds()


def test_short_jobs_keep_their_lines_in_order_with_their_own_output(site):
    worker, client = start(site)
    texts = [f"<{number}>" for number in range(200)]
    jobs = client.jobs.add_many([{"topic": "shop.speak", "params": {"text": t}} for t in texts])
    wait_for(lambda: worker.log().count("returned after") >= len(jobs), DEADLINE)
    # A task's unfinished line comes out before the line of the job's end.
    lines = re.findall(r"<\d+>|\w+ at shop.speak \w+", worker.log())
    found = set(zip(lines[::3], lines[1::3], lines[2::3], strict=True))
    assert found == {
        (f"{job.id} at shop.speak started", text, f"{job.id} at shop.speak returned")
        for job, text in zip(jobs, texts, strict=True)
    }


@pytest.mark.parametrize("threads", [1, 3])
def test_the_lines_of_several_processes_stay_whole(site, threads):
    worker, client = start(site, "--processes=2", f"--threads={threads}")
    jobs = client.jobs.add_many([{"topic": "shop.nothing"}] * 500)
    wait_for(lambda: worker.log().count("returned after") == len(jobs), DEADLINE)
    whole = PREFIX + r"job \w{32} at shop.nothing (started, attempt 1|returned after \d+\.\d{3}s)"
    lines = [line for line in worker.log().splitlines() if "shop.nothing " in line]
    assert sum(bool(re.fullmatch(whole, line)) for line in lines) == 2 * len(jobs)


def test_a_process_that_is_killed_has_written_all_its_lines(site):
    code = """
        class Fatal:
            def __del__(self):
                os.kill(os.getpid(), 9)

        @app.task
        def die(when):
            if not os.path.exists(when):  # The job runs again in the next process.
                os.mkdir(when)
                fatal = Fatal()  # It is freed at the end of this function.
                if when == "after":
                    headrace.current_job().params["kept until the job is freed"] = fatal
    """
    worker, client = start(site, code=code)
    for when, expected in {"during": ["started"], "after": ["started", "returned"]}.items():
        job = client.jobs.add("shop.die", {"when": when})
        job.result(DEADLINE)
        lines = re.findall(rf"\[(\d+)\] job {job.id} at shop.die (\w+)", worker.log())
        assert [word for pid, word in lines if pid == lines[0][0]] == expected
        assert lines[-1][0] != lines[0][0]


def test_a_log_that_cannot_be_written_fails_no_job(site):
    code = """
        @app.task
        def fill_disk():
            os.dup2(os.open("/dev/full", os.O_WRONLY), 2)
    """
    _, client = start(site, code=code)
    for topic in "shop.fill_disk", "shop.nothing", "shop.nothing":
        assert client.jobs.add(topic, max_attempts=1).result(DEADLINE) is None


def test_the_name_of_an_exception_is_encoded_and_escaped(site):
    code = """
        @app.task(max_attempts=1)
        def fail(name):
            raise type(name, (Exception,), {})
    """
    worker, client = start(site, code=code, env={"PYTHONIOENCODING": "ascii"})
    for name, shown in {"Größe": r"Gr\xf6\xdfe", "100%s\x1b": r"100%s\u001b"}.items():
        with pytest.raises(headrace.JobFailed):
            client.jobs.add("shop.fail", {"name": name}).result(DEADLINE)
        worker.wait_for_log(f"at shop.fail raised {shown} after ")


WATCHERS = {
    "a filter of the logger": "logging.getLogger('headrace').addFilter(note)",
    "a filter of the handler": "logging.root.handlers[0].addFilter(note)",
    "a formatter": "logging.root.handlers[0].setFormatter(type('F', (), {'format': note}))",
}


@pytest.mark.parametrize("watcher", WATCHERS)
def test_whatever_watches_the_log_gets_the_records(site, watcher):
    code = f"""
        seen = []
        def note(record):
            if getattr(record, "headrace_code", "").startswith("worker.job_"):
                seen.append([record.headrace_code, record.getMessage()])
            return "noted"
        @app.task
        def watch():
            {WATCHERS[watcher]}
        @app.task
        def report():
            return seen
    """
    _, client = start(site, code=code)
    first = client.jobs.add("shop.watch")
    first.result(DEADLINE)
    second = client.jobs.add("shop.report")
    ended, started = second.result(DEADLINE)
    assert ended[0] == "worker.job_ended"
    assert re.fullmatch(rf"job {first.id} at shop.watch returned after \d+\.\d{{3}}s", ended[1])
    assert started == ["worker.job_started", f"job {second.id} at shop.report started, attempt 1"]
