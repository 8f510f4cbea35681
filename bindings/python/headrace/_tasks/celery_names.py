"""Explains what to write instead of an attribute of Celery's app, task or result."""

from __future__ import annotations

from typing import Any

# The keys are the names of Celery's attributes.
_ADVICE = {
    "Task": {
        "delay": "call task.enqueue(...)",
        "apply_async": "call task.using(**options).enqueue(*args, **kwargs)",
        "delay_on_commit apply_async_on_commit": "call task.using(db=session).enqueue(...)",
        "apply run": "call the task itself, as in task(...)",
        "map starmap chunks": "call task.enqueue_many(...)",
        "s si signature subtask": "call task.bind(...), and chain tasks with its then()",
        "retry": "raise headrace.Retry(after=...) in the task",
        "request": "call headrace.current_job() in the task",
        "update_state": "call headrace.current_job().progress(done, of) in the task",
        "name": "use task.topic",
        "AsyncResult": "call app.job(id)",
    },
    "Workflow": {
        "delay apply_async": "call workflow.enqueue()",
        "set": "call workflow.using(**options)",
        "link": "call workflow.then(task)",
        "link_error": "call workflow.on_error(task)",
    },
    "Gathered": {
        "enqueue aenqueue using on_error delay apply_async": (
            "first call then(task), to name the task that waits for the parts"
        ),
    },
    "App": {
        "send_task": "call app.client.jobs.add(topic, params)",
        "AsyncResult": "call app.job(id)",
        "autodiscover_tasks": "name the modules that define your tasks in App(include=[...])",
        "conf config_from_object": "pass the options to App(), @app.task() or `headrace worker`",
        "add_periodic_task on_after_configure": "pass schedule= to @app.task()",
        "control": "use app.client.jobs and app.client.queues",
        "worker_main": "run `headrace worker MODULE:APP`",
    },
    "TaskHandle": {
        "get wait": "call handle.result(timeout)",
        "ready": "use handle.info().done",
        "state status successful failed": "use handle.info().state",
        "revoke": "call handle.stop(), with kill_after=0 for terminate=True",
        "task_id": "use handle.id",
    },
}


def missing_attribute(owner: object, kind: str, name: str) -> Any:
    """The body of `__getattr__()`. Raises AttributeError, with advice if Celery has the name."""
    for names, advice in _ADVICE[kind].items():
        if name in names.split():
            raise AttributeError(
                f"{type(owner).__name__!r} object has no attribute {name!r}; {advice}"
            )
    # This raises Python's own error, which may come from inside a property.
    return object.__getattribute__(owner, name)
