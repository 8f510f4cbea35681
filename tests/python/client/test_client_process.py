"""A client in a process that forks, is interrupted or exits."""

# ruff: noqa: F811 - Tests name the imported fixtures as parameters.

import sys

import pytest
from client_site import client, hub, site, worker  # noqa: F401
from processes import run_command, run_script


def run(code, *arguments):
    done = run_script(code, *arguments)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


def test_objects_from_before_a_fork_work_in_parent_child_and_grandchild(hub, worker):
    run(
        """
        import os, sys, warnings, headrace

        warnings.simplefilter("ignore", DeprecationWarning)
        client = headrace.connect(sys.argv[1], timeout=30)
        jobs, settings = client.jobs, client.settings
        job = jobs.add("double", {"n": 1})
        events = client.subscribe("forked")

        def use():
            assert job.result() == job.future().result() == 2
            assert jobs.submit("double", {"n": os.getpid()}).result().result() == 2 * os.getpid()
            assert "missing" not in settings

        for generation in range(2):
            if child := os.fork():
                use()
                assert os.waitpid(child, 0)[1] == 0
                break
            use()
            try:
                events.next(0)
            except headrace.Closed as error:
                assert "subscribe again" in str(error)
            else:
                raise AssertionError("the subscription belongs to the parent")
        else:
            client.publish("forked", {"n": 3})
        if generation == 0:
            assert events.next(30).params == {"n": 3}
        """,
        hub.endpoint,
    )


def test_forks_in_the_middle_of_traffic_do_no_harm(hub, client):
    run(
        """
        import os, sys, warnings, headrace

        warnings.simplefilter("ignore", DeprecationWarning)
        jobs = headrace.connect(sys.argv[1], timeout=30).jobs
        for _ in range(10):
            futures = [jobs.submit("parent") for _ in range(20)]
            if (child := os.fork()) == 0:
                jobs.submit("child")
                sys.exit()
            assert os.waitpid(child, 0)[1] == 0
            assert not any(future.exception() for future in futures)
        """,
        hub.endpoint,
    )
    assert [client.jobs.count(topic=topic) for topic in ("parent", "child")] == [200, 10]


def test_a_node_in_a_forked_child_points_to_the_client():
    output = run(
        """
        import os, warnings, headrace

        warnings.simplefilter("ignore", DeprecationWarning)
        with headrace.Node() as node:
            if os.fork() == 0:
                try:
                    node.jobs.add("a")
                except headrace.Closed as error:
                    print(error, flush=True)
                os._exit(0)
            os.wait()
        """
    )
    assert "a daemon or a worker owns the store, and web processes use headrace.connect()" in output


def test_ctrl_c_interrupts_every_wait(site):
    run(
        """
        import os, pathlib, signal, sys, headrace
        # The calls import these modules at their first use. If the interrupt hit an eval() in such
        # an import, Python would end with SIGINT even though the exception was caught.
        import concurrent.futures, headrace._reports
        from headrace._headrace import _StoreList

        def interrupt(call):
            try:
                signal.setitimer(signal.ITIMER_REAL, 0.05)
                call()
                signal.pause()
            except KeyboardInterrupt as error:
                assert error.__context__ is None

        signal.signal(signal.SIGALRM, signal.default_int_handler)
        never = 86_400
        client = headrace.connect(sys.argv[1], timeout=never)
        job = client.jobs.add("unconsumed")
        events = client.subscribe("quiet")
        os.kill(int(sys.argv[2]), signal.SIGSTOP)
        while ") T " not in pathlib.Path(f"/proc/{sys.argv[2]}/stat").read_text():
            os.sched_yield()
        for call in (
            job.result,
            events.next,
            lambda: client.jobs.add("a", timeout=never),
            lambda: client.request("a", timeout=never),
            lambda: client.queues["default"].drain(),
            lambda: headrace.connect(sys.argv[1], timeout=never).members(never),
            lambda: _StoreList(sys.argv[1], None).options_to_join(),
            lambda: (client.jobs._add_later("a", timeout=never), client.close(never)),
        ):
            interrupt(call)
        """,
        site.endpoint,
        site.daemon.pid,
    )


def test_submitted_jobs_are_stored_before_the_program_exits(hub, client):
    run(
        """
        import sys, headrace

        jobs = headrace.connect(sys.argv[1], timeout=30).jobs
        for _ in range(100):
            jobs.submit("unawaited")
        """,
        hub.endpoint,
    )
    assert client.jobs.count(topic="unawaited") == 100


@pytest.mark.parametrize(
    "left_open",
    [
        "job.future(), client.subscribe('quiet')",
        "threading.Thread(target=wait_quietly, daemon=True).start()",
        "job.future().add_done_callback(lambda _: threading.Event().wait())",
    ],
)
def test_a_program_exits_with_open_waits(hub, left_open):
    run(
        f"""
        import contextlib, sys, threading, headrace

        def wait_quietly():
            with contextlib.suppress(headrace.Closed):
                job.result()

        client = headrace.connect(sys.argv[1], timeout=30)
        job = client.jobs.add("unconsumed")
        left_open = {left_open}
        """,
        hub.endpoint,
    )


def test_a_process_of_multiprocessing_stores_its_submitted_jobs_before_it_ends(hub, client):
    run(
        """
        import multiprocessing, sys, warnings, headrace

        warnings.simplefilter("ignore", DeprecationWarning)
        client = headrace.connect(sys.argv[1], timeout=30)

        def submit(generation):
            for _ in range(50):
                client.jobs.submit("from.child")
            if generation < 2:
                child = multiprocessing.get_context("fork").Process(target=submit, args=[2])
                child.start()
                child.join()

        child = multiprocessing.get_context("fork").Process(target=submit, args=[1])
        child.start()
        child.join()
        """,
        hub.endpoint,
    )
    assert client.jobs.count(topic="from.child") == 100


USED_AT_IMPORT = """
import multiprocessing, sys, headrace

client = headrace.connect(sys.argv[1], timeout=30)
client.jobs.count()

def submit():
    for _ in range(500):
        client.jobs.submit(sys.argv[2])

if __name__ == "__main__":
    multiprocessing.set_forkserver_preload([])
    child = multiprocessing.get_context(sys.argv[2]).Process(target=submit)
    child.start()
    child.join()
"""


@pytest.mark.parametrize("method", ["forkserver", "spawn"])
def test_a_child_that_uses_its_client_at_import_stores_its_jobs_too(hub, client, tmp_path, method):
    (tmp_path / "program.py").write_text(USED_AT_IMPORT)
    run_command([sys.executable, tmp_path / "program.py", hub.endpoint, method])
    assert client.jobs.count(topic=method) == 500
