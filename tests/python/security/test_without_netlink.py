"""A plain node stays private in a sandbox that forbids the netlink protocol for sockets."""

import platform
import sys

import pytest
from sandbox import LOOPBACK, machine, needs_root  # noqa: F401

# ruff: noqa: F811 - the tests take the imported fixtures as arguments
pytestmark = [needs_root, pytest.mark.skipif(platform.machine() != "x86_64", reason="system calls")]

STRANGER = 61003
# A seccomp filter that fails socket(AF_NETLINK, ..., NETLINK_SOCK_DIAG) with EPROTONOSUPPORT.
SANDBOX = """
import ctypes, os, struct, sys
LOAD, IF_EQUAL, RETURN = 0x20, 0x15, 0x06
steps = [(LOAD, 0, 0, 0), (IF_EQUAL, 0, 5, 41), (LOAD, 0, 0, 16), (IF_EQUAL, 0, 3, 16),
         (LOAD, 0, 0, 32), (IF_EQUAL, 0, 1, 4), (RETURN, 0, 0, 0x5005D), (RETURN, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
assert ctypes.CDLL(None).prctl(22, 2, struct.pack("HP", len(steps), ctypes.addressof(code))) == 0
program = os.path.join(os.path.dirname(__file__), "headrace")
os.execv(program, [program, *sys.argv[1:]])
"""


def test_the_node_still_tells_its_own_user_from_another(machine):
    program = machine.folder / "sandboxed"
    program.write_text(f"#!{sys.executable}{SANDBOX}")
    program.chmod(0o700)
    daemon = machine.daemon("a", *LOOPBACK, program=program)
    assert machine.admits(daemon.endpoint, 0)
    assert not machine.admits(daemon.endpoint, STRANGER)
