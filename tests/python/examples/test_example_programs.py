"""The applications in examples/ lose no job when their workers are killed."""

import json
import os
import re
import signal
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import ProxyHandler, build_opener

import pytest
from example_site import DEADLINE, example  # noqa: F401 - a fixture
from waiting import wait_for

# ruff: noqa: F811

WORKER = ("-m", "headrace", "worker")
ADDRESS = r"http://127\.0\.0\.1:\d+(?=\s)"


def fetch(url, form=None):
    """Sends a POST request if there is a form, and otherwise a GET request."""
    with build_opener(ProxyHandler({})).open(url, form, DEADLINE) as response:
        return json.load(response)


def post_through_kills(example, worker_command, post):
    """Posts 30 requests: while a worker's process dies, while the worker dies, and without one.

    `post(number)` returns a job's ID. Returns the IDs, and leaves no worker running.
    """
    with ThreadPoolExecutor(4) as pool:
        worker = example.start_worker(*worker_command)
        with example.killing_a_process_of(worker):
            ids = list(pool.map(post, range(10)))
        worker.stdout.wait_for_match(f"job {ids[0]} at .* returned")

        posting = pool.map(post, range(10, 20))
        ids.append(next(posting))
        worker.close()
        ids += [*posting, *pool.map(post, range(20, 30))]
    return ids


@pytest.mark.slow
def test_fastapi_under_uvicorn_makes_an_invoice_for_each_order(example):
    example.copy("fastapi-orders")
    server = example.start("-m", "uvicorn", "orders:api", "--workers=2", "--port=0")
    url = server.stdout.wait_for_match(ADDRESS)[0]
    server.stdout.wait_for_match("(?s)(startup complete.*){2}")
    command = (*WORKER, "orders:app", "--database=sqlite:orders.db", "--processes=1")
    ids = post_through_kills(
        example, command, lambda cents: fetch(f"{url}/orders?cents={cents}", b"")["job"]
    )
    assert fetch(f"{url}/jobs/{ids[-1]}")["state"] == "PENDING"
    example.start_worker(*command)

    with closing(sqlite3.connect(example.folder / "orders.db", timeout=DEADLINE)) as db:
        orders = dict(db.execute("SELECT cents, id FROM orders"))
    for cents, id in enumerate(ids):
        status = f"{url}/jobs/{id}"
        wait_for(lambda status=status: fetch(status)["finished"], DEADLINE)
        assert fetch(status)["result"] == f"invoice for order {orders[cents]}: {cents} cents"
    with pytest.raises(HTTPError, match="404") as refused:
        fetch(f"{url}/jobs/{'1' * 32}")
    refused.value.close()
    assert "Traceback" not in server.stdout.text()


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--preload",)], ids=["plain", "preload"])
def test_django_under_gunicorn_welcomes_each_user(example, options):
    example.copy("django-signups")
    example.environment["DJANGO_SETTINGS_MODULE"] = "settings"
    assert example.run("-m", "django", "migrate", "--verbosity=0") == (0, "")
    application = "django.core.wsgi:get_wsgi_application()"
    server = example.start(
        "-m", "gunicorn", application, "--workers=2", "--bind=127.0.0.1:0", *options
    )
    url = server.stdout.wait_for_match(ADDRESS)[0]

    def sign_up(number):
        return fetch(f"{url}/users", f"name=user{number}".encode())["job"]

    command = ("-m", "django", "headrace_worker", "--processes=1")
    ids = post_through_kills(example, command, sign_up)
    example.start_worker(*command)
    with pytest.raises(HTTPError, match="500") as refused:
        sign_up(0)  # The name is taken.
    refused.value.close()

    results = [example.client.jobs.handle(id, timeout=DEADLINE).result(DEADLINE) for id in ids]
    assert results == [f"Welcome, user{number}!" for number in range(30)]
    assert len(example.client.jobs.find(topic="django.signups.welcome")) == 30
    assert list(example.client.schedules) == ["django.signups.delete_inactive_users"]


def test_the_batch_counts_each_job_once(example):
    example.copy("numpy-batch")
    worker = example.start_worker(*WORKER, "dice:app", "--processes=2")
    with example.killing_a_process_of(worker):
        batch = example.start("dice.py")
        worker.stdout.wait_for_match("returned")
    worker.stdout.wait_for_match("its running jobs are requeued")
    assert batch.wait() == 0
    assert batch.stdout.text().endswith("#] 2000 jobs\n40000000 rolls, of which 16.7% are sevens\n")


@pytest.mark.slow
def test_the_script_enqueues_its_job_or_fails_with_the_endpoint(example):
    example.copy("cron-script")
    code, output = example.run("enqueue_usage.py")
    assert code == 1
    assert re.search(f"Unreachable: .*{example.environment['HEADRACE_NODE']}", output)

    worker = example.start_worker(*WORKER, "disk_usage:app", "--processes=1")
    with example.killing_a_process_of(worker):
        assert example.run("enqueue_usage.py") == (0, "")
    [job] = example.client.jobs.find(topic="usage.measure")
    size = sum(len(file.read_bytes()) for file in Path(job.params["folder"]).glob("*"))
    assert example.client.jobs.handle(job.id).result(DEADLINE) == size


@pytest.mark.slow
def test_the_sweep_resumes_after_a_kill_of_the_script_and_the_store(example):
    example.copy("resumable-sweep")
    first = example.start_worker(*WORKER, "sweep:app", "--processes=2")
    assert sorted(re.findall(r"on GPU (\d)", first.stdout.text())) == ["0", "1"]
    script = example.start("sweep.py")
    wait_for(lambda: example.client.jobs.count(state="SUCCEEDED") >= 50, DEADLINE)
    for process in script, first:
        os.kill(process.pid, signal.SIGKILL)
        process.wait()
    second = example.start_worker(*WORKER, "sweep:app", "--processes=2")
    assert example.run("sweep.py") == (0, "the best of 200 is rate 0.07 with depth 4\n")
    assert example.client.jobs.count(topic="sweep.evaluate", state="SUCCEEDED") == 200
    assert second.stdout.text().count("started, attempt") < 175
