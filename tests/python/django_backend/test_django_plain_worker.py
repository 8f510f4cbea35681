"""`headrace worker` manages the connections of a project that has no Headrace backend."""

import postgres
import pytest
from django_site import postgresql
from worker_site import DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixtures are arguments

APP = """
import sys
sys.modules["django_tasks"] = None
import django, headrace
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connection

settings.configure(DATABASES=%r)
django.setup()
app = headrace.App("shop", defaults={"max_attempts": 1})

@app.task
def query() -> int:
    with connection.cursor() as cursor:
        cursor.execute("SELECT 7")
        return cursor.fetchone()[0]

@app.task
async def aquery() -> int:
    return await sync_to_async(query.function)()

@app.task
def render() -> int:
    return 7
"""


def start(site, databases):
    (site.folder / "shop.py").write_text(APP % databases)
    return site.back_end(app="shop:app")


@pytest.mark.ci
@pytest.mark.skipif(postgres.PROGRAMS is None, reason=postgres.MISSING)
def test_jobs_lose_no_attempt_when_the_database_restarts(site):
    topics = "shop.query", "shop.aquery"
    with postgres.Server() as server:
        worker, client = start(site, {"default": postgresql(server, CONN_MAX_AGE=None)})
        assert [client.jobs.add(topic).result(DEADLINE) for topic in topics] == [7, 7]
        server.stop()
        jobs = [client.jobs.add(topic) for topic in topics]
        worker.wait_for_log("the database default is unreachable")
        server.start()
        assert [job.result(DEADLINE) for job in jobs] == [7, 7]


@pytest.mark.parametrize("has_database", [False, True])
def test_a_worker_that_never_uses_the_database_does_not_wait_for_it(site, has_database):
    unreachable = {"ENGINE": "django.db.backends.sqlite3", "NAME": "missing/shop.db"}
    worker, client = start(site, {"default": unreachable} if has_database else {})
    assert client.jobs.add("shop.render").result(DEADLINE) == 7
    if has_database:
        client.jobs.add("shop.query", max_attempts=2)
        worker.wait_for_log("the database default is unreachable")
