/**
 * Lifts the call screen above a dialog or a backdrop of the page.
 *
 * A modal dialog makes everything outside of it inert, even in the top layer, and a second modal dialog would take the
 * focus. So the screen must be inside of the page's dialog. The element itself cannot move there, because a framework
 * may own its position. Its content therefore moves into an overlay, which is a popover in that dialog.
 *
 * @module
 */

import { focused } from "./focus.js";
import { attachStyledRoot } from "./styles.js";

const colors = ["background", "text", "accent", "accept", "decline", "warning"].map((name) => `--ringfleet-${name}`);
const copiedStyles = [...colors, "--ringfleet-small-inset", "font-family", "font-size", "direction"];
const copiedAttributes = ["state", "video", "small", "prompt", "lang"];
/** The distance of the buttons from the lower edge. */
const buttonsPx = 60;

/** Returns an element and its ancestors as they are rendered, through slots and shadow roots. */
function ancestry(element: Element | null | undefined): Element[] {
  if (!element) return [];
  const parent = element.assignedSlot ?? element.parentElement ?? (element.parentNode as ShadowRoot | null)?.host;
  return [element, ...ancestry(parent)];
}

/** Returns the page's topmost dialog. The dialogs of libraries count too, because they trap the focus. */
function topDialog() {
  const near = [focused(), document.elementFromPoint(0, 0)].flatMap(ancestry);
  const all = [...near, ...Array.from(document.querySelectorAll("dialog")).reverse()];
  const isScripted = (each: Element) => each.matches("[role=dialog]:not([part=panel]), [role=alertdialog]");
  return all.find((each) => each.matches("dialog:modal")) ?? near.find(isScripted);
}

/**
 * Returns the function to call after each redraw, which returns whether the content has moved. The content rises only
 * with `rise`, so a dialog that the app opens during a call stays on top. With `lower` it returns to the element.
 */
export function newOverlay(host: HTMLElement, content: HTMLElement[], changed: () => void) {
  if (!Reflect.has(host, "showPopover")) return () => false;
  const overlay = document.createElement("ringfleet-overlay");
  const root = attachStyledRoot(overlay);
  overlay.popover = "manual";
  // The page must not take a click for a click on its backdrop.
  overlay.addEventListener("click", (event) => event.stopPropagation());
  let parent: Element | undefined;
  const isShown = () => overlay.getClientRects().length > 0;
  // The sound pauses while the overlay is not in the document, so this cannot wait for the next redraw.
  const observer = new MutationObserver(() => overlay.isConnected || changed());

  const isCovered = () => {
    const { left, width, bottom, height } = host.getBoundingClientRect();
    if (!width) return false;
    const [x, y] = [left + width / 2, bottom - Math.min(buttonsPx, height / 2)];
    const top = (host.getRootNode() as Document).elementsFromPoint(x, y).find((each) => each !== overlay);
    return !!top && top !== host;
  };

  const chooseParent = (rise: boolean) => {
    if (root.fullscreenElement) return parent;
    if (!rise && !parent) return undefined;
    if (!isCovered()) return undefined;
    if (!rise && isShown()) return parent;
    return topDialog() ?? (host.hasAttribute("inline") ? undefined : document.body);
  };

  const copyLook = () => {
    const style = getComputedStyle(host);
    for (const name of copiedStyles) overlay.style.setProperty(name, style.getPropertyValue(name));
    for (const name of copiedAttributes) {
      const value = host.getAttribute(name);
      if (value === null) overlay.removeAttribute(name);
      else overlay.setAttribute(name, value);
    }
  };

  return (wish: "rise" | "stay" | "lower"): boolean => {
    const next = wish === "lower" ? undefined : chooseParent(wish === "rise");
    if (next) copyLook();
    if (next === parent && overlay.isConnected === !!next) return false;
    parent?.removeEventListener("close", changed);
    parent = next;
    host.toggleAttribute("lifted", !!parent);
    (parent ? root : host.shadowRoot!).append(...content);
    if (parent) {
      parent.append(overlay);
      parent.addEventListener("close", changed);
      overlay.showPopover();
      observer.observe(document, { childList: true, subtree: true });
    } else {
      overlay.remove();
      observer.disconnect();
    }
    return true;
  };
}
