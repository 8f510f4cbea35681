"""A gateway with its token file, and a small HTTP client for it."""

import http.client
import json
import signal
from urllib.parse import urlsplit

from processes import DEADLINE, Program, run


def add_token(path, name, *options):
    """Appends a token to the file, and returns its secret."""
    made = json.loads(run("gateway", "token", name, "--json", *options).stdout)
    with open(path, "a") as file:
        file.write(made["entry"])
    return made["secret"]


class Stream:
    """An open response."""

    def __init__(self, connection, response):
        self.connection, self.response = connection, response

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.response.close()
        self.connection.close()

    def line(self):
        """The next line with its line break, or "" at the end."""
        try:
            return self.response.readline().decode()
        except (ConnectionError, http.client.IncompleteRead):
            return ""

    def next(self):
        """The next line of a worker's stream that is no ping, or None at the end."""
        for _ in range(int(DEADLINE / 2)):
            line = json.loads(self.line() or "null")
            if line != {"type": "ping"}:
                return line
        raise AssertionError("the stream has only pings")


class Caller:
    """Makes requests with one token. A body that is not bytes is sent as JSON."""

    def __init__(self, url, secret):
        self.url, self.secret = url, secret

    def open(self, path, body=None, *, status=200, headers=None, method=None):
        connection = http.client.HTTPConnection(urlsplit(self.url).netloc, timeout=DEADLINE + 10)
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
        token = {"Authorization": f"Bearer {self.secret}"} if self.secret else {}
        method = method or ("GET" if body is None else "POST")
        connection.request(method, path, body, token | (headers or {}))
        stream = Stream(connection, connection.getresponse())
        if status not in (None, got := stream.response.status):
            with stream:
                raise AssertionError(f"{method} {path} has status {got}: {stream.line()[:2000]}")
        return stream

    def call(self, path, body=None, **options):
        """Returns the answer's JSON. A request with a body is a POST."""
        with self.open(path, body, **options) as stream:
            return json.load(stream.response)

    def status(self, path, body=None, **options):
        with self.open(path, body, status=None, **options) as stream:
            return stream.response.status

    def add(self, topic, **job):
        return self.call("/v1/jobs", {"topic": topic, **job})["id"]

    def job(self, job_id, wait=0):
        return self.call(f"/v1/jobs/{job_id}?wait={wait}")

    def work(self, *topics, parallel=1, query="", **keys):
        """Returns a worker's stream. Its first line is in the attribute `hello`."""
        stream = self.open(f"/v1/work{query}", {"topics": topics, "parallel": parallel, **keys})
        stream.hello = stream.next()
        assert stream.hello["type"] == "hello"
        return stream

    def report(self, line, status=200, **report):
        """Reports on the delivery of a job's line."""
        reports = [{"delivery": line["delivery"], **report}]
        return self.call("/v1/work/reports", {"reports": reports}, status=status)


class Gateway(Program):
    """`headrace gateway`, once it listens. At the end of a `with` block, it must exit with 0."""

    def __init__(self, tokens, endpoint, *arguments, http=0, **options):
        common = ("--tokens", tokens, "--node", endpoint, "--http", http, "--json")
        super().__init__("gateway", *common, *arguments, **options)
        with self.starting():
            self.url = json.loads(self.line())["url"]

    def caller(self, secret):
        return Caller(self.url, secret)

    def reload(self):
        """Sends SIGHUP, and returns the line of the log that has the outcome."""
        self.send_signal(signal.SIGHUP)
        return self.stderr.line_with("the reload has")

    def _stop_at_exit(self):
        assert self.stop() == 0, self.report()
