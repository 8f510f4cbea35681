"""Sets up logging, unless the application has done so."""

from __future__ import annotations

import logging

_FORMAT = "%(asctime)s %(levelname)s [%(process)d] %(message)s"


def configure(level: str | None) -> None:
    """Call this after the application's code has had its chance to configure logging."""
    logger = logging.getLogger("headrace")
    # By default, logging.config disables the loggers that exist before the application's import.
    logger.disabled = False
    if level is not None:
        logger.setLevel(level)
    if logger.hasHandlers():
        return
    handler = logging.StreamHandler()
    # The worker's processes would each report that they have met all the others.
    handler.addFilter(lambda record: getattr(record, "headrace_code", None) != "member.met")
    logging.basicConfig(level=level or logging.INFO, format=_FORMAT, handlers=[handler])
