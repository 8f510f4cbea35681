"""Which jobs a worker takes, how many at once, where it stores them, and what it logs."""

import contextlib
import re
import sqlite3
import textwrap
from collections import Counter
from contextlib import closing
from pathlib import Path

import headrace
import pytest
from headrace import outbox
from processes import closed_port
from waiting import wait_for
from worker_site import DEADLINE, LEAF, LOOPBACK, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument


def write_app(site, code):
    header = "import headrace, logging.config\napp = headrace.App('shop')\n"
    (site.folder / "shop.py").write_text(header + textwrap.dedent(code))
    return "shop:app"


def test_threads_limit_the_jobs_of_a_process_over_all_tasks(site):
    _, client = site.back_end("--processes=2", "--threads=2")
    topics = ["site.hold", "site.hold_too"] * 3
    jobs = [client.jobs.add(topic, {"name": "held"}) for topic in topics]
    site.started("held", 4)
    # These jobs have slots of their own, so they pass through the busy processes.
    for _ in range(4):
        client.jobs.add("site.async_pid").result(DEADLINE)
    assert sorted(Counter(site.marks("held")).values()) == [2, 2]
    site.release("held")
    assert len({job.result(DEADLINE) for job in jobs}) == 2


def test_the_number_of_threads_does_not_grow_with_the_tasks(site):
    _, client = site.back_end("--threads=4", "--async-jobs=500")
    names = client.jobs.add("site.thread_names").result(DEADLINE)
    assert 4 <= sum(name.startswith("hr-work") for name in names) < 12


def test_priorities_hold_between_tasks(site, node):
    low = node.jobs.add("site.pid", {"name": "low"}, priority=1)
    node.jobs.add("site.hold", {"name": "high"}, priority=9)
    site.start("--node", node.endpoint)
    site.started("high")
    assert site.marks("low") == []
    site.release("high")
    low.result(DEADLINE)


def test_async_jobs_share_one_loop_up_to_their_limit(site):
    _, client = site.back_end("--async-jobs=3")
    jobs = [client.jobs.add("site.async_hold", {"name": "held"}) for _ in range(5)]
    site.started("held", 3)
    client.jobs.add("site.pid").result(DEADLINE)
    assert len(site.marks("held")) == 3
    site.release("held")
    assert len({job.result(DEADLINE) for job in jobs}) == 1


def test_a_worker_takes_only_its_tasks_from_its_queues(site, node):
    site.start("--queues", "mail,reports", env={"HEADRACE_NODE": node.endpoint})
    unknown = node.jobs.add("site.unknown", queue="mail")
    elsewhere = node.jobs.add("site.pid")
    for queue in "mail", "reports":
        node.jobs.add("site.pid", queue=queue).result(DEADLINE)
    assert unknown.info().why == "no node consumes site.unknown"
    assert elsewhere.info().state == "QUEUED"
    assert "--queues option leaves out queue default" in elsewhere.info().why


def test_a_joining_worker_follows_its_node(site, tmp_path):
    with headrace.Node(data=tmp_path / "owner", cluster="blue") as owner:
        owner.queues["gpu"].set(nodes="gpu = 'a100'")
        address = () if LEAF else LOOPBACK
        site.start("--node", owner.endpoint, "--name=w", "--tag=gpu=a100", *address)
        job = owner.jobs.add("site.pid", queue="gpu")
        job.result(DEADLINE)
        assert {member.id: member.name for member in owner.members()}[job.info().consumer] == "w-1"
        done = site.run("worker_app:app", "--node", owner.endpoint, "--cluster=red")
        assert "belongs to the cluster 'blue', not 'red'" in done.stderr


def test_a_worker_with_a_store_listens_where_its_clients_look(site):
    worker = site.start("--data=data", env={"HEADRACE_NODE": "tcp://127.0.0.2:0"})
    assert worker.ready["listen"].startswith("tcp://127.0.0.2:")
    second = site.run("worker_app:app", "--data=data", *LOOPBACK)
    assert second.returncode == 1
    assert "leave out --data" in second.stderr


@pytest.mark.parametrize("users", [[], ["4321"]])
def test_a_worker_with_a_store_and_its_processes_are_private(site, users):
    # A leaf has no listener that could be private.
    _, client = site.back_end(*(f"--allow-user={user}" for user in users), leaf=())
    wait_for(lambda: len(client.members()) == 2)
    for member in client.members():
        followed = headrace._headrace._StoreList(member.endpoint, None).options_to_join()
        assert (followed["private"], list(followed["allow_users"])) == (True, users)


