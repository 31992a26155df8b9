/**
 * Draws the menu of devices while there is no call.
 *
 * @module
 */

import { h, setText } from "./dom.js";
import { focused } from "./focus.js";
import { newMenu } from "./menu.js";
import type { Setup } from "./switchboard.js";
import type { Translate } from "./texts.js";

export function newSetupCard() {
  const hint = h("p", { class: "hint" });
  const attributes = { class: "prompt setup", part: "setup", role: "region", "aria-labelledby": "menu", hidden: "" };
  const element = h("div", attributes, hint);
  let shown: Setup | undefined;
  let menu: ReturnType<typeof newMenu> | undefined;

  const open = (setup: Setup) => {
    const opener = focused();
    const opened = newMenu(setup.devices, setup.reminder, () => {
      opener?.focus();
      setup.close();
    });
    element.prepend(opened.element);
    return opened;
  };

  return {
    element,
    update(setup: Setup | undefined, t: Translate) {
      if (setup !== shown) {
        menu?.element.remove();
        menu = setup && open(setup);
        shown = setup;
      }
      element.hidden = !setup;
      menu?.update(t);
      setText(hint, setup && setup.devices.microphone !== "ok" ? t("devicesUnlisted") : "");
    },
  };
}
