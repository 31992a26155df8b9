/**
 * Draws a card while there is no call.
 *
 * @module
 */

import type { Card } from "./cards.js";
import { h, newAction, newButton, setParagraphs, setText } from "./dom.js";
import type { Translate } from "./texts.js";

export function newPrompt() {
  let shown: Card | undefined;
  const text = h("div", { id: "prompt" });
  const proceed = newAction(() => shown?.action?.run());
  const dismiss = newButton("dismiss", () => shown?.dismiss());
  const attributes = { class: "prompt", part: "prompt", role: "region", "aria-labelledby": "prompt", hidden: "" };
  const element = h("div", attributes, text, dismiss.element, proceed);
  return {
    element,
    /** Returns the texts that it shows. */
    update(card: Card | undefined, t: Translate): string[] {
      shown = card;
      const texts = card?.texts ?? [];
      element.hidden = !card;
      setParagraphs(text, texts);
      proceed.hidden = !card?.action;
      setText(proceed, card?.action?.label ?? "");
      dismiss.update(true, t("dismiss"), "close");
      return texts;
    },
  };
}
