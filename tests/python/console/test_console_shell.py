"""What all pages of the console share, and the Overview page, in a real browser."""

# ruff: noqa: F811 - the tests take the imported fixtures `machine` and `ui`

import re
from datetime import datetime, timezone

import headrace
import pytest
from browsing import MARKUP, NARROW, ui  # noqa: F401
from consoles import PATIENCE, ROOT, Server
from credentials import keygen
from processes import reserved_endpoint, reserved_port
from sandbox import LOOPBACK, machine  # noqa: F401
from waiting import wait_for

WEB = ROOT / "tools/console/web"
TONES = ("active", "ok", "warning", "critical", "neutral")


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    """A console for a node that has one failed job."""
    with headrace.Node(name="anvil", data=tmp_path_factory.mktemp("anvil")) as node:

        @node.consumer("render")
        def render(job):
            raise headrace.GiveUp(MARKUP)

        job = node.jobs.add("render")
        wait_for(lambda: job.info().finished, PATIENCE)
        with Server(node) as started:
            yield started


def await_charts(page):
    page.wait_for_function("() => globalThis.Chart && Object.keys(Chart.instances).length === 3")


def contrast(first, second):
    """The contrast ratio of WCAG 2 for two colours in the form #rrggbb."""

    def luminance(colour):
        channels = [byte / 255 for byte in bytes.fromhex(colour[1:])]
        r, g, b = (c / 12.92 if c <= 0.04045 else ((c + 0.055) / 1.055) ** 2.4 for c in channels)
        return 0.2126 * r + 0.7152 * g + 0.0722 * b

    darker, lighter = sorted(map(luminance, (first, second)))
    return (lighter + 0.05) / (darker + 0.05)


@pytest.mark.parametrize("dark", [False, True])
def test_the_colours_have_the_contrast_of_wcag_aa(dark):
    blocks = re.findall(r":root \{(.*?)\}", (WEB / "console.css").read_text(), re.DOTALL)
    colours = dict(re.findall(r"--([\w-]+): (#\w{6});", "".join(blocks[: 1 + dark])))
    colours |= {"active": colours["accent"], "neutral": colours["muted"]}
    grounds = ["page", "surface", "sunken", *(f"{tone}-soft" for tone in TONES)]
    pairs = [(text, ground, 4.5) for text in ("text", *TONES) for ground in grounds]
    pairs += [("on-accent", "accent", 4.5), ("on-accent", "critical", 4.5)]
    pairs += [(fill, "surface", 3) for fill in ("field-line", *(f"{t}-fill" for t in TONES))]
    assert [(a, b) for a, b, least in pairs if contrast(colours[a], colours[b]) < least] == []


@pytest.mark.ci
def test_a_shared_link_asks_for_the_token_and_the_token_leaves_the_address(ui, console):
    page = ui.blank()
    page.goto(f"{console.address}/#/failures")
    page.get_by_label("Token").fill("wrong")
    page.keyboard.press("Enter")
    ui.expect(page.get_by_role("alert")).to_contain_text("did not accept the token")
    page.get_by_label("Token").fill(console.url)
    page.keyboard.press("Enter")
    ui.expect(page.locator("h1")).to_have_text("Failures")

    page.evaluate("localStorage.clear()")
    page.goto(console.url)
    ui.expect(page).to_have_url(f"{console.address}/#/")
    await_charts(page)  # A reload would abort the loading of the library, which logs an error.
    page.reload()
    ui.expect(page.locator("h1")).to_have_text("Overview")


