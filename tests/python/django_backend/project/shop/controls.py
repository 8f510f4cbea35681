"""Tasks with templates and `retry_on`, and a failure hook. A test names this module in IMPORTS."""

import json
import os

from headrace.django import on_failure, task_options

from .compat import task


@task(takes_context=True)
@task_options(key="customer-{customer}", unique="{order}", retry_on=OSError)
def charge(context, order, customer="guest"):
    raise OSError("reset") if order == 1 else ValueError("declined")


@task
@task_options(schedule="@yearly", key="report-{region}")
def report(region="north"):
    raise ValueError("no data")


@on_failure
def note(failure):
    report.enqueue("again")
    with open(os.path.join(os.environ["SITE_FOLDER"], "failures"), "a") as file:
        file.write(json.dumps([failure.attempts, failure.arguments]) + "\n")
