"""Times as `date` and PostgreSQL write them, in every place that parses a time."""

import json
import sqlite3
from contextlib import closing
from datetime import datetime, time, timedelta, timezone

import pytest
from headrace import outbox
from headrace._times import as_isoformat
from headrace._values.scalars import DateTime, Time
from processes import run

NINE = datetime(2999, 1, 1, 9, tzinfo=timezone.utc)
QUARTER = timedelta(milliseconds=250)
TIMES = {
    "2999-01-01T09:00:00+0000": NINE,
    "2999-01-01 09:00:00+00": NINE,
    "2999-01-01 14:30:00 +0530": NINE,
    "2999-01-01 01:00:00.25-08": NINE + QUARTER,
    "2999-01-01T09:00:00,250000000+00:00": NINE + QUARTER,
    "2999-01-01 09:53:28+00:53:28": NINE,
}
SHORT_TIMES = {"2999-01-01 10:00+01": NINE, "2999-01-01 09:00:00 UTC": NINE}


@pytest.mark.parametrize(("text", "meant"), (TIMES | SHORT_TIMES).items())
def test_a_task_reads_the_time_on_every_version_of_python(text, meant):
    value = DateTime().decode(text)
    assert value == meant
    assert Time().decode(text[11:]).isoformat() == value.timetz().isoformat()
    # Python 3.10 reads only what isoformat() writes.
    assert as_isoformat(text) == value.isoformat(text[10], "microseconds")


def test_a_task_gets_a_time_without_an_offset_as_a_naive_time():
    assert DateTime().decode("2999-01-01 09:00:00.25") == (NINE + QUARTER).replace(tzinfo=None)
    assert Time().decode("09:00") == time(9)


@pytest.mark.slow
def test_jobs_schedules_and_the_command_line_read_the_times(node):
    for text, meant in (TIMES | SHORT_TIMES).items():
        assert node.jobs.add("t", not_before=text).info().not_before == meant
        assert node.schedules.set("once", f"at {text}", job="t", tz="Asia/Tokyo").next == [meant]
        added = run("job", "add", "t", "--node", node.endpoint, "--not-before", text)
        assert node.jobs.get(added.stdout.strip()).not_before == meant


def test_an_outbox_row_may_hold_the_times(node, tmp_path):
    with closing(sqlite3.connect(tmp_path / "shop.db")) as db:
        outbox.create(db)
        rows = {outbox.add(db, "t", key=text): text for text in TIMES}
        for text in TIMES:
            db.execute(
                "UPDATE headrace_outbox SET params = ?, options = ? WHERE instr(options, ?)",
                (
                    json.dumps({"at": {"$time": text}}),
                    json.dumps({"typed": True, "not_before": text}),
                    text,
                ),
            )
        db.commit()
    assert outbox.Relay(node, f"sqlite:{tmp_path / 'shop.db'}").once() == len(TIMES)
    for id, text in rows.items():
        job = node.jobs.get(id)
        assert job.params["at"] == job.not_before == TIMES[text]
