"""tools/site builds the site, and the site works in a browser without any other host."""

import re
import shutil
import subprocess
import threading
from functools import cache, partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from page import ROOT

pytestmark = [pytest.mark.ci, pytest.mark.timeout(900)]

LINK = re.compile(r"""href=["']([^"':#]+\.html)?#?((?<=#)[^"']+)?["']""")


@pytest.fixture(scope="module")
def site():
    subprocess.run([ROOT / "tools/site"], check=True)
    return ROOT / "build/site"


@pytest.fixture(scope="module")
def address(site):
    """The site is in a subfolder of the server, so an absolute link would fail."""
    handler = partial(SimpleHTTPRequestHandler, directory=site.parent)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}/site/"
        server.shutdown()


@pytest.fixture
def tab(address):
    from playwright.sync_api import sync_playwright  # noqa: PLC0415 - only CI installs Playwright

    faults = []

    def refuse(route):
        faults.append(route.request.url)
        route.abort()

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        tab = browser.new_page(base_url=address)
        tab.set_default_timeout(180_000)
        tab.route(re.compile(r"^(?!http://127\.0\.0\.1:)"), refuse)
        tab.on("pageerror", lambda error: faults.append(error.message))
        yield tab
        browser.close()
    assert faults == []


def test_a_class_and_a_command_have_their_own_pages(site):
    app = (site / "reference/python/tasks/app.html").read_text()
    assert '<h2 id="apptask">' in app
    assert 'href="../queues/queue.html#queueset"' in app
    assert '<h1 id="headrace-job-add">' in (site / "reference/cli/job/job-add.html").read_text()


def test_the_cpp_reference_has_the_comments_and_no_internal_namespace(site):
    assert "uses a running node from outside" in (site / "cpp/annotated.html").read_text()
    assert '<td class="desc"></td>' not in (site / "cpp/annotated.html").read_text()
    assert "Opens the store" in (site / "cpp/classheadrace_1_1Node.html").read_text()
    assert 'href="../cpp/error_8h.html"' in (site / "reference/cpp.html").read_text()
    namespaces = re.findall(r'"_self">(\w+)<', (site / "cpp/namespaces.html").read_text())
    assert set(filter(str.islower, namespaces)) == {"headrace", "asio", "limits", "testing", "wire"}


def test_the_links_of_the_cpp_reference_lead_to_pages_and_anchors(site):
    anchors = cache(lambda page: re.findall(r'\b(?:id|name)="([^"]+)', page.read_text()))
    for page in site.glob("cpp/*.html"):
        for file, anchor in LINK.findall(page.read_text()):
            target = page.parent / file if file else page
            assert target.exists(), f"{page.name} links to {file}"
            assert not anchor or anchor in anchors(target), f"{page.name} links to {file}#{anchor}"


def test_a_diagram_is_drawn_and_the_search_finds_a_command(tab):
    tab.goto("concepts.html")
    tab.wait_for_selector("div.mermaid")  # The theme replaces the source with this element.
    tab.get_by_role("textbox", name="Search").press_sequentially("salvage")
    tab.wait_for_selector(".md-search-result a[href*='store-salvage.html']")
