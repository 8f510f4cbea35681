// Every view is a link. The fragment holds the page's path and its parameters: "#/job?id=10c7".

/** @typedef {string | number | boolean | null | undefined} Parameter */
/** @typedef {Record<string, Parameter | Parameter[]>} Parameters */

/**
 * Returns a query string with its "?", or "". Empty, false and missing values are left out, and a
 * list repeats its name.
 * @param {Parameters} parameters
 */
export function query(parameters) {
  const pairs = Object.entries(parameters).flatMap(([name, values]) =>
    [values].flat()
      .filter((value) => value !== null && value !== undefined && value !== "" && value !== false)
      .map((value) => [name, String(value)]));
  return pairs.length > 0 ? `?${new URLSearchParams(pairs)}`.replaceAll("+", "%20") : "";
}

/**
 * Returns the address of a page, for example `href("/queue", { name: "render" })`.
 * @param {string} path
 * @param {Parameters} [parameters]
 */
export function href(path, parameters = {}) {
  return `#${path}${query(parameters)}`;
}

/**
 * Opens a page.
 * @param {string} path
 * @param {Parameters} [parameters]
 */
export function go(path, parameters = {}) {
  location.hash = href(path, parameters);
}

/** Returns the path and the parameters in the address bar. */
export function currentRoute() {
  const [path, ...rest] = location.hash.slice(1).split("?");
  return { path: path || "/", params: new URLSearchParams(rest.join("?")) };
}
