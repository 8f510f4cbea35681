"""Turns a workflow into one row of the outbox table, whose payload has a JSON line for each job."""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping
from datetime import datetime
from typing import Any

from .. import _headrace
from .._workflow_spec import WorkflowSpec
from .fixed_times import with_fixed_times
from .row import Row, option_to_json, row_id, to_typed

_native: Any = _headrace

_encode = json.JSONEncoder(allow_nan=False, separators=(",", ":")).encode


def make_workflow_row(workflow: WorkflowSpec, now: datetime | None = None) -> Row:
    """Returns the row, or raises Invalid for a workflow that a relay would mark as DEAD.

    The durations count from `now`, or else from when the row is relayed.
    """
    _native._check_workflow(workflow, False)  # Also limits the walk below.
    lines: list[str] = []
    pending: list[tuple[WorkflowSpec, int | None]] = [(workflow, None)]
    while pending:
        spec, parent = pending.pop()
        more = "" if parent is None else f',"parent":{parent}'
        if spec.on_failure != "fail":
            more += f',"on_failure":"{spec.on_failure}"'
        if spec.delay or spec.not_before:
            start = with_fixed_times({"delay": spec.delay, "not_before": spec.not_before}, now)
            for name, value in _native._row_options(start).items():
                more += f',"workflow_{name}":{json.dumps(value, default=option_to_json)}'
        if spec.on_error is not None:
            more += f',"on_error":{{{_members(spec.on_error, now)}}}'
        lines.append(f"{{{_members(spec.job, now)}{more}}}")
        pending += ((part, len(lines)) for part in reversed(spec.parts))
    id, topic = row_id(workflow.job.get("id")), workflow.job["topic"]
    payload = "\n".join(lines).encode()
    _native._check_row(id, "workflow", topic, None, None, payload)
    return Row(id, "workflow", topic, None, None, payload)


def _members(job: Mapping[str, Any], now: datetime | None) -> str:
    """Returns the members of a job's JSON object, without the braces."""
    options = {
        name: value for name, value in with_fixed_times(job, now).items() if value is not None
    }
    line = {"topic": options.pop("topic"), "params": dict(options.pop("params", {}))}
    if payload := bytes(options.pop("payload", b"")):
        line["payload"] = {"$bytes": base64.b64encode(payload).decode()}
    options.pop("id", None)  # The row has the root's ID.
    options.pop("level", None)  # A workflow is always stored at the level disk.
    if options:
        line |= json.loads(json.dumps(_native._row_options(options), default=option_to_json))
    try:
        return _encode(line)[1:-1]
    except (TypeError, ValueError):
        return _encode(line | {"params": to_typed(line["params"]), "typed": True})[1:-1]
