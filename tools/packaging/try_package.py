"""Tries the package headrace that is installed for this interpreter, as a new user would.

tools/wheel runs this program in each fresh virtual environment. The environment needs pytest.
Pass --in-sysroot only under tools/packaging/manylinux/in-sysroot, where the program writes to /etc.
"""

import json
import os
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
from http.client import HTTPConnection, HTTPSConnection
from importlib.metadata import files, version
from pathlib import Path

import headrace

PROGRAM = Path(sys.executable).with_name("headrace")
# From Python 3.14 on, an annotation needs no quotes to name a class that is missing at run time.
MISSING = "Missing" if sys.version_info >= (3, 14) else "'Missing'"
APP = f"""
import sys
import headrace

app = headrace.App("shop")

@app.around_job
def hook(job: {MISSING}):
    yield

def handler(job: {MISSING}):
    pass

@app.task
def prefix() -> str:
    return sys.prefix
"""
TEST = """
import sys
import headrace
from shop import handler, prefix

def test_the_annotations_of_a_handler_are_not_needed():
    with headrace.Node() as node:
        node.consume("work", handler)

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


def make_certificate() -> None:
    make = "openssl req -x509 -nodes -subj /CN=shop -addext subjectAltName=IP:127.0.0.1"
    output_of(*make.split(), "-config", os.devnull, "-keyout", "key.pem", "-out", "cert.pem")


def try_gateway() -> None:
    """Checks that the gateway adds a job through the package's OpenSSL."""
    token = json.loads(output_of(PROGRAM, "gateway", "token", "shop", "--json"))
    Path("tokens.toml").write_text(token["entry"])
    command = [str(PROGRAM), "gateway", "--json", "--tokens", "tokens.toml", "--http", "0"]
    command += ["--tls-cert", "cert.pem", "--tls-key", "key.pem"]
    with (
        headrace.Node(data="gateway") as node,
        subprocess.Popen([*command, "--node", node.endpoint], stdout=subprocess.PIPE) as gateway,
    ):
        try:
            url = json.loads(gateway.stdout.readline() if gateway.stdout else "")["url"]
            trust = ssl.create_default_context(cafile="cert.pem")
            connection = HTTPSConnection(url.removeprefix("https://"), timeout=60, context=trust)
            headers = {"Authorization": f"Bearer {token['secret']}"}
            connection.request("POST", "/v1/jobs", '{"topic": "shop"}', headers)
            expect("the status of an add", connection.getresponse().status, 200)
        finally:
            gateway.terminate()


def webhook_arrives(**variables: str) -> bool:
    """Returns whether a daemon sends a webhook to an HTTPS server that has cert.pem."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("cert.pem", "key.pem")
    command = [str(PROGRAM), "node", "--json", "--data", tempfile.mkdtemp(dir=".")]
    command += ["--listen", "tcp://127.0.0.1:*"]
    with (
        tls.wrap_socket(socket.create_server(("127.0.0.1", 0)), server_side=True) as server,
        subprocess.Popen(command, env=os.environ | variables, stdout=subprocess.PIPE) as daemon,
    ):
        try:
            node = json.loads(daemon.stdout.readline() if daemon.stdout else "")["listen"]
            url = f"url=https://127.0.0.1:{server.getsockname()[1]}/paid"
            output_of(PROGRAM, "register", "add", "paid", "webhook", url, "--node", node)
            output_of(PROGRAM, "pub", "paid", "--node", node)
            with server.accept()[0] as connection:
                return connection.recv().startswith(b"POST /paid ")
        except (ssl.SSLError, ConnectionError):
            return False
        finally:
            daemon.kill()


def try_webhook() -> None:
    expect("the arrival of a webhook at an untrusted server", webhook_arrives(), False)
    expect("the arrival of a webhook", webhook_arrives(SSL_CERT_FILE="cert.pem"), True)


def try_sysroot() -> None:
    """Checks that the daemon finds the certificates where Debian and RHEL keep them."""
    expect("the C library", os.confstr("CS_GNU_LIBC_VERSION"), "glibc 2.28")
    for path in (
        Path("/etc/ssl/certs/ca-certificates.crt"),
        Path("/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"),
    ):
        path.parent.mkdir(parents=True)
        path.symlink_to(Path("cert.pem").resolve())
        expect(f"the arrival of a webhook with {path}", webhook_arrives(), True)
        path.unlink()


def try_encryption() -> None:
    """Checks that the package's ZeroMQ has CURVE."""
    keys = {"XDG_CONFIG_HOME": os.path.abspath("keys"), "HEADRACE_ALLOW_PLAIN_AUTHORITY": "1"}
    output_of(PROGRAM, "keygen", "shop", **keys)
    with headrace.Node(data="secure", credential="shop.cred") as node:
        output_of(
            PROGRAM, "job", "add", "shop", "--credential", "shop.cred", "--node", node.endpoint
        )


def try_closed_pipe() -> None:
    """Checks that the program ends silently, as in `headrace --help | true`."""
    reader, writer = os.pipe()
    os.close(reader)
    done = subprocess.run([PROGRAM, "--help"], stdout=writer, stderr=subprocess.PIPE, check=False)
    os.close(writer)
    expect("the end at a closed pipe", (done.returncode, done.stderr), (-signal.SIGPIPE, b""))


def try_environment() -> None:
    """Checks that the program neither depends on Python's variables nor changes the environment."""
    command = [str(PROGRAM), "node", "--data", "bare", "--listen", "tcp://127.0.0.1:*"]
    variables = {"HEADRACE_BEACON": "off", "PYTHONHOME": "/nowhere"}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE) as daemon:
        try:
            line = daemon.stdout.readline() if daemon.stdout else b""
            expect("the daemon's first word", line.split()[:1], [b"ready"])
            found = Path(f"/proc/{daemon.pid}/environ").read_text().split("\0")[:-1]
        finally:
            daemon.terminate()
    expect("the daemon's environment", dict(each.split("=", 1) for each in found), variables)


def try_licenses() -> None:
    """Checks that the list of licences names each library that the package brings."""
    installed = files("headrace") or []
    listed = "".join(each.read_text() for each in installed if each.match("third-party/README.txt"))
    libraries = [each.name for each in installed if each.match("headrace.libs/*")]
    expect("the list of unlicensed libraries", [one for one in libraries if one not in listed], [])


def main() -> None:
    socket.setdefaulttimeout(60)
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
        make_certificate()
        try_gateway()
        try_webhook()
        if sys.argv[1:] == ["--in-sysroot"]:
            try_sysroot()
        try_encryption()
        try_closed_pipe()
        try_environment()
        try_licenses()
        output_of(sys.executable, "-m", "pytest", "test_shop.py")
    print(f"{printed} works on Python {sys.version.split()[0]}")


if __name__ == "__main__":
    main()
