"""Tries the installed wheel in one process with packages that load the same libraries.

usage: python tools/packaging/manylinux/try_neighbours.py SYSTEM_LIBSTDCXX
"""

import subprocess
import sys

NEIGHBOURS = "import numpy, psycopg, sqlite3, ssl, zmq"
# A C++ application that embeds Python has its libstdc++ in the global scope.
APPLICATION = "import ctypes, sys; ctypes.CDLL(sys.argv[1], ctypes.RTLD_GLOBAL)"
HEADRACE = "import headrace"
WORK = """
import tempfile

def work(job):
    ssl.create_default_context()
    zmq.curve_keypair()
    psycopg.conninfo.conninfo_to_dict("postgresql:///shop")
    return int(numpy.fft.fft(sqlite3.connect("").execute("SELECT 20, 22").fetchone())[0].real)

with tempfile.TemporaryDirectory() as data, headrace.Node(data=data, beacon=False) as node:
    node.consume("work", work)
    with headrace.connect(node.endpoint) as client:
        assert client.jobs.add("work").result(timeout=60) == 42
    node.schedule("30 2 * * *", tz="Europe/Berlin")(work)
    try:
        node.jobs.add("no..topic")
    except headrace.Invalid:
        pass
    else:
        raise AssertionError("no exception came from C++")
"""

if __name__ == "__main__":
    for order in (
        (NEIGHBOURS, HEADRACE),
        (HEADRACE, NEIGHBOURS),
        (APPLICATION, NEIGHBOURS, HEADRACE),
    ):
        command = [sys.executable, "-I", "-c", "\n".join([*order, WORK]), sys.argv[1]]
        subprocess.run(command, env={"XDG_CONFIG_HOME": "/nonexistent"}, timeout=120, check=True)
