"""Follows a page as its reader would: saves its files, runs its blocks and checks their output."""

import re
import sys
import time
from pathlib import Path

import output
from page import ROOT
from terminal import PATIENCE, PROMPT, Terminal

BASH = ["bash", "--norc", "--noprofile", "--noediting", "+H", "+o", "history", "-i"]
PYTHON = [sys.executable, "-W", "error", str(Path(__file__).with_name("interpreter.py"))]
KEYS = {"^C": "\x03", "^\\": "\x1c"}
CODE = {"python", "cpp", "sh", "bash", "shell", "console", ""}

# A command with its continuation lines, or a key; then the output up to the next of either.
STEP = re.compile(r"^(?:\$ ((?:.*\\\n)*.*)|(\^C|\^\\))\n", re.MULTILINE)


def is_run_by(name, text):
    """Whether a block names a file, or gives its module to a program as MODULE:APP."""
    path = Path(name)
    return path.name in text or (path.suffix == ".py" and f"{path.stem}:app" in text)


class Reader:
    def __init__(self, machines, folder, environment):
        self.machines = machines
        self.folder = folder
        self.environment = environment
        self.terminals = {}
        self.unused_files = set()
        self.kills = 0

    def follow(self, blocks):
        for block, following in zip(blocks, [*blocks[1:], None], strict=True):
            try:
                self.follow_block(block, following)
            except AssertionError as error:
                raise AssertionError(f"the block at line {block.line}: {error}") from None
        assert not self.unused_files, f"nothing runs {sorted(self.unused_files)}"
        for terminal in self.terminals.values():
            printed = skip_output(terminal)
            ended = PROMPT.search(printed)
            assert not ended or ended[1] == "0", f"a command failed:\n{printed}"
        dead = set(output.DEATH.findall(self.transcripts()))
        if self.kills:  # The node of a replica set dies with its primary.
            dead -= {name for b in blocks for name in re.findall(r"replicas create (\S+)", b.text)}
        assert len(dead) <= self.kills, f"the page kills {self.kills} programs, but {dead} died"

    def follow_block(self, block, following):
        directives = block.directives
        if "tested by" in directives:
            assert (ROOT / directives["tested by"]).is_file(), "there is no such test"
            return
        if "not run" in directives:
            assert directives["not run"], "say why the block is not run"
            return
        self.unused_files -= {name for name in self.unused_files if is_run_by(name, block.text)}
        if "await" in directives:
            self.wait_for_success(directives["await"], directives.get("machine", "1"))
        if block.file_name:
            self.save(block)
        elif block.language == "console":
            self.type_commands(block)
        elif block.language == "python":
            shown = following.text if following and following.language == "text" else ""
            self.run_python(block, shown)
        else:
            assert block.language not in CODE, "name the file, or use a console or text block"

    def terminal(self, name, machine="1", program=BASH):
        if (machine, name) not in self.terminals:
            prefix = self.machines.prefix(machine, str(self.folder))
            self.terminals[machine, name] = Terminal(prefix, program, self.environment_of(machine))
        return self.terminals[machine, name]

    def environment_of(self, machine):
        return self.environment | {"XDG_CONFIG_HOME": str(self.folder.parent / f"config{machine}")}

    def save(self, block):
        path = self.folder / block.file_name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(block.text)
        if block.language in CODE:
            self.unused_files.add(block.file_name)

    def run_python(self, block, shown):
        path = self.folder.parent / f"line_{block.line}.py"
        path.write_text(block.text)
        python = self.terminal("python", program=PYTHON)
        python.start(str(path))
        assert python.finish() == 0, python.unread
        python.expect(shown)  # A callback may print after the block has ended.
        assert not python.unread, f"the page does not show this output:\n{python.unread}"

    def wait_for_success(self, command, machine):
        terminal = self.terminal("await", machine)
        terminal.start(f"until {{ {command}; }} >/dev/null 2>&1; do sleep 0.05; done")
        terminal.finish()

    def type_commands(self, block):
        directives = block.directives
        terminal = self.terminal(directives.get("terminal", ""), directives.get("machine", "1"))
        more_output, *steps = STEP.split(block.text)
        terminal.expect(more_output)
        failures = 0
        while steps:
            command, key, shown, *steps = steps
            if key:
                skip_output(terminal)
                terminal.type(KEYS[key])
                self.kills += key == "^\\"
                terminal.finish()
                compare(shown, terminal.take())
                continue
            command = re.sub(output.PAIRING_CODE, lambda _: self.pairing_code(), command)
            if terminal.busy:
                assert terminal.finish() == 0, f"the earlier command failed:\n{terminal.unread}"
            skip_output(terminal)
            if (not steps and "terminal" in directives) or (steps and steps[1]):
                terminal.start(command)
                terminal.expect(shown)
            else:
                status = run_command(terminal, command, shown, "retry" in directives)
                assert status == 0 or "fails" in directives, f"{command}: exit code {status}"
                failures += status != 0
        assert failures or "fails" not in directives, "no command failed"

    def pairing_code(self):
        """The last code of `headrace pair`. A page must print all its codes in one terminal."""
        return re.findall(output.PAIRING_CODE, self.transcripts())[-1]

    def transcripts(self):
        return "".join(terminal.transcript for terminal in self.terminals.values())

    def close(self):
        self.machines.close()
        for terminal in self.terminals.values():
            terminal.close()


def skip_output(terminal):
    """Takes what a running program has printed beyond the lines that the page shows."""
    printed = terminal.take()
    assert "Traceback" not in printed, printed
    return printed


def compare(shown, printed):
    assert output.pattern(shown).fullmatch(printed), (
        f"the page shows:\n{shown}\nbut it printed:\n{printed}"
    )


def run_command(terminal, command, shown, retry):
    deadline = time.monotonic() + (PATIENCE if retry else 0)
    while True:
        terminal.start(command)
        status = terminal.finish()
        printed = terminal.take()
        if output.pattern(shown).fullmatch(printed) or time.monotonic() >= deadline:
            compare(shown, printed)
            return status
        time.sleep(0.1)
