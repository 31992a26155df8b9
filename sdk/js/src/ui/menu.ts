/**
 * The menu that chooses the microphone, the speakers and the camera, and has the switch for the mute reminder.
 *
 * @module
 */

import type { DeviceKind } from "./choices.js";
import type { Controls } from "./controls.js";
import type { Devices } from "./devices.js";
import { h, newButton, setText } from "./dom.js";
import { icon } from "./icons.js";
import type { Line } from "./line.js";
import { newMeter } from "./meter.js";
import type { MuteReminder } from "./reminder.js";
import type { Translate } from "./texts.js";

const icons = { microphone: "microphone", speaker: "sound", ringer: "bell", camera: "camera" } as const;

function newRow(devices: Devices, kind: DeviceKind, ...more: Node[]) {
  const [name, select] = [h("span"), h("select", { id: kind })];
  const label = h("label", { for: kind }, icon(icons[kind]), name);
  const element = h("div", { class: "row" }, label, ...more, select, icon("down"));
  let shown = "";
  select.addEventListener("change", () => {
    shown = "";
    void devices.choose(kind, select.value);
  });
  return {
    element,
    update(t: Translate) {
      const listed = devices.list(kind).map(({ label, deviceId }, i) => [label || `${t(kind)} ${i + 1}`, deviceId]);
      const options = [[t("defaultDevice"), ""], ...listed];
      setText(name, t(kind));
      element.hidden = !listed.length && kind !== "microphone";
      // A change of the options would disturb a list that is open.
      const wanted = JSON.stringify([options, devices.current(kind)]);
      if (wanted === shown) return;
      shown = wanted;
      select.length = options.length;
      options.forEach(([text, value], i) => Object.assign(select.options[i]!, { text, value }));
      select.value = devices.current(kind);
    },
  };
}

export function newMenu(devices: Devices, muteReminder: MuteReminder, leave: () => void) {
  const meter = newMeter(() => devices.tracks.microphone);
  const rows = [
    newRow(devices, "microphone", meter),
    ...(["speaker", "ringer", "camera"] as const).map((kind) => newRow(devices, kind)),
  ];
  const [reminder, reminderLabel] = [h("input", { type: "checkbox" }), h("span")];
  reminder.addEventListener("change", () => muteReminder.enable(reminder.checked));
  const [title, close] = [h("p", { id: "menu" }), newButton("dismiss", leave)];
  const element: HTMLElement = h(
    "div",
    { class: "menu", part: "menu", role: "group", "aria-labelledby": "menu" },
    h("div", { class: "heading" }, title, close.element),
    ...rows.map((row) => row.element),
    h("label", { class: "check" }, reminder, reminderLabel),
  );
  element.addEventListener("keydown", (event) => {
    if (event.key !== "Escape") return;
    event.preventDefault(); // a dialog of the page stays open
    leave();
  });
  queueMicrotask(() => element.querySelector("select")!.focus()); // the view has inserted the menu by then
  return {
    element,
    update(t: Translate) {
      setText(title, t("devices"));
      meter.setAttribute("aria-label", t("level"));
      close.update(true, t("close"), "close");
      setText(reminderLabel, t("remindMuted"));
      reminder.checked = muteReminder.enabled;
      for (const row of rows) row.update(t);
    },
  };
}

export function newCallMenu(line: Line): Controls {
  const menu = newMenu(line.devices!, line.reminder, () => {
    menu.element.closest(".panel")?.querySelector<HTMLElement>("button.devices")?.focus();
    line.show(undefined);
  });
  return { line, ...menu };
}
