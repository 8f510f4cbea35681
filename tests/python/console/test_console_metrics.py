"""The troubles that the console serves to Prometheus."""

from __future__ import annotations

from pathlib import Path

import pytest
from commands import complaint
from consoles import Server
from processes import Daemon, run
from scraping import needs_promtool, promtool, samples
from waiting import first_that, wait_for

pytestmark = pytest.mark.ci

SERIES = 'headrace_trouble{code="jobs.failed",severity="warning",subject="default"}'


@needs_promtool
def test_the_metrics_token_lasts_and_opens_only_the_troubles(tmp_path: Path) -> None:
    file = tmp_path / "token"
    option = ("--metrics-token-file", str(file))
    with Daemon("--data", str(tmp_path / "data")) as daemon:
        assert "same" in complaint("console", *option, "--token-file", str(file), code=2)
        bearer = f"Bearer {file.read_text().strip()}"
        with Server(daemon) as server:
            assert server.request("/metrics")[0].status == 200
            for wrong in ("", "Bearer ", bearer):
                assert server.request("/metrics", Authorization=wrong)[0].status == 401
        with Server(daemon, *option, timeout="2s") as server:
            assert server.ask("/api/status", Authorization=bearer)[0] == 401
            assert server.ask("/api/sign-in", "{}", Authorization=bearer)[0] == 401
            run("job", "add", "frame", "--expires", "1ms", "--node", daemon.endpoint)
            text = first_that(
                lambda text: SERIES.encode() in text,
                lambda: server.request("/metrics", Authorization=bearer)[1],
            ).decode()
            assert samples(text)[SERIES] == 1
            promtool("check", "metrics", text=text)
            daemon.stop()
            wait_for(lambda: server.request("/metrics")[0].status >= 503)
