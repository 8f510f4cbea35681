# mypy: allow-subclassing-any, disable-error-code="import-untyped"
"""The Django app, which provides the migration and the command `headrace_worker`."""

from django.apps import AppConfig

from . import _framework


class HeadraceConfig(AppConfig):
    name = "headrace.django"
    label = "headrace"

    def ready(self) -> None:
        # The import registers the checks of the backends, so the backport need not be an app.
        _framework.module("checks")
