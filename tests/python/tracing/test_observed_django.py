"""A Django project with both SDKs."""

import sys
from pathlib import Path

import pytest
from collectors import Errors, Traces

sys.path.append(str(Path(__file__).parents[1] / "django_backend"))

from django_site import Site  # noqa: E402

pytestmark = pytest.mark.ci

SETUP = """
import logging, sentry_sdk, traced_app
from headrace import otel
from headrace.sentry import HeadraceIntegration
from sentry_sdk.integrations.django import DjangoIntegration
from sentry_sdk.integrations.logging import LoggingIntegration

provider = traced_app.tracer_provider()
otel.instrument(tracer_provider=provider)
others = [DjangoIntegration(), LoggingIntegration(event_level=logging.ERROR)]
sentry_sdk.init(integrations=[*others, HeadraceIntegration()], auto_enabling_integrations=False)
"""


def test_a_django_task_is_traced_and_its_failure_is_reported_once(tmp_path, monkeypatch):
    (tmp_path / "observed.py").write_text(SETUP)
    monkeypatch.setenv("PYTHONPATH", f"{tmp_path}:{Path(__file__).parent}")
    site = Site(tmp_path)
    site.options["IMPORTS"] = ["observed"]
    with Traces() as traces, Errors() as errors:
        for name, value in (traces.environment | errors.environment).items():
            monkeypatch.setenv(name, value)
        id = site.run("""
            from observed import provider
            call_command("migrate", verbosity=0)
            with provider.get_tracer("web").start_as_current_span("request"):
                print(decline.enqueue().id)
        """)
        with site.worker():
            event = errors.wait(id)
        assert errors.events() == [event] and "logger" not in event
        assert event["exception"]["values"][-1]["type"] == "Declined"
        enqueue, process = (traces.one(kind=kind, job=id) for kind in ("PRODUCER", "CONSUMER"))
        assert enqueue.parent == traces.one(name="request").id
        assert process.links == [enqueue.id] and process.is_error
