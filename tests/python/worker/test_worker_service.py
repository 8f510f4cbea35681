"""`headrace worker` as a service: --http, and the notifications for systemd."""

# ruff: noqa: F811 - the fixture `site` is an argument

import contextlib
import os
import signal
import urllib.error
import urllib.request

import pytest
from processes import reserved_port
from service_manager import Manager
from waiting import wait_for
from worker_site import DEADLINE, LOOPBACK, site  # noqa: F401 - fixture

APP = """
import os, pathlib, time, headrace
app = headrace.App("shop")

@app.task(name="hold")
def hold() -> None:
    pathlib.Path("environment").write_text(" ".join(os.environ))
    while not os.path.exists("go"):
        time.sleep(0.02)
"""
ANY_HTTP_PORT = "--http=127.0.0.1:0"


def get(worker, path):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(worker.ready["http"] + path, timeout=DEADLINE) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.code, refusal.read().decode()


@pytest.fixture
def manager(tmp_path):
    with contextlib.ExitStack() as cleanup:
        yield Manager(tmp_path, cleanup, abstract=True)


def test_a_worker_reports_its_states_to_systemd_and_over_http(site, manager):
    (site.folder / "shop.py").write_text(APP)
    env = manager.env | {"WATCHDOG_USEC": "20000000"}
    worker, client = site.back_end(ANY_HTTP_PORT, "--drain=10m", app="shop:app", env=env)
    manager.next("WATCHDOG")
    assert "stores jobs in data" in manager.next("READY")["STATUS"]
    # With extensions, a child that hangs before it is ready would never reach the time limit.
    assert "EXTEND_TIMEOUT_USEC" not in manager.seen
    assert get(worker, "/healthz") == (200, "ok\n")
    wait_for(lambda: get(worker, "/readyz")[0] == 200, DEADLINE)

    client.jobs.add("hold")
    environment = site.folder / "environment"
    seen = wait_for(lambda: environment.exists() and environment.read_text(), DEADLINE)
    assert "NOTIFY_SOCKET" not in seen and "WATCHDOG_USEC" not in seen
    assert 'headrace_queue_jobs_active{queue="default"} 1' in get(worker, "/metrics")[1]

    worker.terminate()
    manager.next("STOPPING")
    assert get(worker, "/healthz")[0] == 200
    assert get(worker, "/readyz") == (503, "the worker is shutting down\n")
    manager.next("EXTEND_TIMEOUT_USEC")
    (site.folder / "go").touch()
    assert worker.wait() == 0


def test_a_worker_without_a_store_serves_http_too(site):
    first, _ = site.back_end(ANY_HTTP_PORT)
    second = site.start("--node", first.ready["listen"], ANY_HTTP_PORT)
    wait_for(lambda: get(second, "/readyz")[0] == 200, DEADLINE)
    status, text = get(second, "/metrics")
    assert status == 200 and "headrace_queue_jobs_active" not in text

    taken = site.run("worker_app", "--data=other", *LOOPBACK, "--http", first.ready["http"])
    assert taken.returncode == 1 and "--http" in taken.stderr
    invalid = site.run("worker_app", "--data=other", *LOOPBACK, "--http=nowhere")
    assert invalid.returncode == 2 and "invalid HTTP address" in invalid.stderr


SLOW_START = """
from headrace._worker import supervisor
from worker_app import app, hold

supervisor._READY_AGAIN_WITHIN = 0.2

@app.around_worker
def connect():
    hold("start")
    yield
"""


def test_a_worker_whose_processes_hang_in_their_start_is_not_healthy(site):
    (site.folder / "shop.py").write_text(SLOW_START)
    address = f"127.0.0.1:{reserved_port()}"
    worker = site.launch("--data=data", *LOOPBACK, "--http", address, app="shop")
    worker.ready = {"http": f"http://{address}"}
    first = site.started("start")
    starting = (503, "0 of the worker's 1 processes have finished their start\n")
    wait_for(lambda: get(worker, "/healthz") == get(worker, "/readyz") == starting, DEADLINE)
    assert get(worker, "/other")[1].startswith("this Headrace worker serves")
    site.release("start")
    wait_for(lambda: get(worker, "/healthz") == (200, "ok\n"), DEADLINE)

    (site.folder / "start.release").unlink()
    os.kill(first, signal.SIGKILL)
    hung = (503, "no process of the worker has been ready for 0.2s\n")
    wait_for(lambda: get(worker, "/healthz") == hung, DEADLINE)
    site.release("start")
    wait_for(lambda: get(worker, "/healthz") == (200, "ok\n"), DEADLINE)


STUCK_HANDLER = """
import logging
from headrace._worker import service
from worker_app import app, hold

service._HEALTHY_FOR = 1.0
logging.getLogger("headrace").addFilter(
    lambda record: "was killed by" not in record.getMessage() or hold("handler")
)
"""


@pytest.mark.ci
def test_the_health_of_a_worker_expires_while_its_supervisor_is_stuck(site, manager):
    (site.folder / "shop.py").write_text(STUCK_HANDLER)
    env = manager.env | {"WATCHDOG_USEC": "1000000"}
    worker, _ = site.back_end(ANY_HTTP_PORT, app="shop", env=env)
    os.kill(site.started("hook.entered"), signal.SIGKILL)
    site.started("handler")
    stuck = (503, "the main thread of the worker is stuck\n")
    wait_for(lambda: get(worker, "/healthz") == get(worker, "/readyz") == stuck, DEADLINE)
    manager.socket.settimeout(1)
    with pytest.raises(TimeoutError):
        wait_for(lambda: not manager.next("WATCHDOG"), DEADLINE)
    manager.socket.settimeout(DEADLINE)
    site.release("handler")
    manager.next("WATCHDOG")
    wait_for(lambda: get(worker, "/healthz") == (200, "ok\n"), DEADLINE)
