"""Drives the console's pages in Chromium. A test module imports the fixture `ui`."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator
from contextlib import ExitStack
from typing import Any

import pytest
from consoles import PATIENCE, Server

WIDE = {"width": 1360, "height": 900}
NARROW = {"width": 390, "height": 844}
# If a page took this string for markup, an element <img id=injected> would appear.
MARKUP = "<img id=injected src=x onerror=alert(1)>"
CHROMIUM_OPTIONS = [
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
]
# Pages poll every 1 or 2 s, which tests shorten. On a loaded machine, the console also keeps the
# result of a slow scan for minutes, so the page does what the button Refresh does.
HURRY = """{
  const { setTimeout, fetch } = window;
  window.setTimeout = (run, ms) => setTimeout(run, ms === 1000 || ms === 2000 ? ms / 10 : ms);
  window.fetch = async (url, options) => {
    const response = await fetch(url, options);
    const age = /^{"answer_age":([0-9.]+)/.exec(await response.clone().text())?.[1] ?? 0;
    if (age < 10 || url.includes("fresh=")) return response;
    return fetch(`${url}${url.includes("?") ? "&" : "?"}fresh=1`, options);
  };
}"""
# Delays each POST as a loaded machine can, which exposes a test that does not wait for its change.
SLOW_POSTS = """{
  const { fetch } = window;
  window.fetch = async (url, options) => {
    if (options?.method === "POST") await new Promise((resolve) => setTimeout(resolve, 400));
    return fetch(url, options);
  };
}"""
# The page's own listener runs first, and removes the previous page.
FOLLOW_LINK = """(route) => new Promise((resolve) => {
  const before = location.hash;
  addEventListener("hashchange", () => resolve(), { once: true });
  location.hash = route;
  if (location.hash === before) resolve();
})"""


class Ui:
    """Opens pages, and collects their JavaScript errors and violations of the security policy."""

    def __init__(self, browser: Any, cleanup: ExitStack) -> None:
        from playwright.sync_api import expect  # noqa: PLC0415 - only browser tests need it

        expect.set_options(timeout=PATIENCE * 1000)
        self.expect = expect
        self.browser = browser
        self.cleanup = cleanup
        self.errors: list[str] = []
        self.pages: list[Any] = []

    def console(self, endpoint: str, *options: str, **popen: Any) -> Server:
        """Starts a console that ends with the test."""
        return self.cleanup.enter_context(Server(endpoint, *options, **popen))

    def blank(self, **options: Any) -> Any:
        """Returns a Playwright page in a browser profile of its own, which has no token yet."""
        context = self.browser.new_context(**({"viewport": WIDE} | options))
        context.set_default_timeout(PATIENCE * 1000)
        context.add_init_script(HURRY)
        if os.environ.get("HEADRACE_TEST_SLOW_POSTS"):
            context.add_init_script(SLOW_POSTS)
        page = context.new_page()
        page.on("pageerror", lambda error: self.errors.append(f"{error}\n{error.stack}"))
        page.on("console", self._on_message)
        self.pages.append(page)
        return page

    def open(self, console: Server, route: str = "/", **options: Any) -> Any:
        """Returns a page at `route` that has already signed in."""
        page = self.blank(**options)
        token = console.post("sign-in")["token"]
        page.add_init_script(f"localStorage.setItem('headrace.page-token', '{token}')")
        page.goto(f"{console.address}/#{route}")
        return page

    def go(self, page: Any, route: str) -> None:
        """Follows a link to `route`, which is faster than opening another page."""
        page.evaluate(FOLLOW_LINK, route)

    def confirm(self, page: Any, label: str) -> None:
        """Presses the dialog's button that has exactly this label, and waits for the change."""
        button = page.get_by_role("dialog").get_by_role("button", name=label, exact=True)
        button.wait_for()  # Before it asks, the page may select the jobs with another POST.
        with page.expect_request(
            lambda request: request.method == "POST" and not request.url.endswith("/select")
        ) as change:
            button.click()
        assert change.value.response() is not None
        self.expect(page.locator(".toast.active")).to_have_count(0)  # Further batches may follow.

    def is_read_only(self, button: Any) -> None:
        """Checks the reason too, because every button is disabled while the page connects."""
        self.expect(button).to_have_attribute("title", re.compile("can change nothing"))
        self.expect(button).to_be_disabled()

    def shows_as_text(self, page: Any, *texts: str) -> None:
        """Waits for each text in the page's content, and checks that MARKUP made no element."""
        for text in texts:
            self.expect(page.locator("main")).to_contain_text(text)
        assert page.locator("#injected").count() == 0

    def fits(self, page: Any) -> None:
        """Checks that the page is no wider than its window."""
        page.wait_for_function("() => document.documentElement.scrollWidth <= innerWidth")

    def _on_message(self, message: Any) -> None:
        # Chromium logs every refused request, but pages are expected to handle those of routes.
        refused = "Failed to load resource" in message.text and "/api/" in message.location["url"]
        if message.type == "error" and not refused:
            self.errors.append(f"{message.text} ({message.location['url']})")


class SharedBrowser:
    """One Chromium for all tests of a run."""

    def __init__(self) -> None:
        self.cleanup = ExitStack()
        self.browser: Any = None

    def get(self) -> Any:
        from playwright.sync_api import sync_playwright  # noqa: PLC0415 - as in Ui

        if self.browser is None:
            playwright = self.cleanup.enter_context(sync_playwright())
            self.browser = playwright.chromium.launch(
                executable_path=shutil.which("chromium"),
                args=CHROMIUM_OPTIONS,
                timeout=3 * PATIENCE * 1000,
            )
            self.cleanup.callback(self.browser.close)
        return self.browser

    def close(self) -> None:
        self.browser = None
        self.cleanup.close()


BROWSER = SharedBrowser()


@pytest.fixture
def ui(request: pytest.FixtureRequest) -> Iterator[Ui]:
    """Fails the test if any of its pages logs an error."""
    assert request.node.get_closest_marker("ci"), "a test with a browser needs the marker `ci`"
    if shutil.which("chromium") is None:
        pytest.skip("chromium is missing; run tools/setup --all")
    request.config.add_cleanup(BROWSER.close)
    # Playwright occupies the thread's event loop, which later tests of asyncio need.
    if request.node is [one for one in request.session.items if "ui" in one.fixturenames][-1]:
        request.addfinalizer(BROWSER.close)
    with ExitStack() as cleanup:
        opened = Ui(BROWSER.get(), cleanup)
        yield opened
        for page in opened.pages:
            page.unroute_all(behavior="ignoreErrors")
            page.context.close()
    assert opened.errors == []
