"""The libraries install from a local path, and the programs of examples/gateway work."""

import json
import re
import shutil
import sys

import pytest
from foreign_workers import BUILD_OUTPUT, EXAMPLE, ROOT, build, languages, require, variables
from processes import Process, Program, run, run_command

VERSION = re.search(r"project\(headrace VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())[1]


def check_example(worker, producer, key, store, shop, link):
    env = variables(shop, HEADRACE_NODE=store.endpoint, PYTHONDONTWRITEBYTECODE=1)
    env["VIRTUAL_ENV"] = sys.prefix
    python = ("worker", "primes:app", "--foreground", "--node", store.endpoint)
    with Process(worker, env=env) as running, Program(*python, cwd=EXAMPLE, env=env):
        assert running.line() == "waiting for jobs"
        assert run_command([sys.executable, EXAMPLE / "primes.py"], env=env).stdout == "78498\n"
        command = [*producer, key, 2026]
        first = run_command(command, env=env).stdout
        assert re.findall(r"\d+", first.split(maxsplit=1)[1]) == ["2", "1013"]
        link.lose_once = [b'"existed"']
        assert run_command(command, env=env | {"GATEWAY": link.url}).stdout == first
        assert not link.lose_once
        assert "status 401" in run_command(command, env=env | {"TOKEN": "wrong"}, code=1).stderr
        assert running.stop() == (143 if worker[0] == "java" else 0)


@pytest.mark.ci
def test_the_node_example_exchanges_jobs_with_python(store, shop, link):
    folder = build("node", EXAMPLE)
    programs = [["node", folder / f"{name}.mjs"] for name in ("worker", "producer")]
    check_example(*programs, "linked", store, shop, link)


@pytest.mark.regular
@pytest.mark.online
@pytest.mark.timeout(900)
@languages()
def test_an_example_works_with_the_installed_library(language, store, shop, link, tmp_path):
    """Follows the example's README in a copy of the checkout."""
    require({"node": "npm", "go": "go", "java": "mvn"}[language])
    for path in f"bindings/{language}", f"examples/gateway/{language}":
        shutil.copytree(ROOT / path, tmp_path / path, ignore=BUILD_OUTPUT)
    library, folder = tmp_path / "bindings" / language, tmp_path / "examples/gateway" / language
    names, built = ("worker", "producer"), tmp_path / "build"

    def run_here(*words):
        run_command(words, cwd=folder, timeout=600)

    if language == "node":
        # With this option, npm copies only the files that package.json lists.
        run_here("npm", "install", "--install-links", "--offline", "--no-audit", library)
        programs = [["node", folder / f"{name}.mjs"] for name in names]
    elif language == "go":
        run_here("go", "build", "-o", f"{built}/", "./...")
        programs = [[built / name] for name in names]
    else:
        repository = ROOT / "build/maven"  # Keeps Maven's plugins for the next run.
        shutil.rmtree(repository / "headrace", ignore_errors=True)
        run_here("mvn", "-B", "-q", f"-Dmaven.repo.local={repository}", "-f", library, "install")
        jar = repository / f"headrace/headrace/{VERSION}/headrace-{VERSION}.jar"
        run_here("javac", "-Xlint:all", "-Werror", "-cp", jar, "-d", built, *folder.glob("*.java"))
        programs = [["java", "-cp", f"{jar}:{built}", name.title()] for name in names]
    check_example(*programs, f"installed-{language}", store, shop, link)


@pytest.mark.regular
def test_the_go_sources_pass_gofmt_and_go_vet():
    require("go")
    folders = [ROOT / "bindings/go", EXAMPLE / "go", build("go")]
    assert run_command(["gofmt", "-l", *folders]).stdout == ""
    for folder in folders:
        run_command(["go", "vet", "./..."], cwd=folder, timeout=280)


def test_the_guide_shows_only_lines_of_the_example():
    guide = (ROOT / "docs/guides/gateway-libraries.md").read_text()
    for fence, pattern in ("js", "node/*.mjs"), ("go", "go/*/*.go"), ("java", "java/*.java"):
        sources = "".join(file.read_text() for file in EXAMPLE.glob(pattern))
        shown = "".join(re.findall(rf"```{fence}\n(.*?)```", guide, re.DOTALL))
        lines = {line.strip() for line in shown.splitlines()}
        assert lines and lines - {line.strip() for line in sources.splitlines()} <= {"// ..."}


def test_curl_prints_an_event_as_in_the_guide(store, shop):
    url, token = f"{shop.url}/v1/events?topic=order", f"Authorization: Bearer {shop.secret}"
    with Process(["curl", "-sNv", url, "-H", token]) as curl:
        curl.wait_for_log("200 OK")
        run("pub", "order.paid", "--node", store.endpoint)
        assert json.loads(curl.stdout.line_with("data: ")[6:])["topic"] == "order.paid"
