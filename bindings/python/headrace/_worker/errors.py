"""The errors with which the worker exits."""


class WorkerError(Exception):
    """The worker cannot run. The command prints the message and exits with code 1."""


class UsageError(WorkerError):
    """The command line is wrong. The command prints the message and exits with code 2."""
