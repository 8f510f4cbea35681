"""The saved container image and the Compose example work. tools/image --check runs this."""

import json
import os
import shutil
import signal
import sys
import tarfile
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/python/support"), str(ROOT / "tests/manual")]

from page import blocks  # noqa: E402
from processes import Process, run_command  # noqa: E402
from waiting import first_that, wait_for  # noqa: E402

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

PODMAN = ROOT / "tests/platforms/podman"
COMPOSE = ROOT / "build/compose/bin/docker-compose"
IMAGE = "localhost/headrace"
SERVICES = ("worker", "gateway", "console", "store")
GATEWAY, CONSOLE = "http://127.0.0.1:8420", "http://127.0.0.1:7480"
# With this function, the pages' commands run as they are written.
DOCKER = (
    f'docker() {{ if [ $1 = compose ]; then "{COMPOSE}" "${{@:2}}"; else "{PODMAN}" "$@"; fi }}'
)


def podman(*arguments, **options):
    return run_command([PODMAN, *arguments], timeout=300, **options)


def inspect(name):
    return json.loads(podman("inspect", name).stdout)[0]


def shell(lines):
    return run_command(["bash", "-ec", f"{DOCKER}\n{lines}"], timeout=600).stdout.strip()


def commands_of(page):
    """The commands of each console block, without the block's output."""
    shown = [b.text.splitlines() for b in blocks(page.read_text()) if b.language == "console"]
    return ["\n".join(line[2:] for line in lines if line[0] in "$ ") for lines in shown]


def is_healthy(container):
    """Runs the image's check once. Podman needs systemd to repeat the check by itself."""
    return podman("healthcheck", "run", container, code=None).returncode == 0


def wait_until_healthy(container):
    wait_for(lambda: is_healthy(container), 90, lambda: podman("logs", container).stderr)


def request(url, token, body=None):
    post = [] if body is None else ["--json", json.dumps(body)]
    curl = ["curl", "-sS", url, "-H", f"Authorization: Bearer {token}", *post]
    return json.loads(run_command(curl, timeout=90).stdout)


def add_invoices(token, count, seconds):
    params = [{"order": order, "seconds": seconds} for order in range(count)]
    jobs = [{"topic": "shop.make_invoice", "params": each} for each in params]
    return [request(f"{GATEWAY}/v1/jobs", token, job)["id"] for job in jobs]


def wait_until_running(token, job):
    url = f"{GATEWAY}/v1/jobs/{job}"
    first_that(lambda shown: shown.get("state") == "ACTIVE", lambda: request(url, token))


def expect_invoices(token, jobs):
    for order, job in enumerate(jobs):
        shown = request(f"{GATEWAY}/v1/jobs/{job}?wait=60", token)
        assert shown.get("result") == f"invoice-{order}.pdf", shown


def wait_for_gateway():
    curl = ["curl", "-f", f"{GATEWAY}/readyz"]
    wait_for(lambda: run_command(curl, code=None).returncode == 0, 90, "the gateway")


@pytest.fixture(scope="module", autouse=True)
def image():
    podman("load", "--input", os.environ["HEADRACE_IMAGE"])
    yield
    podman("rm", "--all", "--force", "--time", "0")
    podman("system", "prune", "--all", "--volumes", "--force")


@pytest.fixture(scope="module")
def token(image, tmp_path_factory):
    """Starts a copy of the example as its page does, and returns the gateway's token."""
    folder = tmp_path_factory.mktemp("compose")
    socket = folder / "socket"
    service = Process([PODMAN, "system", "service", "--time", "0", f"unix://{socket}"])
    with service, pytest.MonkeyPatch.context() as patch:
        patch.chdir(shutil.copytree(ROOT / "examples/compose", folder / "example"))
        patch.setenv("DOCKER_HOST", f"unix://{socket}")
        patch.setenv("DOCKER_CONFIG", str(folder))
        patch.setenv("DOCKER_BUILDKIT", "0")
        patch.delenv("DOCKER_CONTEXT", raising=False)
        service.wait_until(socket.exists)
        secret = shell(commands_of(Path("README.md"))[0] + "\necho $TOKEN").splitlines()[-1]
        for name in SERVICES:
            wait_until_healthy(f"shop-{name}-1")
        yield secret
        print(shell("docker compose logs --tail 60"))
        shell("docker compose --profile setup down --volumes")
        assert "shop" not in podman("volume", "ls").stdout


