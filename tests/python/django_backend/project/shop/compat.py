"""The names of Django's tasks framework, from Django 6 or from the backport."""

import django

if django.VERSION >= (6,):
    from django.tasks import exceptions, signals, task, task_backends
else:
    from django_tasks import exceptions, signals, task, task_backends

__all__ = ["exceptions", "signals", "task", "task_backends"]
