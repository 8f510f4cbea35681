"""`--tz local`, where the name of a zone file does not match the file's contents."""

import os
import shutil

import pytest
from commands import say
from processes import Daemon
from sandbox import needs_root

TOKYO, BERLIN = "/usr/share/zoneinfo/Asia/Tokyo", "/usr/share/zoneinfo/Europe/Berlin"


def set_local_schedule(folder, variables, **options):
    with Daemon("--data", str(folder / "data")) as node:
        words = "schedule set nightly --tz local --job report"
        return say(node, words, "daily 03:00", env=os.environ | variables, code=None, **options)


@pytest.mark.parametrize("name", ["Asia/Tokyo", "Europe/Berlin", "Etc/UTC"])
def test_a_copy_must_have_the_offsets_of_its_name(tmp_path, name):
    file = tmp_path / "zoneinfo" / name
    file.parent.mkdir(parents=True)
    shutil.copy(TOKYO, file)
    # In a container, the copy replaces the database's own file for UTC.
    database = {"TZDIR": str(tmp_path / "zoneinfo")} if name == "Etc/UTC" else {}
    done = set_local_schedule(tmp_path, {"TZ": str(file)} | database)
    assert (done.returncode != 0) == ("set TZ" in done.stderr) == (name != "Asia/Tokyo")


@needs_root
@pytest.mark.ci
def test_a_file_that_is_mounted_into_the_database_is_refused(tmp_path):
    mount = "unshare", "--mount", "sh", "-ec", f'mount --bind {TOKYO} {BERLIN}; exec "$@"', "sh"
    done = set_local_schedule(tmp_path, {"TZ": BERLIN}, prefix=mount)
    assert done.returncode != 0 and "set TZ" in done.stderr
