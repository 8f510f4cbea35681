from headrace.django import task_options

from .compat import task


@task_options(schedule="0 3 * * *")
@task
def report(day):
    return day
