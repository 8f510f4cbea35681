"""The tour of `tools/demo` reads a bounded input."""

import runpy
from pathlib import Path

import pytest

DEMO = runpy.run_path(str(Path(__file__).parents[3] / "tools/demos/demo_job.py"))


def line_for(file, size=None):
    if size is not None:
        with file.open("wb") as opened:
            opened.truncate(size)
    return b"0" * 32 + b"  " + bytes(file).lstrip(b"/") + b"\n"


@pytest.mark.slow
def test_each_package_gets_a_share_of_the_files_and_bytes(tmp_path):
    share = DEMO["MOST_BYTES"] // 2
    large = line_for(tmp_path / "large", share - 1)
    small = line_for(tmp_path / "one byte", 1)
    missing = line_for(tmp_path / "missing")
    lists = {"big": large + large + small + small + missing, "many": small * DEMO["MOST_FILES"]}
    assert DEMO["sample"](lists) == {
        "big": large + small + missing,
        "many": small * (DEMO["MOST_FILES"] // 2),
    }


def test_the_number_of_packages_is_bounded(tmp_path):
    lists = {str(number): line_for(tmp_path / "missing") for number in range(20_000)}
    chosen = DEMO["sample"](lists)
    assert len(chosen) == DEMO["MOST_PACKAGES"]
    assert all(chosen.values())


def test_a_system_without_dpkg_gets_lists_that_md5sum_accepts_and_a_log(tmp_path):
    lists = DEMO["package_lists"](tmp_path)
    assert b"json/decoder.py\n" in lists["json"]
    assert DEMO["check_with_md5sum"](lists) == (set(), set())
    lines = DEMO["log_text"](["json"], tmp_path / "dpkg.log").splitlines()
    assert [line.split()[2:] for line in lines] == [
        [b"install", b"json"],
        [b"status", b"installed", b"json"],
    ]