def test_the_log_escapes_the_control_characters_of_a_job(site):
    code = """
        @app.task(name="shout", max_attempts=1)
        def shout(text):
            logging.getLogger("shop").warning("own %s", text)
            raise ValueError(text)
    """
    with headrace.Node(data=site.folder / "owner") as owner:
        worker = site.start("--node", owner.endpoint, app=write_app(site, code))
        owner.jobs.add("shout", {"text": "a\x9b2J\x1b[0m"})
        wait_for(lambda: "ValueError: a\\u009b2J\\u001b[0m" in worker.log())
        assert "own a\\u009b2J\x1b[0m" in worker.log()  # The application may use colours.
        assert "\x9b" not in worker.log()


def test_database_order_lets_rows_pass_a_full_queue(site):
    with closing(sqlite3.connect(site.folder / "shop.db", isolation_level=None)) as db:
        outbox.create(db)
        _, client = site.back_end("--database=sqlite:shop.db", "--database-order=destination")
        client.queues["reports"].set(topics="report", max_length=1)
        for topic in "report", "report", "invoice":
            outbox.add(db, topic)
        wait_for(lambda: client.jobs.count(topic="invoice") == 1)


def test_a_password_does_not_stay_in_the_process_list(site):
    pytest.importorskip("psycopg")
    worker, _ = site.back_end(f"--database=postgresql://shop:hunter2@127.0.0.1:{closed_port()}/db")
    shown = Path(f"/proc/{worker.pid}/cmdline").read_text()
    assert "--database=postgresql://***" in shown and "hunter2" not in shown
    assert "hunter2" not in worker.log()


def test_async_hooks_run_on_the_loop_of_the_tasks(site):
    app = write_app(
        site,
        """
        import asyncio
        loops = []
        @app.around_worker
        async def life():
            loops.append(asyncio.get_running_loop())
            yield
            logging.warning("the hook has ended")
        @app.task
        async def same_loop() -> bool:
            return loops == [asyncio.get_running_loop()]
        """,
    )
    worker, client = site.back_end(app=app)
    assert client.jobs.add("shop.same_loop").result(DEADLINE)
    worker.terminate()
    assert worker.wait() == 0
    assert "the hook has ended" in worker.log()


def test_the_relay_creates_its_tables_and_delivers_jobs(site):
    with contextlib.closing(sqlite3.connect(site.folder / "shop.db", timeout=DEADLINE)) as db:
        db.execute("CREATE TABLE orders (id)")
        worker, _ = site.back_end("--database=sqlite:shop.db")
        worker.wait_for_log("created")
        with db:
            headrace.outbox.add(db, "site.pid", {"name": "relayed"})
        site.started("relayed")


def test_a_schedule_outlives_the_processes(site):
    app = write_app(site, "@app.task(schedule='0 3 * * *')\ndef nightly(): return 7")
    _, client = site.back_end("--max-jobs=1", app=app)
    (name,) = client.schedules
    for _ in range(2):
        assert client.schedules[name].run().result(DEADLINE) == 7
    assert client.schedules[name].info().state == "active"


def test_a_forked_process_of_a_task_obeys_sigterm(site):
    worker, client = site.back_end()
    assert client.jobs.add("site.terminate_fork").result(DEADLINE) == -15
    assert [client.jobs.add("site.pid").result(DEADLINE)] == site.marks("hook.entered")
    assert worker.running


def test_the_log_has_the_start_and_each_job(site):
    worker, client = site.back_end("--threads=3")
    good = client.jobs.add("site.async_pid")
    bad = client.jobs.add("site.fail", max_attempts=1)
    good.result(DEADLINE)
    with pytest.raises(headrace.JobFailed):
        bad.result(DEADLINE)
    log = worker.log()
    assert f"listens on {worker.ready['listen']} (processes: 1, threads: 3, async jobs: 100)" in log
    assert ", ".join(worker.ready["tasks"]) in log
    assert f"job {good.id} at site.async_pid started, attempt 1" in log
    assert f"job {good.id} at site.async_pid returned after " in log
    assert f"job {bad.id} at site.fail raised ValueError after " in log


def test_job_lines_have_the_common_format_and_reach_a_handler_that_a_task_adds(site):
    app = write_app(
        site,
        """
        @app.task
        def nothing(): pass
        @app.task
        def add_handler():
            handler = logging.StreamHandler()
            handler.setFormatter(logging.Formatter("added %(headrace_code)s"))
            logging.getLogger("headrace").addHandler(handler)
        """,
    )
    worker, client = site.back_end(app=app)
    client.jobs.add("shop.nothing").result(DEADLINE)
    client.jobs.add("shop.add_handler").result(DEADLINE)
    lines = worker.log().splitlines()
    assert "added worker.job_ended" in lines
    prefix = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3} INFO \[\d+\] job "
    # The added handler prints the fourth line, which the worker does not repeat.
    assert len([line for line in lines if re.match(prefix, line)]) == 3


