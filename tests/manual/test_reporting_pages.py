"""The pages that list metrics and log messages agree with the product."""

import json
import re
from collections import defaultdict

import pytest
from lookup import find, read, rows, run
from page import ROOT
from processes import Daemon
from waiting import first_that

PRODUCT = ["core", "transport", "nodes", "bindings", "tools/cli", "tools/gateway"]


def sources(*suffixes):
    """The text of each source file of the product without its C++ comment lines, by path."""
    files = [file for folder in PRODUCT for file in (ROOT / folder).rglob("*")]
    return {
        str(file.relative_to(ROOT)): re.sub(r"(?m)^\s*//.*", "", file.read_text())
        for file in files
        if file.suffix in suffixes
    }


def documented(page):
    """The other cells of each row that begins with a name, by that name."""
    # tests/python/operations/test_prometheus.py checks the last section of the metrics page.
    text = read(page).partition("## Series for Prometheus")[0]
    named = [row for row in rows(text) if row[0].startswith("`")]
    table = {row[0].strip("`"): tuple(row[1:]) for row in named}
    assert len(table) == len(named), "a name has two rows"
    return table


# Metrics


@pytest.fixture
def daemon(programs, tmp_path):
    """The endpoint of a daemon that has every part that reports metrics."""
    config = tmp_path / "node.toml"
    config.write_text(f'[[relay]]\ndatabase = "sqlite:{tmp_path / "shop.db"}"\n')
    (tmp_path / "shop.db").touch()
    options = ["--data", tmp_path / "data", "--config", config, "--no-beacon", "--name", "a"]
    with Daemon(*options, program=programs / "headrace") as started:
        created = run(programs, "replicas", "create", "main", "a", "--node", started.endpoint)
        assert created.returncode == 0, created.stderr
        yield started.endpoint


def test_the_metrics_page_lists_what_a_daemon_reports(programs, daemon):
    def metrics():
        answer = run(programs, "metrics", "--json", "--node", daemon)
        assert answer.returncode == 0, answer.stderr
        return {one["name"]: (one["kind"], one["help"]) for one in json.loads(answer.stdout)}

    # The relay has a thread of its own.
    reported = first_that(lambda names: "headrace_relay_rows_sent_total" in names, metrics)
    assert reported == documented("docs/reference/metrics.md")


def test_each_metric_of_the_source_is_declared_once_and_documented():
    source = "".join(sources(".cc", ".h").values())
    declared = find(r'\.(?:counter|gauge)\(\s*"([^"]*)"', source)
    assert sorted(declared) == sorted(documented("docs/reference/metrics.md"))


def test_the_names_of_metrics_follow_the_conventions_of_prometheus():
    for name, (kind, meaning) in documented("docs/reference/metrics.md").items():
        assert re.fullmatch(r"headrace(_[a-z]+)+", name)
        assert name.endswith("_total") == (kind == "counter"), name
        assert meaning.endswith("."), name


# Log messages


def log_codes():
    """The files and levels with which each code is logged."""
    uses = defaultdict(set)
    for path, text in sources(".cc", ".h", ".py").items():
        for level, code in re.findall(
            r"(?:LogCode::|\b_log\.|\blog_)(debug|info|warning|error)\(\s*([^,)]*)", text
        ):
            if code == "code" and str(path).endswith("_worker/logs.py"):
                continue  # The worker's console passes on the codes of the calls of log_info().
            assert re.fullmatch(r'"[a-z]+\.[a-z_]+"', code), f"{path}: {code} is no literal code"
            uses[code.strip('"')].add((path, level))
    return uses


def test_the_log_page_lists_every_code_with_its_level():
    first_cells = " ".join(row[0] for row in rows(read("docs/reference/log-messages.md")))
    listed = find(r"`(\S+)`(?: \((\w+)\))?", first_cells)
    logged = {(code, level) for code, uses in log_codes().items() for _, level in uses}
    assert sorted(logged) == sorted((code, level or "warning") for code, level in listed)


def test_no_two_files_share_a_log_code():
    assert {code: uses for code, uses in log_codes().items() if len(uses) > 1} == {}
