"""The command line of `headrace worker`, and its messages for mistakes."""

import shutil
import sys
from pathlib import Path

import pytest
from headrace._headrace import Invalid, _parse_size
from processes import PROGRAM, closed_port
from worker_site import LOOPBACK, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

OWN_STORE = ("--data=data", *LOOPBACK, "--processes=2")
APP = "import headrace\napp = headrace.App('shop')\n"
TASK = "@app.task\ndef add(a: int, b: int) -> int:\n    return a + b\n"


def complaint(done, code):
    assert (done.returncode, done.stdout) == (code, "")
    (line,) = done.stderr.splitlines()
    return line


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ([], "MODULE:APP is missing"),
        (["shop/tasks.py"], "as in shop.tasks:app"),
        (["a:app", "--processes=0"], "'0' is not a number between 1 and 1024"),
        (["a:app", "--drain=soon"], "--drain: invalid duration 'soon'"),
        (["a:app", "--pasword=secret"], "unknown option or argument '--pasword';"),
        (["a:app", "--data=d", "--node=tcp://127.0.0.1:1"], "leave out one of them"),
        (["a:app", "--credential=hrc1_secret"], "give the path of a file"),
        (["a:app", "--database=sqlite:a", "--database-password-file=f"], "needs a PostgreSQL URL"),
        (["worker_app", "--data=d", "--lan", *LOOPBACK], "leave out --lan"),
        (["a:app", "--burst", "--reload"], "--burst exits when no job is left, but --reload"),
        (["a:app", "--max-wait=5"], "--max-wait needs --burst"),
        (["a:app", "--foreground", "--processes=2"], "leave out --processes"),
        (["a:app", "--foreground", "--max-memory=1G"], "--max-memory replaces a child process"),
        (["a:app", "--max-memory=lots"], "--max-memory: invalid size 'lots'"),
        (["a:app", "--max-memory=500"], "'500' is 500 bytes, but a process uses"),
    ],
)
def test_a_wrong_command_line_gets_one_message(site, arguments, words):
    line = complaint(site.run(*arguments), 2)
    assert words in line
    assert "secret" not in line


def test_sizes_are_read_as_people_write_them():
    for text in "512M", "512m", "512Mi", "512 MiB", "0.5G", "524288k", "536870912", "536870912B":
        assert _parse_size(text) == 512 * 1024 * 1024, text
    assert (_parse_size("500MB"), _parse_size("1.5gb")) == (500_000_000, 1_500_000_000)
    for text in "", "MB", "-1G", "1,5G", "50%", "2 GBs", "9" * 400:
        with pytest.raises(Invalid, match="invalid size"):
            _parse_size(text)


@pytest.mark.parametrize(
    ("target", "words"),
    [
        ("nowhere.tasks:app", "cannot find the module 'nowhere.tasks' in "),
        ("shop:application", "shop:application does not exist; use shop:app"),
        ("shop:headrace", "shop:headrace is a module; use shop:app"),
        ("shop:app", "shop:app has no tasks"),
    ],
)
def test_a_wrong_app_gets_one_message(site, target, words):
    (site.folder / "shop.py").write_text(APP)
    assert words in complaint(site.run(target, *OWN_STORE), 1)


def test_a_failing_import_shows_its_traceback_once(site):
    (site.folder / "shop.py").write_text("import missing_library\n")
    done = site.run("shop:app", *OWN_STORE)
    assert done.returncode == 1
    assert done.stderr.count("No module named 'missing_library'") == 1
    assert "cannot import shop:app" in done.stderr


def test_a_worker_whose_processes_cannot_start_exits(site):
    (site.folder / "hook_fails").touch()
    done = site.run("worker_app:app", *OWN_STORE)
    assert done.returncode == 1
    assert "the hook is broken" in done.stderr
    assert "cannot start a process for worker_app:app" in done.stderr


def test_without_a_daemon_the_message_offers_data(site):
    endpoint = f"tcp://127.0.0.1:{closed_port()}"
    line = complaint(site.run("worker_app:app", env={"HEADRACE_NODE": endpoint}), 1)
    assert f"no node answers at {endpoint}; pass --data DIR" in line


def test_the_help_fits_80_columns(site):
    lines = site.run("--help", env={"COLUMNS": "40"}).stdout.splitlines()
    assert lines[0] == "usage: headrace worker MODULE:APP [OPTION...]"
    assert max(map(len, lines)) <= 80


class TestProgram:
    @pytest.fixture
    def program(self, tmp_path):
        """The program in a folder without Python."""
        (tmp_path / "bin").mkdir()
        return Path(shutil.copy(PROGRAM, tmp_path / "bin"))

    @staticmethod
    def fake_python(folder, has_package=True):
        folder.mkdir(parents=True, exist_ok=True)
        probe = f'[ "$1" = -c ] && exit {int(not has_package)}'
        (folder / "python").write_text(f'#!/bin/sh\n{probe}\necho "$0" "$@"\n')
        (folder / "python").chmod(0o755)
        return folder / "python"

    def test_it_executes_the_first_interpreter_that_has_the_package(self, site, program):
        folders = [program.parent, site.folder / "venv/bin", site.folder / "path"]
        env = {"VIRTUAL_ENV": str(site.folder / "venv"), "PATH": str(site.folder / "path")}
        for python in [self.fake_python(folder) for folder in folders]:
            done = site.run("a:app", "--lan", command=[program, "worker"], env=env, leaf=())
            assert done.stdout == f"{python} -m headrace worker a:app --lan\n"
            self.fake_python(python.parent, has_package=False)
        line = complaint(site.run("a:app", command=[program, "worker"], env=env), 1)
        assert f"the package is not installed for {program.parent / 'python'}, " in line

    def test_it_says_that_there_is_no_interpreter(self, site, program):
        env = {"VIRTUAL_ENV": "", "PATH": str(program.parent)}
        done = site.run("a:app", command=[program, "worker"], env=env)
        assert "no Python interpreter was found" in complaint(done, 1)

    def test_it_runs_an_app_in_the_current_folder(self, site, program):
        (site.folder / "shop.py").write_text(APP + TASK)
        worker, client = site.back_end(
            app="shop", command=[program, "worker"], env={"VIRTUAL_ENV": sys.prefix}
        )
        assert client.jobs.add("shop.add", {"a": 1, "b": 2}).result(60) == 3
        worker.terminate()
        assert worker.wait() == 0


@pytest.mark.parametrize("imports_outbox", [False, True])
def test_a_worker_without_a_relay_says_so_if_the_app_uses_the_outbox(site, imports_outbox):
    (site.folder / "shop.py").write_text(APP + TASK + "import headrace.outbox\n" * imports_outbox)
    worker, _ = site.back_end(app="shop:app")
    worker.terminate()
    assert worker.wait() == 0
    assert ("this worker runs no relay" in worker.log()) == imports_outbox
