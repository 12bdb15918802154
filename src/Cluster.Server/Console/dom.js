// Elements are built from nodes and text, never from markup. The content security policy enforces that.

/** @typedef {Node | string | number | false | null | undefined} Child */
/** @typedef {Child | Child[]} Content */
/** @typedef {Record<string, string | number | boolean | undefined | ((event: never) => unknown)>} Attributes */

/** Control characters, and those that reorder the text around them. */
const invisible = /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu;

/** @param {Content[]} content */
function nodesOf(content) {
  return content.flat().filter(child => child === 0 || child).map(child => child instanceof Node
    ? child
    : new Text(String(child).replace(invisible, found => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)));
}

/** @template {Element} T @param {T} element @param {Attributes | string} attributes @param {Content[]} content */
function build(element, attributes, content) {
  for (const [name, value] of Object.entries(typeof attributes === 'string' ? { class: attributes || undefined } : attributes)) {
    if (typeof value === 'function') Object.assign(element, { [name]: value });
    else if (value !== false && value !== undefined) element.setAttribute(name, value === true ? '' : String(value));
  }
  element.append(...nodesOf(content));
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes | string} attributes A string is the class.
 * @param {Content[]} content
 */
export const h = (tag, attributes = '', ...content) => build(document.createElement(tag), attributes, content);

/** @param {keyof SVGElementTagNameMap} tag @param {Attributes} attributes @param {Content[]} content */
export const svg = (tag, attributes, ...content) => build(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, content);

/** @param {Element} parent @param {Content[]} content */
export const fill = (parent, ...content) => parent.replaceChildren(...nodesOf(content));

/**
 * Changes only what differs, so that focus, selection and scrolling survive a refresh. Of the handlers it updates only `onclick`.
 * @param {Element} parent
 * @param {Content[]} content
 */
export function patch(parent, ...content) {
  const [present, wanted] = [[...parent.childNodes], nodesOf(content)];
  wanted.forEach((next, index) => {
    const old = present[index];
    if (!old) parent.append(next);
    else if (old.nodeName !== next.nodeName) old.replaceWith(next);
    else if (old instanceof Element && next instanceof Element) patchElement(old, next);
    else if (old.nodeValue !== next.nodeValue) old.nodeValue = next.nodeValue;
  });
  for (const extra of present.slice(wanted.length)) extra.remove();
}

/** @param {Element} old @param {Element} next */
function patchElement(old, next) {
  for (const name of old.getAttributeNames()) if (!next.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  if (old instanceof HTMLElement && next instanceof HTMLElement) old.onclick = next.onclick;
  patch(old, [...next.childNodes]);
}
