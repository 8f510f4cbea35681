"""A backend for Django's tasks framework, which commits each job with your transaction.

    INSTALLED_APPS = [..., "headrace.django"]
    TASKS = {"default": {"BACKEND": "headrace.django.Backend"}}

Run `manage.py migrate`, and then `manage.py headrace_worker --data DIR`. See docs/guides/django.md.
"""

from ._backend import Backend
from ._declarations import task_options
from ._failure_hooks import on_failure

__all__ = ["Backend", "on_failure", "task_options"]
