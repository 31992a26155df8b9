/**
 * Builds and updates nodes. Nothing is parsed as HTML, so names stay text and Trusted Types need no policy.
 *
 * @module
 */

import { icon } from "./icons.js";
import type { Icon } from "./icons.js";

export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Record<string, string> = {},
  ...children: Node[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/** Leaves an equal text alone, because a screen reader may announce each replacement. */
export function setText(node: Node, text: string): void {
  if (node.textContent !== text) node.textContent = text;
}

/** Gives an element one paragraph for each text. Paragraphs that it already has stay, for the same reason. */
export function setParagraphs(parent: HTMLElement, texts: string[]): void {
  const missing = new Set(texts.filter(Boolean));
  for (const child of Array.from(parent.children)) if (!missing.delete(child.textContent)) child.remove();
  for (const text of missing) parent.append(h("p", {}, new Text(text)));
}

/** Returns a button that shows a text instead of an icon. */
export function newAction(click: () => unknown): HTMLButtonElement {
  const element = h("button", { type: "button", class: "action", part: "action" });
  element.addEventListener("click", click);
  return element;
}

/** Returns a button with the function that updates it. The label is always its accessible name. */
export function newButton(part: string, click: () => unknown) {
  const [face, caption] = [h("span", { class: "face", part: `button ${part}` }), h("span", { class: "caption" })];
  const element = h("button", { type: "button", class: part }, face, caption);
  element.addEventListener("click", click);
  let shown: Icon | undefined;
  return {
    element,
    update(visible: boolean, label: string, name: Icon, highlighted = false) {
      element.hidden = !visible;
      element.title = label;
      element.classList.toggle("highlighted", highlighted);
      setText(caption, label);
      if (name !== shown) face.replaceChildren(icon((shown = name)));
    },
  };
}