@pytest.mark.ci
def test_a_page_sends_the_lasting_token_only_when_the_user_gives_it(ui, machine):
    birch = machine.daemon("birch", *LOOPBACK)
    options = "--http", str(reserved_port()), "--token-file", str(machine.folder / "token")
    first = ui.console(birch.endpoint, *options)
    page, sent = ui.blank(), []
    page.context.on("request", lambda one: sent.append((one.url, str(one.headers))))

    def requests_with_token():
        return [url.removeprefix(first.address) for url, headers in sent if first.token in headers]

    page.goto(f"{first.address}/#/jobs")
    page.get_by_label("Token").wait_for()
    assert requests_with_token() == []
    page.goto(first.url)
    await_charts(page)
    ui.go(page, "/jobs")
    tab = page.context.new_page()
    tab.goto(f"{first.address}/#/queues")
    ui.expect(tab.locator("h1")).to_have_text("Queues")
    assert first.token not in page.evaluate("JSON.stringify([localStorage, sessionStorage])")

    first.process.kill()
    ui.expect(page.locator(".banner")).to_contain_text("This page has lost the console.")
    ui.console(birch.endpoint, *options)
    for one in page, tab:
        ui.expect(one.get_by_role("alert")).to_contain_text("The console has restarted")
    assert requests_with_token() == ["/api/sign-in"]
    page.get_by_label("Token").fill(first.token)
    page.keyboard.press("Enter")
    ui.expect(page.locator("h1")).to_have_text("Jobs")
    ui.expect(tab.locator("h1")).to_have_text("Queues")
    assert requests_with_token() == ["/api/sign-in"] * 2


@pytest.mark.ci
def test_a_sign_in_without_an_answer_is_not_repeated(ui, console):
    page, attempts = ui.blank(), []
    page.route("**/api/sign-in", lambda route: (attempts.append(1), route.abort()))
    page.goto(console.url)
    ui.expect(page.get_by_role("alert")).to_contain_text("The console does not answer")
    page.reload()
    page.get_by_label("Token").wait_for()
    assert len(attempts) == 1


@pytest.mark.ci
def test_a_trouble_links_to_its_cause_and_every_section_fits_a_phone(ui, console):
    page = ui.open(console, viewport=NARROW, color_scheme="dark")
    ui.expect(page.get_by_role("img", name=re.compile("^Failed .*: 1 in total"))).to_be_visible()
    await_charts(page)
    page.get_by_role("link", name="1 job of queue default failed").click()
    ui.expect(page).to_have_url(f"{console.address}/#/failures?queue=default")
    ui.shows_as_text(page, MARKUP)
    assert page.evaluate("Object.keys(Chart.instances)") == []

    sections = ["Overview", "Cluster", "Topics", "Queues", "Jobs", "Durable events", "Schedules"]
    for section in [*sections, "Workflows"]:
        page.get_by_role("button", name="Menu").click()
        page.get_by_role("navigation", name="Pages").get_by_text(section).click()
        ui.expect(page.locator("h1")).to_have_text(section)
        ui.expect(page.locator(".loading")).to_have_count(0)
        ui.fits(page)
    ui.go(page, "/nowhere")
    ui.expect(page.locator("h1")).to_have_text("Page not found")


@pytest.mark.ci
def test_the_charts_have_a_point_for_each_minute(ui, console):
    # The hour ends at 07:00:20, so the last minute has two points of 10 s.
    history = {"start": "2027-01-01T06:00:20Z", "step": 10}
    history |= {"partial": [], "gaps": [], "last_known": []}
    history |= {"succeeded": [1] * 360, "failed": [None] * 360, "waiting": list(range(360))}
    history["missing"] = [{"name": MARKUP, "reason": "silent"}]
    page = ui.open(console, "/nowhere", timezone_id="UTC")
    page.route("**/api/history*", lambda route: route.fulfill(json=history))
    ui.go(page, "/")
    ui.shows_as_text(page, "Jobs in the last hour", f"{MARKUP} (no answer)", "no history")
    await_charts(page)
    succeeded, failed, waiting = page.evaluate(
        "Object.values(Chart.instances).map(({data}) => [...data.datasets[0].data])"
    )
    assert (succeeded, failed) == ([6] * 59 + [2], [None] * 60)
    assert waiting == [*range(9, 360, 6), 359]
    labels = page.evaluate("[...Object.values(Chart.instances)[0].data.labels]")
    assert (labels[0], labels[-1]) == ("06:01:00", "07:00:00")


@pytest.mark.ci
def test_updates_keep_typed_text_and_the_focus(ui, console):
    page = ui.open(console, "/jobs")
    field = page.get_by_label("Topic")
    field.wait_for()
    page.keyboard.press("/")
    page.keyboard.type("rend")
    for _ in range(2):
        page.wait_for_event("response", lambda response: "/api/status" in response.url)
    page.keyboard.type("er\n")
    ui.expect(page).to_have_url(f"{console.address}/#/jobs?topic=render")
    ui.expect(page.get_by_role("link", name="Clear")).to_be_visible()
    ui.expect(field).to_be_focused()


