"""The C++ component writes the same rows as Python, and relays them."""

# ruff: noqa: F811 - a test's argument has the name of the imported fixture

import json
import math
from datetime import datetime, timezone
from pathlib import Path

import pytest
from headrace import Ext, WorkflowSpec, outbox
from processes import PROGRAM, run
from relay_site import each, quiet_server  # noqa: F401 - two fixtures

pytestmark = pytest.mark.ci

WRITER = Path(PROGRAM).with_name("use_database")  # tests/system/consumer/use_database.cc


def write_rows(db):
    time, headers = datetime(2100, 1, 1, tzinfo=timezone.utc), {"h": "v"}
    typed = {"$own": b"\xff", "at": time, "ext": Ext(5, b"x"), "list": [-math.inf, b"", None]}
    plain = {"$n": 1.0, "max": 2**64 - 1, "text": "é'\n"}
    options = {"priority": 7, "not_before": time, "time_limit": 1.5, "tags": ["a", "b"]}
    outbox.add(db, "größe", plain, b"\0\xff", headers=headers, **options)
    outbox.publish(db, "paid", typed, headers=headers, retain=True)
    leaf = WorkflowSpec({"topic": "leaf", "payload": b"x"})
    left = WorkflowSpec({"topic": "left", "params": typed}, [leaf])
    rules = {"on_failure": "stop", "on_error": {"topic": "alarm"}, "delay": 2}
    parts = [left, WorkflowSpec({"topic": "right"})]
    outbox.add_workflow(db, WorkflowSpec({"topic": "root"}, parts, **rules))
    outbox.add(db, "last")
    db.commit()


def canonical(text):
    """Keeps the difference between 1 and 1.0, but not between two spellings of a time."""
    return text and json.dumps(json.loads(text), sort_keys=True).replace("+00:00", ".000000Z")


def rows_in(shop, state):
    for kind, topic, params, options, payload in shop.sql(
        "SELECT kind, topic, params, options, payload FROM headrace_outbox "
        f"WHERE state = '{state}' ORDER BY seq"
    ):
        body = list(map(canonical, payload.splitlines())) if kind == "workflow" else payload
        yield kind, topic, canonical(params), canonical(options), body


@pytest.mark.skipif(not WRITER.exists(), reason="build the target use_database")
def test_cpp_writes_the_rows_of_python_in_the_open_transaction(each):
    @each(["psycopg", "sqlite3"])
    def _(shop):
        shop.create(tables=False)
        assert run(shop.url, program=WRITER).stdout == f"{1:016x}{2:016x}\n"
        write_rows(shop.session())
        assert list(rows_in(shop, "SENT")) == list(rows_in(shop, "PENDING"))
