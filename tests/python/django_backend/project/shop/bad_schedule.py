import sys

from headrace.django import task_options

from .compat import task


# Python 3.14 evaluates the annotation only when it is read, and the check must not read it.
@task_options(schedule="0 3 * * *")
@task
def report(day: Missing if sys.version_info >= (3, 14) else "Missing"):  # noqa: F821
    return day