def test_the_image_is_small_and_no_layer_has_settings_of_this_machine():
    described = inspect(IMAGE)
    assert described["Size"] < 250e6
    assert list(described["Config"]["Volumes"]) == ["/data"]
    settings = json.dumps([described["Config"], described["History"]]).lower()
    assert not [word for word in ("_proxy", "pip_", "ccache", str(ROOT)) if word in settings]
    unwanted = ("mnt/", "src/", "usr/local/share/ca-cert", "etc/pip", "etc/resolv", "etc/hostname")
    with tarfile.open(os.environ["HEADRACE_IMAGE"]) as archive:
        for name in json.load(archive.extractfile("manifest.json"))[0]["Layers"]:
            with tarfile.open(fileobj=archive.extractfile(name)) as layer:
                files = [file.name.removeprefix("./") for file in layer if file.size]
            assert not [file for file in files if file.startswith(unwanted)]


def test_the_default_daemon_runs_without_root_and_keeps_its_job():
    start, add = commands_of(ROOT / "docs/operations/containers.md")[0].splitlines()
    shell(start)
    wait_until_healthy("store")
    job = shell(add)
    assert podman("exec", "store", "id", "-u").stdout == "7420\n"
    podman("stop", "store")
    assert inspect("store")["State"]["ExitCode"] == 0
    podman("rm", "store")
    shell(start)
    wait_until_healthy("store")
    assert "QUEUED" in podman("exec", "store", "headrace", "job", "show", job).stdout


def test_a_job_finishes_through_the_gateway(token):
    typed = commands_of(Path("README.md"))[1]
    assert shell(f"TOKEN={token}\n{typed}") == "SUCCEEDED\ninvoice-17.pdf"
    assert request(f"{GATEWAY}/v1/jobs", token, {"topic": "other"})["error"]["code"] == "Forbidden"


def test_the_console_admits_its_token_as_a_viewer(token):
    secret = shell(commands_of(Path("README.md"))[2])
    page_token = request(f"{CONSOLE}/api/sign-in", secret, {})["token"]
    session = request(f"{CONSOLE}/api/session", page_token)
    assert (session["node"], session["role"], session["may_change"]) == ("store", "viewer", False)
    assert "error" in request(f"{CONSOLE}/api/session", token)


def test_three_workers_share_the_jobs(token):
    store = podman("exec", "shop-store-1", "hostname").stdout
    shell("docker compose up -d --no-recreate --scale worker=3")
    assert podman("exec", "shop-store-1", "hostname").stdout == store
    workers = [f"shop-worker-{number}" for number in (1, 2, 3)]
    for worker in workers:
        wait_until_healthy(worker)
    jobs = add_invoices(token, 9, seconds=1)
    expect_invoices(token, jobs)
    for worker in workers:
        assert "shop.make_invoice started" in podman("logs", worker).stderr


def test_no_job_is_lost_when_the_store_is_killed_and_gets_another_address(token):
    def names():
        return podman("exec", "shop-store-1", "sh", "-c", "hostname; hostname -i").stdout.split()

    before = names()
    jobs = add_invoices(token, 20, seconds=2)
    podman("kill", "shop-store-1")
    podman("rm", "--force", "shop-store-1")
    shell("docker compose up -d store")
    assert not set(before) & set(names())
    wait_for_gateway()
    expect_invoices(token, jobs)
    expect_invoices(token, add_invoices(token, 1, seconds=0))
    shell("docker compose exec store headrace status")  # Any warning gives an exit code.


@pytest.mark.parametrize("service", SERVICES)
def test_a_frozen_service_becomes_unhealthy_and_recovers(token, service):
    container = f"shop-{service}-1"
    process = inspect(container)["State"]["Pid"]
    os.kill(process, signal.SIGSTOP)
    try:
        while inspect(container)["State"]["Health"]["Status"] != "unhealthy":
            assert not is_healthy(container)
    finally:
        os.kill(process, signal.SIGCONT)
    wait_until_healthy(container)


def test_a_stop_is_clean_and_the_cluster_returns_with_a_new_token(token):
    wait_for_gateway()
    jobs = add_invoices(token, 1, seconds=8)
    wait_until_running(token, jobs[0])
    shell("docker compose stop")
    for name in SERVICES:
        stopped = inspect(f"shop-{name}-1")
        assert stopped["State"]["ExitCode"] == 0, name
        assert stopped["HostConfig"]["ReadonlyRootfs"] and stopped["Config"]["User"] == "7420:7420"
    shell("docker compose down")
    new_token = shell("docker compose run --rm -T keys")
    shell("docker compose up -d gateway")  # No worker starts, so the job has finished at the stop.
    wait_for_gateway()
    expect_invoices(new_token, jobs)
    assert "error" in request(f"{GATEWAY}/v1/jobs/{jobs[0]}", token)
