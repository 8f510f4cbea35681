"""Tasks about the order and the size of values, and a task that enqueues its next run."""

import time

from headrace.django import task_options

from .compat import task


@task
def echo(value, **more):
    return [value, more]


@task
@task_options(unique="{order}")
def poll(order, is_last):
    if not is_last:
        following = poll.enqueue(order, True)
        while following.status == "READY":  # This run holds the key until the row is relayed.
            time.sleep(0.02)
            following.refresh()
        return following.id
    return "last"
