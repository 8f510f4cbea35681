# mypy: allow-subclassing-any, disable-error-code="import-untyped"
"""The command `manage.py headrace_worker`."""

from __future__ import annotations

import sys
from argparse import ArgumentParser
from typing import Any

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError

from ...._headrace import Invalid
from ...._worker import command, options, reloader
from ... import _project
from ..._backend import Backend
from ..._framework import backends


class Command(BaseCommand):
    help = (
        "Run the project's tasks and relay its outbox until SIGINT or SIGTERM. With --data, the "
        "worker stores the jobs. Otherwise it joins a running node."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "--backend",
            default="default",
            metavar="ALIAS",
            help='The entry of TASKS to serve. Default: "default".',
        )
        options.add_options(parser)

    def handle(self, *args: object, backend: str, **given: Any) -> None:
        if backend not in backends or not isinstance(backends[backend], Backend):
            raise CommandError(
                f'TASKS["{backend}"] is no Headrace backend; set its BACKEND to '
                '"headrace.django.Backend", or choose another entry with --backend'
            )
        if settings.SETTINGS_MODULE is None:
            raise CommandError(
                "the worker's processes cannot see settings.configure(); move the settings to a "
                "module, and name it in DJANGO_SETTINGS_MODULE"
            )
        # The reloader must outlive an error in a task's module, so only its worker imports them.
        if not given["reload"] or reloader.is_under_reloader():
            _check_project(backend)
        given["app"] = f"{_project.__name__}:{backend}"
        if code := command.run(
            lambda: options.from_values(given),
            lambda node: _project.load(backend).prepare(node, order=given["database_order"]),
        ):
            sys.exit(code)


def _check_project(backend: str) -> None:
    try:
        project = _project.load(backend)
    except Invalid as error:
        raise CommandError(str(error)) from None
    if not project._consumed_tasks:
        raise CommandError(
            "the project has no tasks; declare them in the module `tasks` of an installed "
            "app, or list their modules in the backend's option IMPORTS"
        )
