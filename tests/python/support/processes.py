"""Starts the processes of all tests. This module needs neither pytest nor headrace.

    with Daemon("--data", folder) as daemon, Program("sub", "a", "--node", daemon.endpoint) as sub:
        sub.wait_for_log("subscribed")
        run("pub", "a", "--node", daemon.endpoint)
        assert "a" in sub.line()

Every wait has a deadline, and a failure shows the output of the process.
"""

import atexit
import contextlib
import errno
import json
import os
import re
import select
import shlex
import signal
import socket
import subprocess
import sys
import textwrap
import threading
from pathlib import Path

from waiting import wait_for

PROGRAM = str(Path(os.environ.get("HEADRACE_BIN") or Path(sys.executable).parent) / "headrace")
DEADLINE = 60.0
ANY_PORT = "tcp://127.0.0.1:*"
SANITIZER_VARIABLES = ("ASAN_OPTIONS", "LSAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS")


class Output:
    """Collects a pipe in the background, so that the writing process never blocks."""

    def __init__(self, process, pipe, on_line=None):
        self._process, self._pipe, self._on_line = process, pipe, on_line
        self._lock = threading.RLock()
        self._lines = []
        self._unfinished = b""
        self._taken = 0
        self._thread = threading.Thread(target=self._collect, daemon=True)

    @property
    def ended(self):
        """Whether the process and all its children have closed the pipe."""
        return not self._read()

    def text(self):
        """All that the process has written so far."""
        with self._lock:
            lines = "".join(f"{line}\n" for line in self.lines())
            return lines + self._unfinished.decode(errors="replace")

    def lines(self):
        """All complete lines so far, including those that line() has returned."""
        with self._lock:
            self._read()
            return list(self._lines)

    def line(self, timeout=None):
        """Waits for the next line, and returns it without its line break."""

        return self.line_with("", timeout)

    def line_with(self, words, timeout=None):
        """Waits for the next line that contains the words. The lines before it are skipped."""

        def arrived():
            self._read()
            while self._taken < len(self._lines):
                self._taken += 1
                if words in self._lines[self._taken - 1]:
                    return True
            return False

        what = f"a line with {words!r}" if words else "a line"
        self._process.wait_until(arrived, what, timeout, interval=0.001)
        return self._lines[self._taken - 1]

    def rest(self):
        """The text after the last line that line() or line_with() has returned."""
        return self.text().split("\n", self._taken)[-1]

    def wait_for_match(self, pattern, timeout=None):
        """Waits until a regular expression is found in text(), and returns the match."""
        return self._process.wait_until(
            lambda: re.search(pattern, self.text()), f"the output {pattern!r}", timeout
        )

    def _start(self):
        if self._pipe:
            os.set_blocking(self._pipe.fileno(), False)
            self._thread.start()

    def _collect(self):
        poller = select.poll()
        poller.register(self._pipe, select.POLLIN)
        while poller.poll() and self._read():
            pass
        with self._lock:
            self._pipe.close()
            self._pipe = None

    def _read(self):
        """Takes what the pipe holds, which is at most 64 KiB. Returns False at its end."""
        with self._lock:
            if not self._pipe:
                return False
            data, is_open = b"", True
            try:
                while is_open and len(data) < 1 << 16:
                    data += (part := os.read(self._pipe.fileno(), 1 << 16))
                    is_open = bool(part)
            except BlockingIOError:
                pass
            except OSError:  # A terminal reports its end as an error.
                is_open = False
            *lines, self._unfinished = (self._unfinished + data).split(b"\n")
            for line in lines:
                self._lines.append(line.decode(errors="replace"))
                if self._on_line:
                    self._on_line(self._lines[-1])
            return is_open

    def _finish(self):
        if self._thread.is_alive():
            self._thread.join(5)  # A process that has left the group may still hold the pipe.


