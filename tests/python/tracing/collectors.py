"""Servers on loopback that receive what the SDKs of OpenTelemetry and Sentry send."""

import gzip
import json
from types import SimpleNamespace

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status
from receiving_servers import WebServer
from waiting import wait_for

DEADLINE = 60


def decoded(span):
    values = {one.key: getattr(one.value, one.value.WhichOneof("value")) for one in span.attributes}
    return SimpleNamespace(
        name=span.name,
        kind=Span.SpanKind.Name(span.kind).removeprefix("SPAN_KIND_"),
        trace=span.trace_id.hex(),
        id=span.span_id.hex(),
        parent=span.parent_span_id.hex(),
        links=[link.span_id.hex() for link in span.links],
        is_error=span.status.code == Status.STATUS_CODE_ERROR,
        attributes=values,
        job=values.get("messaging.message.id"),
        outcome=values.get("messaging.headrace.outcome"),
        text=str(span),
    )


class Traces(WebServer):
    """A collector for OTLP over HTTP."""

    def __init__(self):
        super().__init__()
        self._spans = []

    @property
    def environment(self):
        return {
            "OTEL_EXPORTER_OTLP_ENDPOINT": self.url,
            "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
            "OTEL_METRICS_EXPORTER": "none",
            "OTEL_LOGS_EXPORTER": "none",
        }

    def spans(self):
        while self.requests:
            message = ExportTraceServiceRequest.FromString(self.requests.pop(0).body)
            for resource in message.resource_spans:
                self._spans += [decoded(one) for each in resource.scope_spans for one in each.spans]
        return self._spans

    def wait(self, count, **fields):
        """Returns the spans with these fields, of which there must be exactly `count`."""

        def found():
            return [one for one in self.spans() if fields.items() <= vars(one).items()]

        wait_for(lambda: len(found()) >= count, DEADLINE, lambda: f"{fields}: {found()}", 0.05)
        assert len(found()) == count
        return found()

    def one(self, **fields):
        return self.wait(1, **fields)[0]

    def attempts(self, job, count=1):
        spans = self.wait(count, kind="CONSUMER", job=job.id)
        return sorted(spans, key=lambda span: span.attributes["messaging.headrace.attempt"])


class Errors(WebServer):
    """Takes the place of Sentry's server."""

    @property
    def environment(self):
        return {"SENTRY_DSN": f"http://key@{self.address}/1"}

    def _items(self):
        return (
            json.loads(line)
            for request in list(self.requests)
            for line in gzip.decompress(request.body).splitlines()[1:]
        )

    def events(self):
        return [item for item in self._items() if "event_id" in item]

    def spans(self, id):
        spans = [span for item in self._items() for span in item.get("items", [])]
        return [
            one
            for one in spans
            if one["attributes"].get("messaging.message.id", {}).get("value") == id
        ]

    def of(self, id):
        """Leaves out the warnings of Headrace that a test turns into events."""
        events = [one for one in self.events() if one.get("logger") != "headrace"]
        return [one for one in events if one.get("tags", {}).get("headrace.job_id") == id]

    def wait(self, id):
        return wait_for(lambda: self.of(id), DEADLINE, f"a report of job {id}", 0.05)[0]
