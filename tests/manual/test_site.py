"""tools/site builds the site, and the site works in a browser without any other host."""

import re
import shutil
import subprocess
import threading
from functools import cache, partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from page import ROOT, blocks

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
        tab = browser.new_page(base_url=address, permissions=["clipboard-read"])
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


def test_the_navigation_has_every_page_of_reference_in_one_section(tab):
    tab.goto("reference/jobs.html")
    sections = tab.locator(".md-nav--primary > ul > li")
    titles = [section.inner_text().splitlines()[0] for section in sections.all()]
    assert [title for title in titles if re.match("Reference|Rules", title)] == ["Reference"]
    subjects = sections.nth(titles.index("Reference")).locator("> nav > ul > li")
    assert [each.inner_text().splitlines()[0] for each in subjects.all()][:2] == ["Jobs", "Events"]
    contents = (ROOT / "docs/index.md").read_text().partition("## Reference")[2]
    for page in ROOT.glob("docs/reference/*.md"):
        assert f"(reference/{page.name})" in contents.partition("\n## ")[0]


@pytest.mark.parametrize(
    ("page", "prompt"), [("guides/gateway", "$ "), ("operations/operators-guide", "birch# ")]
)
def test_the_copy_button_copies_commands_without_prompts_and_output(tab, page, prompt):
    """The gateway's guide has a command of two lines, and the operator's has hosts' prompts."""
    mark = "\\\n" if prompt == "$ " else prompt
    text = next(b.text for b in blocks((ROOT / f"docs/{page}.md").read_text()) if mark in b.text)
    lines = text.splitlines()
    commands = [
        line.removeprefix(prompt)
        for before, line in zip(["", *lines], lines, strict=False)
        if line.startswith(prompt) or before.endswith("\\")
    ]
    assert 0 < len(commands) < len(lines)
    tab.goto(f"{page}.html")
    tab.locator(".highlight", has_text=text).first.get_by_title("Copy to clipboard").click()
    assert tab.evaluate("navigator.clipboard.readText()") == "\n".join(commands)


def test_a_program_is_copied_whole_and_output_has_no_copy_button(tab):
    page = blocks((ROOT / "docs/guides/jobs.md").read_text())
    program, output = (next(b.text for b in page if b.language == x) for x in ("python", "text"))
    tab.goto("guides/jobs.html")
    tab.locator(".highlight", has_text=program).first.get_by_title("Copy to clipboard").click()
    assert tab.evaluate("navigator.clipboard.readText()") == program.rstrip()
    whole_output = re.compile(rf"^\s*{re.escape(output.strip())}\s*$")
    block = tab.locator(".highlight", has_text=whole_output).first
    assert block.is_visible() and block.get_by_title("Copy to clipboard").count() == 0


def test_the_page_of_node_links_to_the_methods_in_other_sections(site):
    page = site / "reference/python/node/node.html"
    article = page.read_text().partition("<article")[2].partition("</article>")[0]
    links = {anchor: file for file, anchor in LINK.findall(article)}
    for anchor in ("nodepublish", "nodesubscribe", "nodeconsume"):
        assert f'id="{anchor}"' in (page.parent / links[anchor]).read_text()


def search(tab, query, wanted):
    """Waits until the first result of the query has a link to the wanted page or section."""
    box = tab.get_by_role("textbox", name="Search")
    box.fill(query)
    box.press("End")  # The theme reads the field when a key is released.
    first = tab.locator(".md-search-result__item").first
    first.locator(f"> a[href*='{wanted}']").first.wait_for(timeout=60_000)


def test_a_search_for_an_error_message_finds_the_troubleshooting_page_first(tab):
    tab.goto("index.html")
    for query, section in [
        ("no node consumes", "a-job-stays-queued"),
        ("/srv/shop is in use by process 4711 (python3)", "a-store-does-not-open"),
        ("no node consumes report.build", "a-job-stays-queued"),
        ("member.join_failed", "nodes-do-not-meet"),
    ]:
        search(tab, query, f"troubleshooting.html#{section}")
    search(tab, "durable events", "guides/durable-events.html")


def test_help_texts_come_last_unless_the_query_names_the_command(tab):
    tab.goto("index.html")
    search(tab, "salvage", ".html")
    results = tab.locator(".md-search-result__item > a:first-child").all()
    is_help = ["/reference/cli/" in result.get_attribute("href") for result in results]
    assert not is_help[0] and is_help == sorted(is_help)
    search(tab, "job add", "cli/job/job-add.html")


def test_the_front_page_shows_the_version(tab):
    header = (ROOT / "core/include/headrace/version.h").read_text()
    (version,) = set(re.findall(r'"(\d+\.\d+\.\d+)"', header))
    tab.goto("index.html")
    assert tab.locator("h1 + p").inner_text().startswith(f"Version {version}")
