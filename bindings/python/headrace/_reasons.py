"""The internal reasons that tell errors of one class apart, as in core/base/reason.h."""

BATCH_TOO_LARGE = 3
COMMIT_TOO_LARGE = 4
OTHER_VERSION = 10


def reason_of(error: BaseException) -> int:
    return getattr(error, "_reason", 0)
