import os
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parents[1] / "python" / "support"))

from farm import HOSTS, FarmMachines
from machines import Machines, Unavailable
from page import ROOT
from reader import Reader

SKIPPED = 77  # the exit code for which CTest reports a test as skipped


@pytest.fixture(scope="session")
def programs():
    """The folder that holds the program headrace."""
    return Path(os.environ.get("HEADRACE_BIN", ROOT / "build/release/bin")).resolve()


@pytest.fixture(scope="session")
def installed(programs, tmp_path_factory):
    """The environment in which compilers find the installed C++ library."""
    prefix = tmp_path_factory.mktemp("prefix")
    install = ["cmake", "--install", programs.parent, "--prefix", prefix]
    subprocess.run(install, check=True, stdout=subprocess.DEVNULL)
    library = next(prefix.rglob("libheadrace.so")).parent
    yield {
        "CMAKE_PREFIX_PATH": str(prefix),
        "PKG_CONFIG_PATH": str(library / "pkgconfig"),
        "LD_LIBRARY_PATH": str(library),
    }
    shutil.rmtree(prefix)


def open_reader(kind_of_machines, count, programs, tmp_path):
    """A reader in an empty folder, with Headrace on the PATH and no settings."""
    if not shutil.which("ip"):
        pytest.exit("skipped, because there is no ip: install iproute2", SKIPPED)
    try:
        machines = kind_of_machines(count)
    except Unavailable as error:
        pytest.exit(f"skipped, because this system allows no namespaces: {error}", SKIPPED)
    folder = tmp_path / "home"
    folder.mkdir()
    environment = {
        "PATH": f"{programs}:{Path(sys.executable).parent}:{os.environ['PATH']}",
        "PYTHONPATH": os.environ.get("PYTHONPATH", ""),
        "HOME": str(folder),
        "LANG": "C.UTF-8",
        "TERM": "dumb",
        "TZ": "UTC",
    }
    return Reader(machines, folder, environment)


@pytest.fixture
def reader(programs, tmp_path, request):
    """A reader with two machines, unless the test's parameter gives another number."""
    count = getattr(request, "param", 2)
    with closing(open_reader(Machines, count, programs, tmp_path)) as reader:
        yield reader


@pytest.fixture
def farm_reader(programs, tmp_path):
    with closing(open_reader(FarmMachines, len(HOSTS), programs, tmp_path)) as reader:
        yield reader
