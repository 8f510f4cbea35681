"""Django's tasks framework: `django.tasks` from Django 6 on, and before that its backport."""

from __future__ import annotations

from importlib import import_module
from importlib.util import find_spec
from typing import Any

_PACKAGE = "django.tasks" if find_spec("django.tasks") else "django_tasks"
if not find_spec(_PACKAGE):
    raise ImportError(
        "headrace.django needs Django 6, or Django 5.2 with the backport: pip install django-tasks"
    )


def module(name: str) -> Any:
    return import_module(f"{_PACKAGE}.{name}")


base = module("base")
exceptions = module("exceptions")
signals = module("signals")
BaseTaskBackend = module("backends.base").BaseTaskBackend
backends = import_module(_PACKAGE).task_backends
