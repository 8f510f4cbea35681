"""Tries the package headrace that is installed for this interpreter, as a new user would.

tools/wheel runs this program in each fresh virtual environment. The environment needs pytest.
"""

import json
import os
import subprocess
import sys
import tempfile
from http.client import HTTPConnection
from importlib.metadata import version
from pathlib import Path

import headrace

PROGRAM = Path(sys.executable).with_name("headrace")
APP = """
import sys
import headrace

app = headrace.App("shop")

@app.task
def prefix() -> str:
    return sys.prefix
"""
TEST = """
import sys
from shop import prefix

def test_the_plugin_provides_its_fixture(headrace_app):
    assert prefix.enqueue().result() == sys.prefix
"""


def output_of(*command: str | Path, **variables: str) -> str:
    done = subprocess.run(
        command,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    if done.returncode != 0:
        sys.exit(f"{command} failed with exit code {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def expect(subject: str, found: object, expected: object) -> None:
    if found != expected:
        sys.exit(f"{subject} is {found!r}, but should be {expected!r}")


def try_worker() -> None:
    """Checks that a worker runs a task with this interpreter, in an inactive environment."""
    with headrace.Node(data="data") as node:
        command = [str(PROGRAM), "worker", "shop:app", "--processes", "1", "--node", node.endpoint]
        with subprocess.Popen(command) as worker:
            try:
                script = "import shop; print(shop.prefix.enqueue().result(timeout=60))"
                prefix = output_of(sys.executable, "-c", script, HEADRACE_NODE=node.endpoint)
            finally:
                worker.terminate()
    expect("the worker's environment", prefix, sys.prefix)
    expect("the worker's exit code", worker.returncode, 0)


def try_http() -> None:
    """Checks that the daemon's HTTP server works with the libraries of the package."""
    command = [str(PROGRAM), "node", "--json", "--data", "daemon", "--http", "0"]
    command += ["--listen", "tcp://127.0.0.1:*", "--no-beacon"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as daemon:
        try:
            url = json.loads(daemon.stdout.readline() if daemon.stdout else "")["http"]
            connection = HTTPConnection(url.removeprefix("http://"), timeout=60)
            connection.request("GET", "/metrics")
            expect("the status of /metrics", connection.getresponse().status, 200)
        finally:
            daemon.terminate()


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        for name in list(os.environ):
            if name.startswith(("HEADRACE_", "PYTHON", "PYTEST_", "VIRTUAL_ENV")):
                del os.environ[name]
        os.environ.update(PATH=os.defpath, HEADRACE_BEACON="off", XDG_CONFIG_HOME=folder)
        Path("shop.py").write_text(APP)
        Path("test_shop.py").write_text(TEST)
        expect("the module's version", headrace.__version__, version("headrace"))
        printed = output_of(PROGRAM, "--version")
        expect("the program's version", printed, f"headrace {headrace.__version__}")
        try_worker()
        try_http()
        output_of(sys.executable, "-m", "pytest", "test_shop.py")
    print(f"{printed} works on Python {sys.version.split()[0]}")


if __name__ == "__main__":
    main()
