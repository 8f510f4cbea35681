"""Sends text messages. The queue enforces the rate limit, so this worker never sleeps."""

from datetime import datetime, timezone

import headrace


def call_provider(customer: int, text: str, idempotency_key: str) -> datetime:
    """Stands in for the API of an SMS provider, and returns the time of sending."""
    return datetime.now(timezone.utc)


def send_sms(job: headrace.RunningJob) -> datetime:
    # After a crash, the job runs again with the same ID, so the provider can ignore the repeat.
    return call_provider(job.params["customer"], job.params["text"], idempotency_key=job.id)


with headrace.Node(join=["tcp://127.0.0.1:7420"]) as node:
    node.consume("sms.send", send_sms, parallel=4)
    print("waiting for jobs")
    node.run()
