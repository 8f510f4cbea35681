"""Tells the processes of one worker apart."""

import os

VARIABLE = "HEADRACE_PROCESS_INDEX"


def process_index() -> int:
    """Returns the index of this worker process, from 0 to `--processes` - 1, such as for a GPU.

    A process that replaces another gets the same index. You can read the index as early as the
    import of your app. In the worker's parent process and outside a worker, the index is 0.
    """
    return int(os.environ.get(VARIABLE) or 0)
