"""Events at the start and at the end of a program."""

import sys
import textwrap

import headrace
import pytest
from processes import DEADLINE, Process, run_script
from waiting import wait_for

HEAD = "import multiprocessing, os, sys, threading, time, headrace\n"


def script(code, *arguments):
    return run_script(HEAD + textwrap.dedent(code), *arguments)


def test_the_first_request_waits_until_the_node_knows_its_receivers(pair):
    for number, node in enumerate(pair):
        node.register("who", lambda event, number=number: event.reply({"n": number}))
    wait_for(lambda: pair[0].match_count("who") == 2)
    with headrace.Node(join=pair[0].endpoint) as new:
        assert new.request("who", timeout=DEADLINE).params["n"] in (0, 1)
    with headrace.Node(join=pair[0].endpoint) as new:
        assert {one.params["n"] for one in new.request_all("who", timeout=DEADLINE)} == {0, 1}
    with headrace.Node(join=pair[0].endpoint) as new, pytest.raises(headrace.NotFound):
        new.request("nobody", timeout=DEADLINE)


def test_wait_listener_raises_if_the_only_listener_is_paused(node):
    code = "node = headrace.Node(join=sys.argv[1]); node.subscribe('t', print); node.run()"
    with Process([sys.executable, "-c", HEAD + code, node.endpoint]) as listener:
        node.wait_listener("t", DEADLINE)
        listener.pause()
        with headrace.Node(join=node.endpoint) as new:
            new.wait_ready(DEADLINE)
            with pytest.raises(headrace.Timeout, match="no listener at .* accepts events"):
                new.wait_listener("t", 0.3)


@pytest.mark.parametrize("method", ["fork", "spawn"])
def test_a_process_of_multiprocessing_sends_its_last_event(node, tmp_path, method):
    program = tmp_path / "program.py"
    program.write_text(
        HEAD
        + textwrap.dedent("""
        def publish(seed):
            global node
            node = headrace.Node(join=seed)
            node.wait_listener("last", 60)
            node.publish("last", payload=bytes(3_000_000))
        if __name__ == "__main__":
            multiprocessing.set_start_method(sys.argv[2])
            multiprocessing.Process(target=publish, args=[sys.argv[1]]).start()
        """)
    )
    events = node.subscribe("last")
    with Process([sys.executable, program, node.endpoint, method]) as parent:
        assert parent.wait() == 0
    assert len(events.next(DEADLINE).payload) == 3_000_000


def test_the_last_events_between_two_nodes_of_one_script_arrive():
    done = script("""
        one = headrace.Node()
        other = headrace.Node(join=one.endpoint)
        for node, topic in (one, "a"), (other, "b"):
            node.subscribe(topic, lambda event: os.write(1, event.topic.encode()))
        one.wait_listener("b", 60)
        other.wait_listener("a", 60)
        one.publish("b")
        other.publish("a")
        """)
    assert (done.returncode, sorted(done.stdout), done.stderr) == (0, ["a", "b"], "")


@pytest.mark.parametrize("wait", ["node.run()", "time.sleep(600)", "node.subscribe('x').next(600)"])
def test_exit_in_a_callback_ends_the_program_with_its_code(wait):
    done = script(f"""
        import atexit
        atexit.register(print, "once")
        with headrace.Node() as node:
            node.subscribe("quit", lambda event: sys.exit(event.params["code"]))
            for code in 3, 4:
                node.publish("quit", {{"code": code}})
            {wait}
        """)
    assert (done.returncode, done.stdout, done.stderr) == (3, "once\n", "")


def test_exit_in_a_callback_ends_a_program_that_uses_gevent():
    done = run_script("""
        from gevent import monkey; monkey.patch_all()
        import sys, headrace
        with headrace.Node() as node:
            node.subscribe("quit", lambda event: sys.exit(3))
            node.publish("quit")
            node.run()
        """)
    assert (done.returncode, done.stderr) == (3, "")


def test_a_program_that_has_caught_an_exit_can_be_ended_again():
    done = script("""
        with headrace.Node() as node:
            node.subscribe("quit", lambda event: sys.exit(event.params["code"]))
            try:
                node.publish("quit", {"code": 3})
                node.subscribe("x").next(600)
            except SystemExit as error:
                print(error.code)
            while True:
                node.publish("quit", {"code": 4})
                node.subscribe("x").next(0.1)
        """)
    assert (done.returncode, done.stdout, done.stderr) == (4, "3\n", "")