def test_the_log_level_turns_the_job_lines_off(site):
    worker, client = site.back_end("--log-level=warning")
    client.jobs.add("site.pid").result(DEADLINE)
    client.jobs.add("site.async_pid").result(DEADLINE)
    assert " INFO " not in worker.log()


def test_the_logging_of_the_application_is_kept(site):
    app = write_app(
        site,
        """
        logging.config.dictConfig({
            "version": 1,
            "formatters": {"own": {"format": "own %(headrace_code)s"}},
            "handlers": {"own": {"class": "logging.StreamHandler", "formatter": "own"}},
            "root": {"level": "INFO", "handlers": ["own"]},
        })
        @app.task
        def nothing(): pass
        """,
    )
    worker, client = site.back_end(app=app)
    client.jobs.add("shop.nothing").result(DEADLINE)
    wait_for(lambda: worker.log().endswith("\n"))
    lines = worker.log().splitlines()
    assert {"own worker.ready", "own worker.job_started", "own worker.job_ended"} <= set(lines)
    assert all(line.startswith("own ") for line in lines)


def test_the_relay_reads_the_table_of_the_app(site):
    (site.folder / "shop.py").write_text(
        "import headrace\napp = headrace.App('shop', table='mine')\n@app.task\ndef one(): return 1"
    )
    with contextlib.closing(sqlite3.connect(site.folder / "shop.db", timeout=DEADLINE)) as db:
        with db:
            headrace.outbox.create(db, table="mine")
            id = headrace.outbox.add(db, "shop.one", table="mine")
        _, client = site.back_end("--database=sqlite:shop.db", app="shop:app")
        assert client.jobs.handle(id, DEADLINE).result(DEADLINE) == 1


def test_a_fork_and_another_app_enqueue_at_the_node_of_the_worker(site):
    app = write_app(
        site,
        """
        import multiprocessing
        @headrace.App("mail").task
        def send(): ...
        @app.task(max_attempts=1)
        def start() -> int:
            send.using(now=True).enqueue()
            fork = multiprocessing.get_context("fork").Process(target=send.enqueue)
            fork.start()
            fork.join()
            return fork.exitcode
        """,
    )
    _, client = site.back_end(app=app, env={"HEADRACE_NODE": f"tcp://127.0.0.1:{closed_port()}"})
    assert client.jobs.add("shop.start").result(DEADLINE) == 0
    assert client.jobs.count(topic="mail.send") == 2


def test_a_task_can_use_a_fork_server_which_is_the_default_of_python_3_14(site):
    app = write_app(
        site,
        """
        import multiprocessing
        @app.task
        def square(n: int) -> int:
            return n * n
        @app.task(max_attempts=1)
        def start() -> list[int]:
            with multiprocessing.get_context("forkserver").Pool(1) as pool:
                return pool.map(square, [2, 3])
        """,
    )
    _, client = site.back_end(app=app)
    assert client.jobs.add("shop.start").result(DEADLINE) == [4, 9]


def test_a_worker_says_once_that_it_waits_for_its_sqlite_file(site):
    worker, client = site.back_end("--database=sqlite:shop.db", "--database=sqlite:never.db")
    file = site.folder / "shop.db"
    assert not file.exists()
    with contextlib.closing(sqlite3.connect(file, timeout=DEADLINE)) as db, db:
        headrace.outbox.create(db)
        id = headrace.outbox.add(db, "site.pid")
    client.jobs.handle(id, timeout=DEADLINE).result(DEADLINE)
    worker.terminate()
    assert worker.wait() == 0
    assert worker.log().count("shop.db") == worker.log().count(f"{file} does not exist yet") == 1


def test_a_job_that_is_added_by_its_topic_gets_the_options_of_the_task(site, node):
    early = node.jobs.add("shop.charge")
    code = """
        @app.task(max_attempts=1, queue="billing", priority=8)
        def charge() -> None:
            raise RuntimeError("declined")
    """
    site.start("--node", node.endpoint, app=write_app(site, code))
    late = node.jobs.add("shop.charge")
    for job in early, late:
        with pytest.raises(headrace.JobFailed, match="declined"):
            job.result(DEADLINE)
        assert job.info().attempt == 1
    assert (late.info().queue, late.info().priority) == ("billing", 8)
