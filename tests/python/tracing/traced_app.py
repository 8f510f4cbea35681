"""Tasks for the tests of traces and errors. The variable OBSERVE chooses the SDK to set up."""

# ruff: noqa: PLC0415 - each worker imports only the SDK of its test

import asyncio
import collections
import logging
import os
import signal
import time

import headrace

app = headrace.App("shop")
runs = collections.Counter()


def tracer_provider(endpoint=None):
    from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import BatchSpanProcessor

    provider = TracerProvider()
    exporter = OTLPSpanExporter(endpoint and f"{endpoint}/v1/traces")
    provider.add_span_processor(BatchSpanProcessor(exporter, schedule_delay_millis=50))
    return provider


def start_sentry():
    import sentry_sdk
    from headrace.sentry import HeadraceIntegration
    from sentry_sdk.integrations.logging import LoggingIntegration

    # At this level, the logging integration would report every failed attempt.
    integrations = [LoggingIntegration(event_level=logging.WARNING), HeadraceIntegration()]
    rate = 1.0 if os.environ.get("SENTRY_TRACES") else None
    sentry_sdk.init(
        integrations=integrations, traces_sample_rate=rate, auto_enabling_integrations=False
    )
    sentry_sdk.set_tag("site", "north")


if os.environ.get("OBSERVE") == "otel":
    from headrace import otel

    otel.instrument(tracer_provider=tracer_provider())
    otel._PROMPT_SECONDS = float(os.environ["PROMPT_SECONDS"])
elif os.environ.get("OBSERVE") == "sentry":
    start_sentry()


def current_context():
    from opentelemetry import baggage, trace

    span = trace.get_current_span().get_span_context()
    return {"span": f"{span.span_id:016x}", "baggage": dict(baggage.get_all())}


@app.task
def order(card: str) -> str:
    return mail.enqueue().id


@app.task
async def mail(pause: float = 0) -> dict:
    await asyncio.sleep(pause)
    return current_context()


@app.task
def order_and_fail() -> list[str]:
    jobs = [misbehave.enqueue("hand_back", "raise", "give_up"), fail_later.enqueue("a")]
    return [job.id for job in jobs]


@app.task
def look() -> dict:
    return current_context()


@app.task
def split() -> headrace.Workflow[dict]:
    return headrace.gather(look.bind(), look.bind()).then(mail.bind())


@app.task(max_attempts=3)
def misbehave(*steps: str) -> None:
    """Takes one step in each run in this process, and succeeds after the last step."""
    job = headrace.current_job()
    runs[job.id] += 1
    logging.getLogger("shop").info("run %d of %s", runs[job.id], job.id)
    match steps[runs[job.id] - 1 : runs[job.id]]:
        case ("raise",):
            raise ValueError("card 4711 was declined")
        case ("retry",):
            raise headrace.Retry(after=0)
        case ("hand_back",):
            raise headrace.HandBack
        case ("give_up",):
            raise headrace.GiveUp("no stock")
        case ("cancel",):
            raise headrace.Cancel("no such order")
        case ("log",):
            logging.getLogger("shop").error("the task's own error")
        case ("crash",):
            os.kill(os.getpid(), signal.SIGKILL)


@app.task(retry_on=OSError)
async def fail_later(name: str) -> None:
    import sentry_sdk

    sentry_sdk.set_tag("name", name)
    await asyncio.sleep(0.05)
    raise KeyError(name)


@app.task(max_attempts=1)
def hang() -> None:
    time.sleep(600)


@app.task(max_attempts=1)
async def wait() -> None:
    headrace.current_job().progress(1)
    await asyncio.sleep(600)
