"""The parts of tools/packaging/manylinux that need no conda-forge. tools/wheel tries the whole."""

import runpy
from pathlib import Path

import pytest
from processes import run_command

FOLDER = Path(__file__).resolve().parents[3] / "tools/packaging/manylinux"
without_prefix = runpy.run_path(FOLDER / "bundle.py")["without_prefix"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (b"/tmp/p/lib/ossl-modules", b"/nonexistent/lib/ossl-modules"),
        (b"/etc/krb5.conf:/tmp/p/etc/krb5.conf", b"/etc/krb5.conf:/nonexistent/etc/krb5.conf"),
        (b"/tmp/p/a:/tmp/p/b", b"/nonexistent/a:/nonexistent/b"),
        (b"/tmp/p/etc", b"/etc/postgresql-common"),
    ],
)
def test_a_path_is_replaced_without_moving_the_next_string(before, after):
    library = before.ljust(255, b"\0") + b"next\0"
    assert without_prefix(library, b"/tmp/p") == after.ljust(255, b"\0") + b"next\0"


def test_a_path_that_does_not_fit_is_refused():
    with pytest.raises(SystemExit, match="no room"):
        without_prefix(b"/tmp/p/etc\0next\0", b"/tmp/p")


@pytest.mark.ci
def test_the_added_functions_work_with_a_new_and_an_old_system(tmp_path):
    source = Path(__file__).with_name("manylinux_functions.cc")
    options = ["-std=c++20", "-isystem", FOLDER / "include", "-I", FOLDER.parents[2]]
    run_command(["c++", *options, "-Wl,--wrap=dlsym", source, "-o", tmp_path / "functions"])
    for name in "pthread_cond_clockwait", "missing":
        run_command([tmp_path / "functions"], env={"FOUND": name})