class Process:
    """A child process in a process group of its own. Use it in `with`, or call close().

    `prefix` goes before the command, for example `ip netns exec a` or as_user(1000). `timeout` is
    the deadline of each wait. `on_line` is called with each line of the standard output, from any
    thread. The other options are those of subprocess.Popen. The standard input is a pipe, and
    `stdout` and `stderr` collect the output, unless the options redirect them.
    """

    _screen = None

    def __init__(self, command, *, prefix=(), name=None, timeout=DEADLINE, on_line=None, **options):
        words = [str(word) for word in (*prefix, *command)]
        self.name = name or shlex.join(words)[:200]
        self.timeout = timeout
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        self._popen = subprocess.Popen(words, start_new_session=True, **pipes | _inherit(options))
        self.pid, self.stdin = self._popen.pid, self._popen.stdin
        # If the test's own process dies, the watchdog's input ends, and it kills the group.
        self._watchdog = subprocess.Popen(
            ["/bin/sh", "-c", f"read _; kill -KILL -{self.pid}"],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        self.stdout = Output(self, self._popen.stdout or self._screen, on_line)
        self.stderr = Output(self, self._popen.stderr)
        self.stdout._start()
        self.stderr._start()

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.close()
        if failure or "pytest" in sys.modules:  # pytest shows this only for a failed test.
            print(self.report(), file=sys.stderr)

    @contextlib.contextmanager
    def starting(self):
        """Closes the process if the block fails. For a constructor that waits for the process."""
        try:
            yield self
        except BaseException:
            self.close()
            raise

    @property
    def returncode(self):
        """The exit code, the negative number of a fatal signal, or None while the process runs."""
        return self._popen.poll()

    @property
    def running(self):
        return self.returncode is None

    def line(self, timeout=None):
        """Waits for the next line of the standard output."""
        return self.stdout.line(timeout)

    def log(self):
        """The standard error so far."""
        return self.stderr.text()

    def wait_for_log(self, text, timeout=None):
        self.stderr.wait_for_match(re.escape(text), timeout)

    def tell(self, line):
        """Writes a line to the standard input."""
        self.stdin.write(f"{line}\n".encode())
        self.stdin.flush()

    def report(self):
        """The state of the process and the end of its output, for a failure message."""
        state = "is running" if self.running else f"has exit code {self.returncode}"
        texts = {"stdout": self.stdout.text()[-3_000:], "stderr": self.log()[-10_000:]}
        shown = "".join(f"\n--- {name}:\n{text.rstrip()}" for name, text in texts.items() if text)
        return f"{self.name} {state}{shown}"

    def wait_until(self, holds, what="a condition", timeout=None, interval=0.005):
        """Like wait_for(), but fails as soon as the process has ended without `holds`."""

        def describe():
            return f"{what() if callable(what) else what}: {self.report()}"

        def check():
            running = self.running
            result = holds()
            assert result or running, f"the process ended before {describe()}"
            return result

        return wait_for(check, timeout or self.timeout, describe, interval)

    def wait(self, timeout=None):
        """Waits until the process has ended, and returns its exit code."""
        self.wait_until(lambda: not self.running, "the end of the process", timeout)
        return self.returncode

    def send_signal(self, number):
        self._popen.send_signal(number)

    def terminate(self):
        """Sends SIGTERM without waiting for the end."""
        self.send_signal(signal.SIGTERM)

    def pause(self):
        """Sends SIGSTOP, and waits until every thread of the process has stopped."""
        self.send_signal(signal.SIGSTOP)
        self.wait_until(lambda: thread_states(self.pid) <= set("TtZX"), "the pause")

    def resume(self):
        self.send_signal(signal.SIGCONT)

    def kill(self):
        """Ends the process as a crash does. Its children live until close()."""
        self.send_signal(signal.SIGKILL)
        return self.wait()

    def stop(self, number=signal.SIGTERM, timeout=None):
        """Asks the process to end, even if it is paused, and returns its exit code."""
        self.resume()
        self.send_signal(number)
        return self.wait(timeout)

    def close(self):
        """Kills what is left of the process group. The output stays readable."""
        if self._watchdog.returncode is not None:
            return
        # If the process has ended and its ID exists, the ID belongs to an unrelated process.
        if self.running or not Path(f"/proc/{self.pid}").exists():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, signal.SIGKILL)
        with self._watchdog:
            self._watchdog.kill()
        self.wait()
        if self.stdin:
            with contextlib.suppress(BrokenPipeError):
                self.stdin.close()
        self.stdout._finish()
        self.stderr._finish()


class Terminal(Process):
    """A process whose `streams` are a pseudo-terminal. `stdout` collects what the screen shows."""

    def __init__(self, command, streams=("stdin", "stdout", "stderr"), **options):
        ours, theirs = os.openpty()
        self._screen = os.fdopen(ours, "rb", buffering=0)
        if "stdin" in streams:
            command = [*controlled_by(theirs), *command]
        try:
            super().__init__(command, **dict.fromkeys(streams, theirs), **options)
        finally:
            os.close(theirs)

    def type(self, keys):
        os.write(self._screen.fileno(), keys.encode())


class Program(Process):
    """The program `headrace` in the background. The normal end of a `with` block stops it."""

    def __init__(self, *arguments, program=PROGRAM, **options):
        super().__init__([program, *arguments], **options)

    def __exit__(self, failure, *_):
        try:
            if self.running and not failure:
                self._stop_at_exit()
        finally:
            super().__exit__(failure)

    def _stop_at_exit(self):
        self.stop()


class Daemon(Program):
    """`headrace node`, once it listens. `ready` has the fields of its first line, JSON or not.

    At the normal end of a `with` block, a daemon that still runs is stopped and must exit with 0.
    """

    def __init__(self, *arguments, listen=ANY_PORT, **options):
        super().__init__("node", *(("--listen", listen) if listen else ()), *arguments, **options)
        self.data = arguments[arguments.index("--data") + 1] if "--data" in arguments else None
        with self.starting():
            line = self.line()
            if line.startswith("{"):
                self.ready = json.loads(line)
            else:
                self.ready = dict(word.split("=", 1) for word in line.split()[1:])
            self.endpoint = self.ready["listen"]

    def _stop_at_exit(self):
        assert self.stop() == 0, self.report()