@pytest.mark.ci
def test_the_library_keeps_a_moved_row_focused_and_shows_data_exactly(ui, console):
    page = ui.open(console, "/nowhere")
    seen = page.evaluate(r"""async () => {
      const { h, mount, redraw } = await import("./lib/dom.js");
      const { parseJson } = await import("./lib/api.js");
      const { json, printable } = await import("./lib/format.js");
      const root = document.body.appendChild(document.createElement("div"));
      let keys = "abcd";
      mount(root, () => [...keys].map((key) => h("button", { key }, key)));
      root.children[2].focus();
      const orders = [];
      for (keys of ["cab", "ebac", "bcea"]) {
        await redraw();
        orders.push(`${root.textContent} ${document.activeElement.textContent}`);
      }
      const text = '{"n": [-9007199254740993, 0.5], "s": "\\": 9007199254740993"}';
      return [orders, json(parseJson(text)) === text, printable("a\u202eb\x1b\n")];
    }""")
    assert seen == [["cab c", "ebac c", "bcea c"], True, "a\\u202eb\\x1b\n"]


@pytest.mark.ci
def test_the_page_leaves_the_header_authorization_to_a_proxy(ui, console):
    page = ui.open(console)
    response = page.wait_for_event("response", lambda one: "/api/status" in one.url)
    assert response.ok and "authorization" not in response.request.all_headers()


@pytest.mark.ci
def test_ages_follow_the_clock_of_the_cluster(ui, console):
    page = ui.open(console, "/nowhere")
    page.clock.set_fixed_time(datetime(2001, 1, 1, tzinfo=timezone.utc))
    page.reload()
    ui.go(page, "/failures")
    ui.expect(page.locator("main time")).to_have_text(re.compile(r"^(now|\d+\s(s|min) ago)$"))


@pytest.mark.ci
def test_the_credential_of_a_viewer_changes_nothing(ui, machine):
    viewer = keygen(machine.home(), "viewer", role="viewer")
    birch = machine.daemon("birch", *LOOPBACK)
    # A named credential accepts a plain node only with --insecure. Such a node checks no role,
    # so the console must.
    console = ui.console(birch.endpoint, "--credential", viewer, "--insecure")
    page = ui.open(console, "/host?name=birch")
    ui.is_read_only(page.get_by_role("button", name="Drain"))
    status = page.evaluate("""async () => {
      const { post } = await import("./lib/api.js");
      return post("/api/host/drain", { name: "birch" }).catch((error) => error.status);
    }""")
    assert status == 403
    assert not machine.members("--node", birch.endpoint)["birch"]["draining"]


@pytest.mark.ci
def test_a_killed_host_a_lost_node_and_a_lost_console_are_reported(ui, machine):
    birch = machine.daemon("birch", "--listen", reserved_endpoint())
    cedar = machine.daemon("cedar", *LOOPBACK, "--join", birch.endpoint)
    console = ui.console(birch.endpoint)
    page = ui.open(console)
    ui.expect(page.get_by_role("row", name="cedar")).to_contain_text("Up")
    await_charts(page)
    cedar.kill()
    trouble = page.get_by_role("link", name=re.compile("cedar (has been offline|does not answer)"))
    ui.expect(trouble.first).to_have_attribute("href", "#/host?name=cedar")
    ui.expect(page.get_by_role("link", name="Failed jobs")).to_contain_text("0?")
    for route in "/queues", "/queue?name=default":
        ui.go(page, route)
        ui.expect(page.locator("main a[href^='#/failures']").first).to_contain_text("0?")

    banner = page.locator(".banner")
    birch.kill()
    ui.expect(banner).to_contain_text("The console has lost its node birch.")
    machine.daemon("birch", "--listen", birch.endpoint)
    ui.expect(banner).to_be_empty()
    console.process.kill()
    ui.expect(banner).to_contain_text("This page has lost the console.")
