// Starts the console: takes the token from the address, and opens the page that the address names.

import { button, cancelQuestion, overlays } from "./lib/actions.js";
import { access, followOtherTabs, signIn } from "./lib/api.js";
import { mount, redraw } from "./lib/dom.js";
import { currentRoute } from "./lib/links.js";
import { Page } from "./lib/page.js";
import { shared, startSession, stopSession } from "./lib/session.js";
import { SECTIONS, shell, tokenForm } from "./lib/shell.js";
import { link } from "./lib/text.js";
import { card, empty, loading, pageHeader } from "./lib/ui.js";

/** @typedef {() => import("./lib/dom.js").Child} Content */

const TOKEN_PREFIX = "#token=";

/** @type {{path: string, page: Page, content: Content} | null} */
let current = null;
let signsInFromAddress = false;

/** Signs in with the token in the address, and removes it, so that no link or reload repeats it. */
async function takeToken() {
  const [token] = location.hash.slice(TOKEN_PREFIX.length).split("&");
  history.replaceState(null, "", "#/");
  close();
  signsInFromAddress = true;
  await signIn(token);
  signsInFromAddress = false;
}

function close() {
  cancelQuestion();
  current?.page.leave();
  current = null;
  stopSession();
}

/**
 * @param {string} title
 * @param {import("./lib/dom.js").Child[]} advice
 */
function problem(title, ...advice) {
  return [pageHeader({ title }), card({}, empty("This page cannot be shown", advice))];
}

/**
 * @param {string} path
 * @returns {Promise<(page: Page) => Content>}
 */
async function load(path) {
  if (!SECTIONS.some(({ paths }) => paths.includes(path))) {
    return () => () => problem("Page not found",
      "The console has no page at this address. Go to the ", link("overview", "/"), ".");
  }
  try {
    return (await import(`./pages/${path.slice(1) || "overview"}.js`)).default;
  } catch (error) {
    console.warn(error);
    // A browser does not try a failed import again until the document is reloaded.
    return () => () => problem("Page not loaded", "The console did not send this page. ",
      button("Reload", () => location.reload()));
  }
}

async function open() {
  if (location.hash.startsWith(TOKEN_PREFIX)) await takeToken();
  redraw();
  if (!access.token || access.problem) return;
  const previous = current;
  if (!previous) startSession();
  cancelQuestion();
  previous?.page.leave();
  const { path, params } = currentRoute();
  const samePage = previous?.path === path;
  // A new search keeps the old content for a moment, so that its form keeps the focus.
  const opened = { path, page: new Page(params), content: samePage ? previous.content : loading };
  current = opened;
  const start = await load(path);
  if (current !== opened) return;
  opened.content = start(opened.page);
  redraw();
  if (previous && !samePage) {
    scrollTo(0, 0);
    document.querySelector("main")?.focus({ preventScroll: true });
  }
}

/**
 * An error in one page must not take the navigation with it.
 * @param {Content} content
 */
function guarded(content) {
  try {
    return content();
  } catch (error) {
    console.error(error);
    return problem("Error in the console",
      `Reload the page. If that does not help, report this: ${error}`);
  }
}

function nameTab() {
  const status = current && shared.status.data;
  const troubles = status?.troubles.length ? `(${status.troubles.length}) ` : "";
  const parts = [document.querySelector("h1")?.textContent, status?.cluster, "Headrace"];
  const title = troubles + parts.filter(Boolean).join(" · ");
  if (document.title !== title) document.title = title;
}

function view() {
  queueMicrotask(nameTab);
  if (access.problem) close();
  if (current) return [shell(current.path, guarded(current.content)), overlays()];
  if (signsInFromAddress) return loading();
  return tokenForm((token) => signIn(token).then(open));
}

/**
 * The key "/" goes to the page's first search field.
 * @param {KeyboardEvent} event
 */
function focusSearch(event) {
  const typing = event.target instanceof Element && event.target.matches("input, select, textarea");
  const field = document.querySelector("main input[type=text], main input[type=search]");
  if (event.key !== "/" || typing || event.ctrlKey || event.metaKey) return;
  if (!(field instanceof HTMLInputElement)) return;
  event.preventDefault();
  field.focus();
  field.select();
}

addEventListener("hashchange", open);
addEventListener("keydown", focusSearch);
followOtherTabs(open);
// Ages keep counting, and a console that hangs is noticed, even when no answer arrives.
setInterval(() => document.hidden || redraw(), 2000);
open();
mount(/** @type {Element} */ (document.getElementById("app")), view);
