"""The tour of `tools/demo` reads a bounded input."""

import runpy
from pathlib import Path

DEMO = runpy.run_path(str(Path(__file__).parents[3] / "tools/demo_job.py"))


def line_for(file, size=None):
    if size is not None:
        with file.open("wb") as opened:
            opened.truncate(size)
    return b"0" * 32 + b"  " + bytes(file).lstrip(b"/") + b"\n"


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