def run_command(command, *, code=0, prefix=(), timeout=DEADLINE, input=None, text=True, **options):
    """Runs a command to its end, and returns a subprocess.CompletedProcess with its output.

    The exit code must be `code`, unless that is None. Without `input`, the standard input is empty.
    """
    words = [str(word) for word in (*prefix, *command)]
    stdin = subprocess.DEVNULL if input is None else subprocess.PIPE
    defaults = {"stdin": stdin, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(words, text=text, **defaults | _inherit(options)) as process:
        try:
            output = process.communicate(input, timeout)
        except subprocess.TimeoutExpired as late:
            shown = ((late.stdout or b"") + (late.stderr or b"")).decode(errors="replace")
            raise AssertionError(f"{shlex.join(words)} ran over {timeout} s:\n{shown}") from None
        finally:
            if process.returncode is None:
                _kill_with_descendants(process.pid)
    done = subprocess.CompletedProcess(words, process.returncode, *output)
    assert code in (None, done.returncode), (
        f"{shlex.join(words)} has exit code {done.returncode}:\n{done.stdout}{done.stderr}"
    )
    return done


def run(*arguments, program=PROGRAM, **options):
    """Runs the program `headrace` to its end. The options are those of run_command()."""
    return run_command([program, *arguments], **options)


def run_script(code, *arguments, **options):
    """Runs Python code, which may be indented, as a program. Any exit code is accepted."""
    command = [sys.executable, "-X", "faulthandler", "-c", textwrap.dedent(code), *arguments]
    return run_command(command, code=None, cwd=Path(__file__).parent, **options)


def _kill_with_descendants(pid):
    children = children_of(pid)
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
    for child in children:
        _kill_with_descendants(child)


def _inherit(options):
    """Keeps the options of the sanitizers in an environment that a test has put together."""
    if options.get("env") is None:
        return options
    kept = {name: os.environ[name] for name in SANITIZER_VARIABLES if name in os.environ}
    return options | {"env": kept | {name: str(value) for name, value in options["env"].items()}}


def as_user(user):
    """The prefix that runs a command under a numeric user ID. It needs root."""
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]


def controlled_by(terminal):
    """The prefix that makes a file descriptor's terminal the controlling terminal of a Process."""
    return ["sh", "-c", 'exec "$@" <>"$0"', os.ttyname(terminal)]


def thread_states(pid):
    """The state letters of the threads of any process. The set is empty if there is no process."""
    states = set()
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                stat = Path(f"/proc/{pid}/task/{thread}/stat").read_text()
                states.add(stat.rpartition(")")[2].split()[0])
    return states


def children_of(pid):
    found = []
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):  # The process has just ended.
            if int(stat.read_text().rpartition(")")[2].split()[1]) == pid:
                found.append(int(stat.parent.name))
    return found


def is_running(pid):
    """Whether any process runs. An orphan that nobody has reaped yet does not count."""
    return bool(thread_states(pid) - set("ZX"))


def isolate_environment():
    """Keeps the nodes of this process and its children from other tests and the user's settings."""
    os.environ.update(HEADRACE_BEACON="off", XDG_CONFIG_HOME=os.devnull)
    # Each use of a passphrase takes a second, so most tests leave their authority unprotected.
    os.environ["HEADRACE_ALLOW_PLAIN_AUTHORITY"] = "1"
    for name in ("HEADRACE_AUTHORITY", "HEADRACE_CREDENTIAL", "HEADRACE_MIGRATE", "HEADRACE_NODE"):
        os.environ.pop(name, None)


def _held_socket(kind):
    holder = socket.socket(type=kind)
    atexit.register(holder.close)
    return holder


def closed_port():
    """A loopback port that refuses connections. It stays bound, so nothing can listen on it."""
    holder = _held_socket(socket.SOCK_STREAM)
    holder.bind(("127.0.0.1", 0))
    return holder.getsockname()[1]


def reserved_port():
    """A loopback port for a server that sets SO_REUSEADDR, as a node does.

    The port stays bound, so the kernel gives it to no other test, even while the server restarts.
    So do the two ports below, because a node also listens on the two ports above its own.
    """
    while True:
        holder = _held_socket(socket.SOCK_STREAM)
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        try:
            for below in port - 1, port - 2:
                _held_socket(socket.SOCK_STREAM).bind(("127.0.0.1", below))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
        else:
            return port


def reserved_endpoint():
    return f"tcp://127.0.0.1:{reserved_port()}"


def reserved_udp_port():
    """A port for the beacons of one test. It stays bound, and the nodes share it."""
    holder = _held_socket(socket.SOCK_DGRAM)
    holder.bind(("127.0.0.2", 0))  # With SO_REUSEADDR, the kernel could choose a shared port.
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return holder.getsockname()[1]
