"""Runs the tasks of an app in a test, without a worker. See docs/guides/tasks.md.

With pytest, use the fixture `headrace_app`. With another framework, use `with AppTester()`.
"""

from ._job import QueuedJob
from ._tester import AppTester

__all__ = ["AppTester", "QueuedJob"]
