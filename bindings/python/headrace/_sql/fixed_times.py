"""Turns the durations of a job into times, so that they also count while its row awaits a relay."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any

from .. import _headrace

_native: Any = _headrace

_OPTION_FOR_TIME = {"delay": "not_before", "expires": "expires", "deadline": "deadline"}


def with_fixed_times(options: Mapping[str, Any], now: datetime | None) -> Mapping[str, Any]:
    """Counts the durations from `now`. Without `now` or a duration, returns `options` itself."""
    given = {name: options[name] for name in _OPTION_FOR_TIME if options.get(name) is not None}
    if now is None or not given:
        return options
    fixed = dict(options)
    for name, seconds in _native._row_options(given).items():
        if isinstance(seconds, int | float):
            del fixed[name]
            fixed[_OPTION_FOR_TIME[name]] = now + timedelta(seconds=seconds)
    return fixed
