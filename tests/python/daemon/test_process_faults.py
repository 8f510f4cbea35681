"""A node survives what happens around its process: children, closed streams, idle connections."""

import concurrent.futures
import os
import queue
import signal

import pytest
from processes import ANY_PORT, PROGRAM, Daemon, Process, run_script
from receiving_servers import server
from registrations import FROM, publish, register, row
from waiting import wait_for


def test_a_signal_for_a_forked_child_ends_the_child_alone(tmp_path):
    done = run_script(
        """
        import multiprocessing, os, signal, sys, threading, time, headrace

        fork = multiprocessing.get_context("fork")

        def own_node(running):
            with headrace.Node() as node:
                threading.Thread(target=lambda: wait_for_run() or running.set()).start()
                node.run()

        def wait_for_run():
            def caught():
                with open("/proc/self/status") as status:
                    line = next(line for line in status if line.startswith("SigCgt"))
                return int(line.split()[1], 16) >> (signal.SIGTERM - 1) & 1
            while not caught():
                time.sleep(0.005)

        def end(child, ready=lambda: None):
            child.start()
            ready()
            child.terminate()
            child.join(20)
            return child.exitcode

        def work(job):
            wait_for_run()
            threading.current_thread()  # as logging does
            at_once = {end(fork.Process(target=time.sleep, args=(5,))) for _ in range(3)}
            with fork.Pool(2) as pool:
                squares = pool.starmap(pow, [(2, 2), (3, 2)])
            running = fork.Event()
            own = end(fork.Process(target=own_node, args=(running,)), running.wait)
            print(at_once, squares, own, "ended" if ended else "running", flush=True)
            os.kill(os.getpid(), signal.SIGTERM)

        ended = False
        with headrace.Node(data=sys.argv[1]) as node:
            node.consume("work", work)
            node.jobs.add("work")
            node.run()
            ended = True
        """,
        tmp_path,
    )
    assert (done.returncode, done.stdout) == (0, "{-15} [4, 9] 0 running\n"), done.stderr


def streams_of(pid):
    return [os.readlink(f"/proc/{pid}/fd/{stream}") for stream in range(3)]


def test_a_daemon_without_standard_streams_prints_into_none_of_its_files(tmp_path):
    command = [PROGRAM, "node", "--data", str(tmp_path), "--listen", ANY_PORT]
    with Process(command, prefix=["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"]) as daemon:
        wait_for((tmp_path / "db" / "CURRENT").exists)
        assert streams_of(daemon.pid) == ["/dev/null"] * 3
        assert daemon.stop() == 0
    files = [path for path in tmp_path.rglob("*") if path.is_file()]
    assert not [path for path in files if b"ready name=" in path.read_bytes()]


def test_a_node_in_a_program_without_standard_streams_does_not_take_their_numbers(tmp_path):
    code = """
import os, sys, headrace
os.closerange(0, 3)
with headrace.Node(data=sys.argv[1]):
    os._exit(sum(os.readlink(f"/proc/self/fd/{n}") == "/dev/null" for n in range(3)))
"""
    assert run_script(code, tmp_path).returncode == 3


def test_a_daemon_outlives_the_reader_of_its_log(tmp_path):
    config = tmp_path / "node.toml"
    config.write_text("")
    reader, writer = os.pipe()
    with Daemon("--config", str(config), "--data", str(tmp_path / "data"), stderr=writer) as daemon:
        os.close(reader)
        os.close(writer)
        daemon.send_signal(signal.SIGHUP)  # taken before SIGTERM, and logged
        assert daemon.stop() == 0


def test_a_daemon_refuses_a_key_with_too_many_parts_and_goes_on(tmp_path):
    config = tmp_path / "node.toml"
    config.write_text("")
    with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as daemon:
        for parts, cause in ((200_000, "the line is longer"), (100_000, "the key has more")):
            config.write_text(".".join("a" * parts) + " = 1\n")
            daemon.send_signal(signal.SIGHUP)
            assert f"{config}:1: {cause}" in daemon.stderr.line_with("is unchanged")
        assert daemon.stop() == 0


def take_mail(connection):
    connection.sendall(b"220 ready\r\n")
    lines = connection.makefile("rb")
    while lines.readline() != b"DATA\r\n":
        connection.sendall(b"250 ok\r\n")
    connection.sendall(b"354 go on\r\n")
    while lines.readline() not in (b".\r\n", b""):
        pass
    connection.sendall(b"250 taken\r\n")
    return b"421 4.4.2 idle for too long\r\n"


def take_post(connection):
    request = b""
    while not request.endswith(b"}"):
        request += connection.recv(65536)
    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
    return b"HTTP/1.1 408 Request Timeout\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"


@pytest.mark.parametrize("take", [take_mail, take_post])
def test_an_idle_connection_that_the_server_closed_costs_no_attempt(tmp_path, take):
    idle, closed = queue.Queue(), queue.Queue()

    def serve(connection):
        farewell = take(connection)
        idle.get()
        connection.sendall(farewell)
        closed.put(True)

    with server(serve) as (address, _), Daemon("--data", str(tmp_path)) as daemon:
        action = ["webhook", f"url=http://{address}/"]
        if take is take_mail:
            action = ["email", "to=you@example.org", FROM, f"smtp={address}"]
        number = register(daemon, "alarm", *action, "attempts=1")
        for sent in (1, 2, 3):
            publish(daemon, "alarm")
            wait_for(lambda n=sent: (now := row(daemon, number))["acted"] + now["failed"] == n)
            assert row(daemon, number)["failed"] == 0
            idle.put(True)
            closed.get(timeout=20)


@pytest.mark.parametrize("result", [object(), bytes(17 << 20)], ids=["no value", "too large"])
@pytest.mark.parametrize("later", [False, True])
def test_a_result_that_cannot_be_encoded_is_logged_by_its_worker(node, caplog, result, later):
    future = concurrent.futures.Future()
    future.set_result(result)
    node.consume("invoice", lambda job: future if later else result)
    job = node.jobs.add("invoice")
    wait_for(lambda: job.info().state == "ERROR" and job.id in caplog.text)
    (record,) = (record for record in caplog.records if job.id in record.getMessage())
    assert record.levelname == "WARNING"
    assert "at invoice ends in ERROR: its result cannot be stored" in record.getMessage()
