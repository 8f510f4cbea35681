"""Suggests the right keyword for a wrong one, such as `delay` for Celery's `countdown`."""

from __future__ import annotations

import re
from collections.abc import Iterable

# The keywords of other libraries, and likely guesses. The key holds Headrace's names for the same
# thing, and the first name that the function accepts is suggested.
_SYNONYMS = {
    "data": "data_dir datadir dir directory path store",
    "db": "connection conn session",
    "delay": "countdown defer_by schedule_in",
    "fn": "callback cb func function handler",
    "join node": "address broker broker_url endpoint host seeds servers url",
    "max_attempts": "attempts max_retries max_tries retries retry tries",
    "id": "job_id task_id",
    "not_before": "at defer_until eta run_after run_at schedule_at",
    "parallel threads": "concurrency max_workers workers",
    "state": "status",
    "params": "args kwargs parameters",
    "payload": "body data message",
    "queue": "queue_name routing_key",
    "group": "queue_group",
    "hwm": "prefetch prefetch_count",
    "schedule": "cron crontab run_every",
    "topic topics": "channel subject topic topics",
    "tz": "timezone",
    "unique": "dedup_key idempotency_key queueing_lock",
}

# Options that need more than another name. Each entry applies to the functions that add or define
# jobs, which are those that accept `max_attempts` and `time_limit`.
_JOB_ADVICE = {
    "max_retries": "use max_attempts, which also counts the first attempt",
    "retries": "use max_attempts, which also counts the first attempt",
    "acks_late": "omit it, because a job is always acknowledged after it has run",
    "autoretry_for": "pass retry_on= to the task; without it, every exception is retried",
    "bind": "call headrace.current_job() in the task instead",
    "default_retry_delay": "set the option backoff of the task or of the queue",
    "retry_backoff": "set the option backoff of the task or of the queue",
    "retry_backoff_max": "set the option max_backoff of the task or of the queue",
    "rate_limit": "set the queue's option rate",
}


def hint(keyword: str, known: Iterable[str]) -> str:
    """Returns what to write instead of `keyword`, for a function that accepts `known`."""
    from difflib import get_close_matches  # noqa: PLC0415 - only a wrong call needs it

    names = list(known)
    if {"max_attempts", "time_limit"} <= set(names) and keyword in _JOB_ADVICE:
        return _JOB_ADVICE[keyword]
    synonyms = [
        name
        for ours, theirs in _SYNONYMS.items()
        if keyword in theirs.split()
        for name in ours.split()
        if name in names
    ]
    if similar := synonyms or get_close_matches(keyword.lower(), names, n=1, cutoff=0.75):
        return f"did you mean {similar[0]!r}?"
    if "params" in names:
        return f"to pass a value to the receiver, use params={{{keyword!r}: ...}}"
    return f"the keywords are {', '.join(names)}" if names else "it takes no keywords"


def unknown_keyword(function_name: str, keyword: str, known: Iterable[str]) -> TypeError:
    """Returns the error for a call with a keyword that is not in `known`.

    `function_name` has no parentheses. The message is one line, and has no argument's value.
    """
    return TypeError(
        f"{function_name}() got an unexpected keyword argument {keyword!r}; {hint(keyword, known)}"
    )


def explain_refusal(error: TypeError, keywords: Iterable[str] | None) -> TypeError:
    """Returns the error to raise instead of pybind11's, which quotes the value of every argument.

    An error that does not come from pybind11 is returned unchanged.
    """
    listing, found, _ = str(error).partition("\nInvoked with: ")
    if not found:
        return error
    function = listing.partition("(")[0]
    if constructor := re.search(r"1\. [\w.]*?(\w+)\(", listing):
        function = constructor[1]
    known = re.findall(r"(?:\(|, )(?!self:)(\w+): ", listing)
    for keyword in keywords or ():
        if keyword not in known and "**kwargs" not in listing:
            return unknown_keyword(function, keyword, dict.fromkeys(known))
    return TypeError(f"{listing}\nInvoked with the keywords: {list(keywords or ())}")
