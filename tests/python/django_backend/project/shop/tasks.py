import asyncio
import logging
import os
import time
from decimal import Decimal

import headrace
from asgiref.sync import sync_to_async
from django.db import connection
from django.dispatch import receiver
from headrace.django import task_options

from .compat import signals, task

app = headrace.App("shop")


class Declined(Exception):
    pass


@task
def echo(*args, **kwargs):
    return {"args": args, "kwargs": kwargs, "keys": {1: 2}}


@task(priority=100, queue_name="emails")
def urgent_mail(to):
    if to is None:
        urgent_mail.func()


@task
def decline():
    raise Declined("no credit")


@task
def unserializable():
    return object()


@task_options(max_attempts=2)
@task
def unstorable(kind):
    results = {"large": "x" * 17 * 2**20, "int": [2**64], "text": {"a": "\ud800"}}
    return (results | {"object": object(), "bytes": b"\xff"})[kind]


@task_options(max_attempts=3)
@task(takes_context=True)
def third_time_lucky(context):
    if context.attempt == 1:
        raise headrace.Retry(after=0)
    if context.attempt == 2:
        raise ValueError("x" * 100_000)
    return [error.exception_class_path for error in context.task_result.errors]


@task
@task_options(max_attempts=3)
def cancel():
    raise headrace.Cancel("never")


@task_options(max_attempts=3)
@task
async def cancel_in_group():
    async with asyncio.TaskGroup():
        raise headrace.Cancel("never")


@task
def log():
    logging.getLogger("shop.tasks").warning("a warning of the shop")
    logging.getLogger("shop.tasks").info("a detail of the shop")
    logging.getLogger("django.request").warning("a warning of Django")
    logging.getLogger("library").warning("a warning of a library")


@task
def idle():
    while not headrace.current_job().stopping:
        time.sleep(0.01)


@task
async def aidle():
    await asyncio.Event().wait()


@task_options(schedule="0 3 1 1 *")
@task(takes_context=True)
def yearly(context):
    return context.task_result.id


@task_options(unique="one")
@task
def wait_for_stop():
    while not headrace.current_job().stopping:
        time.sleep(0.01)
    raise headrace.HandBack


def ask_database():
    with connection.cursor() as cursor:
        cursor.execute("SELECT 7")
        return cursor.fetchone()[0]


@task
def query():
    return ask_database()


@task
async def aquery(fail=False):
    if fail:
        raise Declined("no credit")
    return await sync_to_async(ask_database)()


@app.task(schedule="0 4 1 1 *")
def typed(amount: Decimal = Decimal(1)) -> Decimal:
    return amount * ask_database()


@task_options(max_attempts=2)
@task
def follow_up_in(queue):
    typed.using(queue=queue).enqueue()
    return "returned"


@task
async def afollow_up_in(queue):
    return headrace.current_job().add(typed.topic, queue=queue)


@task
def hang():
    time.sleep(3600)


@task
def crash():
    os.kill(os.getpid(), 9)


def undeclared():
    return "ran"


@receiver([signals.task_enqueued, signals.task_started, signals.task_finished])
def record(signal, sender, task_result, **kwargs):
    name = next(name for name, value in vars(signals).items() if value is signal)
    with open(os.path.join(os.environ["SITE_FOLDER"], task_result.id), "a") as file:
        print(name, sender.__name__, task_result.status, file=file)
