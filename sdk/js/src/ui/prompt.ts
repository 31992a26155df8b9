/**
 * The card that offers to continue a call here, or says that calls now ring elsewhere.
 *
 * @module
 */

import { isSeated } from "../calls/members.js";
import { h, newAction, newButton, setParagraphs, setText } from "./dom.js";
import type { Handover } from "./handover.js";
import { memberName, nameOf } from "./status.js";
import type { Translate } from "./texts.js";

function textOf({ offer, displaced, dismissed, names }: Handover, t: Translate) {
  if (offer) {
    const members = offer.members?.filter(isSeated).map((member) => memberName(names, member));
    return t("callWaits", members?.join(", ") || nameOf(names, offer));
  }
  return displaced && !dismissed ? t("ringsElsewhere") : "";
}

export function newPrompt() {
  let shown: Handover | undefined;
  const text = h("div", { id: "prompt" });
  const proceed = newAction(() => shown?.proceed());
  const dismiss = newButton("dismiss", () => shown?.dismiss());
  const attributes = { class: "prompt", part: "prompt", role: "region", "aria-labelledby": "prompt", hidden: "" };
  const element = h("div", attributes, text, dismiss.element, proceed);
  return {
    element,
    /** Returns the texts that it shows. */
    update(handover: Handover | undefined, t: Translate): string[] {
      shown = handover;
      const main = handover && textOf(handover, t);
      const texts = main ? [main, handover.failed ? t("promptFailed") : ""] : [];
      element.hidden = !main;
      setParagraphs(text, texts);
      setText(proceed, t(handover?.offer ? "continueHere" : "useHere"));
      dismiss.update(true, t("dismiss"), "close");
      return texts;
    },
  };
}
