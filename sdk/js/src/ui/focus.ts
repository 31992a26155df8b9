/**
 * Moves the focus. The focus goes to the panel and never to a button.
 *
 * @module
 */

export function focused(): HTMLElement | null {
  let element = document.activeElement;
  while (element?.shadowRoot?.activeElement) element = element.shadowRoot.activeElement;
  return element as HTMLElement | null;
}

/** Anything but a plain button or link may take keys: a field, an editor, a frame, a game. */
const mayBeTyping = (element: HTMLElement | null) =>
  !!element && (element.isContentEditable || !element.matches("body, button, a"));

/** Returns a function to call before each redraw. Call its result after the redraw. */
export function manageFocus(panel: HTMLElement): () => (opened: "by user" | "by caller" | undefined) => void {
  let previous: HTMLElement | null = null;

  return () => {
    const before = focused();
    const inside = panel.contains(before);
    return (opened) => {
      if (opened && !inside) previous = before;
      if (panel.hidden) {
        if (inside) previous?.focus({ preventScroll: true });
        previous = null;
        return;
      }
      const stillFocused = focused() === before && !before?.closest("[hidden]");
      const lost = inside && !stillFocused;
      const mayTake = opened === "by caller" && !mayBeTyping(before);
      if (lost || mayTake || opened === "by user") panel.focus({ preventScroll: true });
    };
  };
}
