"""The commands and credentials of the Compose example work together, without containers.

tests/platforms/test_container.py runs the example in containers.
"""

import re
import shutil

from page import ROOT, Block, blocks

EXAMPLE = ROOT / "examples/compose"
COMPOSE = (EXAMPLE / "compose.yaml").read_text()
COMMANDS = dict(re.findall(r"(?m)^  (\w+):\n(?:    .*\n)*?    command: (.*)", COMPOSE))


def test_the_services_run_the_job_of_the_page(reader):
    def type_line(line, **directives):
        reader.follow_block(Block("console", f"$ {line}\n", 0, directives), None)

    shutil.copytree(EXAMPLE, reader.folder, dirs_exist_ok=True)
    type_line(f"mkdir authority {' '.join(COMMANDS)} && TOKEN=$(sh issue-keys.sh 2>log)")
    for service, command in COMMANDS.items():
        # The services share one machine here, so each needs its own folder and port for metrics.
        local = re.sub("/data|/keys/gateway", service, command)
        if service == "worker":
            local = local.replace("9420", "9421")
        type_line(f"HEADRACE_CREDENTIAL={service}/credential headrace {local}", terminal=service)
        reader.wait_for_success("curl -f 127.0.0.1:9420/readyz", "1")
    for url in re.findall(r"HEALTH_URL: (\S+)", COMPOSE):
        reader.wait_for_success(f"curl -f {url}", "1")
    (job,) = (b for b in blocks((EXAMPLE / "README.md").read_text()) if "/v1/jobs" in b.text)
    reader.type_commands(job)


def test_ports_are_published_only_on_loopback():
    published = re.findall(r"ports:(.*)", COMPOSE)
    assert published == [f' ["127.0.0.1:{port}:{port}"]' for port in (7480, 8420)]
