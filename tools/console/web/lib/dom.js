// Describes the page as a tree of plain objects, and updates the document to match the tree.
// An update touches only what has changed, so focus, selection, scroll positions and typed text
// survive. Strings always become text nodes, so nothing that a user sent can become markup.

/**
 * Attributes by their HTML names. `false`, `null` and `undefined` omit an attribute, except that
 * `aria-*` attributes spell out their booleans. These names are special:
 * - `key` identifies an element among its siblings. Give a key to each row of a changing list.
 * - `onclick` and the other `on*` names are event handlers. The page is redrawn after each.
 * - `style` is an object of CSS properties, for sizes and positions that come from data.
 * - `value` and `checked` are set only when they change, so they do not overwrite typing.
 * - `updated(element)` runs after each update, and `removed(element)` when the element goes.
 * @typedef {Record<string, any>} Attributes
 */
/** @typedef {{tag: string, attributes: Attributes, children: Child[]}} View */
/** @typedef {View | string | number | boolean | null | undefined | Children} Child */
/** @typedef {Child[]} Children */
/** @typedef {{node: Element | Text, view: View | string, children: Map<string, Drawn>}} Drawn */

const SVG = "http://www.w3.org/2000/svg";

/**
 * Describes an HTML or SVG element. Booleans, `null` and `undefined` among the children draw
 * nothing.
 * @param {string} tag A tag name, optionally with classes: "span.muted.small".
 * @param {Attributes | null} [attributes]
 * @param {Child[]} children
 * @returns {View}
 */
export function h(tag, attributes, ...children) {
  const [name, ...classes] = tag.split(".");
  const all = [...classes, attributes?.class].filter(Boolean).join(" ");
  return { tag: name, attributes: { ...attributes, class: all || null }, children };
}

let draw = () => {};
let scheduled = false;

/** Updates the document soon. Polls, actions and event handlers call this by themselves. */
export function redraw() {
  if (scheduled) return;
  scheduled = true;
  queueMicrotask(() => {
    scheduled = false;
    draw();
  });
}

/**
 * Makes `view` the content of `root`, now and after every `redraw()`.
 * @param {Element} root
 * @param {() => Child} view
 */
export function mount(root, view) {
  /** @type {Map<string, Drawn>} */
  let drawn = new Map();
  draw = () => {
    /** @type {(() => void)[]} */
    const hooks = [];
    drawn = updateChildren(root, drawn, [view()], hooks);
    for (const hook of hooks) hook();
  };
  draw();
}

/**
 * Names each child by its key or its position in the nested lists. A child that appears or
 * disappears therefore does not change the identity of its siblings.
 * @param {Child[]} children
 * @param {string} path
 * @param {Map<string, View | string>} named
 */
function nameChildren(children, path, named) {
  children.forEach((child, index) => {
    if (child === null || child === undefined || typeof child === "boolean") return;
    if (Array.isArray(child)) {
      nameChildren(child, `${path}${index}.`, named);
    } else if (typeof child === "object") {
      const key = child.attributes.key;
      const name = `${path}${child.tag}${key === undefined ? `@${index}` : `=${key}`}`;
      named.set(named.has(name) ? `${name}@${index}` : name, child);
    } else {
      named.set(`${path}${index}`, String(child));
    }
  });
  return named;
}

/**
 * @param {Element} parent
 * @param {Map<string, Drawn>} before
 * @param {Child[]} children
 * @param {(() => void)[]} hooks
 */
function updateChildren(parent, before, children, hooks) {
  const wanted = nameChildren(children, "", new Map());
  for (const [name, drawn] of before) {
    if (wanted.has(name)) continue;
    notifyRemoved(drawn);
    drawn.node.remove();
  }
  /** @type {Map<string, Drawn>} */
  const after = new Map();
  let next = parent.firstChild;
  for (const [name, view] of wanted) {
    const drawn = before.get(name) ?? create(parent, view);
    // Moving an element takes its focus away, so the focused element stays and the others move.
    if (drawn.node === next || drawn.node.contains(document.activeElement)) {
      next = drawn.node.nextSibling;
    } else {
      parent.insertBefore(drawn.node, next);
    }
    update(drawn, view, hooks);
    after.set(name, drawn);
  }
  return after;
}

/**
 * @param {Element} parent
 * @param {View | string} view
 * @returns {Drawn}
 */
function create(parent, view) {
  if (typeof view === "string") return { node: new Text(), view: "", children: new Map() };
  const inSvg = parent.namespaceURI === SVG && parent.localName !== "foreignObject";
  const node = inSvg || view.tag === "svg"
    ? document.createElementNS(SVG, view.tag)
    : document.createElement(view.tag);
  return { node, view: { tag: view.tag, attributes: {}, children: [] }, children: new Map() };
}

/**
 * @param {Drawn} drawn
 * @param {View | string} view
 * @param {(() => void)[]} hooks
 */
function update(drawn, view, hooks) {
  const { node, view: old } = drawn;
  drawn.view = view;
  if (node instanceof Text) {
    const [text, oldText] = [String(view), String(old)];
    // Appending keeps a selection in a growing log.
    if (!text.startsWith(oldText)) node.data = text;
    else if (text !== oldText) node.appendData(text.slice(oldText.length));
  } else if (typeof view === "object" && typeof old === "object") {
    // The options of a select element must exist before its value is set.
    drawn.children = updateChildren(node, drawn.children, view.children, hooks);
    for (const name of Object.keys({ ...old.attributes, ...view.attributes })) {
      const [value, oldValue] = [view.attributes[name], old.attributes[name]];
      if (value !== oldValue) setAttribute(node, name, value, oldValue);
    }
    if (view.attributes.updated) hooks.push(() => view.attributes.updated(node));
  }
}

/**
 * @param {any} element
 * @param {string} name
 * @param {any} value
 * @param {any} old
 */
function setAttribute(element, name, value, old) {
  if (name === "key" || name === "updated" || name === "removed") return;
  if (name.startsWith("on")) {
    element[name] = !value ? null : (/** @type {Event} */ event) => {
      const result = value(event);
      if (result instanceof Promise) result.finally(redraw);
      redraw();
    };
  } else if (name === "style") {
    for (const property of Object.keys({ ...old, ...value })) {
      element.style.setProperty(property, value?.[property] ?? "");
    }
  } else if (name === "value" || name === "checked") {
    element[name] = value ?? "";
  } else if (value === null || value === undefined) {
    element.removeAttribute(name);
  } else if (typeof value === "boolean" && !name.startsWith("aria-")) {
    element.toggleAttribute(name, value);
  } else {
    element.setAttribute(name, value);
  }
}

/** @param {Drawn} drawn */
function notifyRemoved(drawn) {
  drawn.children.forEach(notifyRemoved);
  if (typeof drawn.view === "object") drawn.view.attributes.removed?.(drawn.node);
}
