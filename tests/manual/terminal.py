"""A pseudo-terminal in which a test types what a reader of the manual would type."""

import os
import pty
import re
import select
import subprocess
import termios
import time

import output

# The seconds for each command. A compiler may have to share two cores with seven other tests.
PATIENCE = float(os.environ.get("HEADRACE_MANUAL_PATIENCE", "400"))
PS1 = "\n<<exit $?>>\n"
PROMPT = re.compile(r"^<<exit (\d+)>>\n", re.MULTILINE)
PASSPHRASE = "the reader's passphrase"
PASSPHRASE_PROMPTS = (
    b"New passphrase of the authority: ",
    b"The same passphrase again: ",
    b"Passphrase of the authority: ",
)
QUESTION = b"? [Y/n] "


class Terminal:
    """Runs a program that reads commands, and prints PS1 with the exit code after each.

    The terminal answers each prompt for the authority's passphrase, as soon as it reads the prompt.
    It also answers "y" to each question that proposes yes, and shows that answer.
    """

    def __init__(self, prefix, program, environment):
        self.fd, inner = pty.openpty()
        modes = termios.tcgetattr(inner)
        modes[3] = modes[3] & ~termios.ECHO | termios.NOFLSH
        termios.tcsetattr(inner, termios.TCSANOW, modes)
        self.process = subprocess.Popen(
            [*prefix, f"PS1={PS1}", "PS2=", "setsid", "--ctty", *program],
            stdin=inner,
            stdout=inner,
            stderr=inner,
            env=environment,
        )
        os.close(inner)
        self.unfinished_line = b""
        self.unread = ""
        self.transcript = ""
        self.busy = True
        self.finish()

    def type(self, keys):
        os.write(self.fd, keys.encode())

    def start(self, command):
        self.type(command + "\n")
        self.busy = True

    def receive(self, timeout):
        """Adds the complete lines that arrive in time to `unread`. False if the program ended."""
        if select.select([self.fd], [], [], timeout)[0]:
            try:
                received = self.unfinished_line + os.read(self.fd, 1 << 16)
            except OSError:
                return False
            lines, _, self.unfinished_line = received.rpartition(b"\n")
            text = output.tidy(lines.decode(errors="replace"))
            self.unread += output.BACKGROUND_LOG.sub("", text)
            self.transcript += text
            if self.unfinished_line in PASSPHRASE_PROMPTS:
                self.type(PASSPHRASE + "\n")
            elif self.unfinished_line.endswith(QUESTION):
                self.type("y\n")
                self.unfinished_line += b"y\n"  # The terminal's own echo is off.
        return True

    def wait_until(self, holds, wanted):
        deadline = time.monotonic() + PATIENCE
        while not (result := holds()):
            assert self.receive(0.1) and time.monotonic() < deadline, (
                f"waited in vain for:\n{wanted}\nthe terminal shows:\n{self.unread}"
            )
        return result

    def finish(self):
        """Waits for the end of the command and returns its exit code. Its output stays unread."""
        prompt = self.wait_until(lambda: PROMPT.search(self.unread), "the end of the command")
        self.unread = self.unread[: prompt.start()] + self.unread[prompt.end() :]
        self.busy = False
        return int(prompt[1])

    def expect(self, shown):
        """Waits until the unread output begins as the page shows it, and takes that much."""
        pattern = output.pattern(shown)

        def found():
            begun = pattern.match(self.unread)
            ended = PROMPT.search(self.unread)
            assert begun or not ended, f"the page shows:\n{shown}\nbut it printed:\n{self.unread}"
            return begun

        end = self.wait_until(found, shown).end()
        self.unread = self.unread[end:]

    def take(self):
        """Takes all that the program has printed so far."""
        while select.select([self.fd], [], [], 0)[0] and self.receive(0):
            pass
        printed, self.unread = self.unread, ""
        return printed

    def close(self):
        """Call this after the machines have ended, and the program with them."""
        os.close(self.fd)
        self.process.wait(60)
