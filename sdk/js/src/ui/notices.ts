/**
 * The messages above the buttons: a problem that the user can dismiss, warnings, and notices.
 *
 * @module
 */

import type { QualityReason } from "../calls/call.js";
import type { Card } from "./cards.js";
import { h, newAction, newButton, setParagraphs, setText } from "./dom.js";
import { icon } from "./icons.js";
import type { Icon } from "./icons.js";
import type { Line } from "./line.js";
import { failedAddText, titleOf } from "./status.js";
import { duration } from "./texts.js";
import type { TextKey, Translate } from "./texts.js";

const countdownMs = 60_000;

const qualityTexts: Record<QualityReason, TextKey> = {
  microphone: "unheard",
  "incoming-loss": "incomingLoss",
  "outgoing-loss": "outgoingLoss",
  delay: "delay",
};

const silenceTexts = { "system-muted": "microphoneSystemMuted", "no-signal": "microphoneNoSignal" } as const;

function worstProblem({ devices }: Line) {
  const ranked = ["microphone", "speaker", "screen", "camera"] as const;
  return ranked.map((source) => devices?.problems.get(source)).find(Boolean);
}

function problemOf(line: Line, t: Translate) {
  const { names, failedAdd } = line;
  if (failedAdd) return t(failedAddText(failedAdd), names.of(failedAdd.user));
  const worst = worstProblem(line);
  return worst ? t(worst, titleOf(line)) : "";
}

function qualityOf(line: Line, t: Translate) {
  const { call, devices } = line;
  const explained = call.microphone === "waiting" || devices?.problems.has("microphone");
  if (call.qualityReason === "microphone" && explained) return "";
  if (call.qualityReason === "microphone" && call.microphoneSilence) return t(silenceTexts[call.microphoneSilence]);
  return call.qualityReason ? t(qualityTexts[call.qualityReason], titleOf(line)) : "";
}

function countdownOf({ call }: Line, t: Translate) {
  const leftMs = (call.endsAt?.getTime() ?? Infinity) - Date.now();
  return leftMs < countdownMs ? t("endsIn", duration(Math.max(Math.ceil(leftMs / 1000), 0) * 1000)) : "";
}

/** A lost server is only a notice, because media flows without it. */
function noticesOf(line: Line, online: boolean, t: Translate) {
  const { call, devices, names, transferTo } = line;
  const keys: TextKey[] = [];
  if (call.microphone === "waiting") keys.push("permission");
  if (devices?.tracks.screen) keys.push("sharing");
  if (devices?.mixer?.track) keys.push("sharingSound");
  if (!online) keys.push("serverAway");
  else if (call.peerState === "reconnecting") keys.push("peerAway");
  const microphone = devices?.microphoneChanged && devices.tracks.microphone;
  const change = microphone ? t("microphoneChanged", microphone.label || t("defaultDevice")) : "";
  return [
    ...keys.map((key) => t(key, titleOf(line))),
    change,
    transferTo ? t("transferring", names.of(transferTo)) : "",
  ];
}

function newNotice(name: string, symbol: Icon, ...buttons: Node[]) {
  const text = h("p");
  const element = h("div", { class: `notice warning ${name}`, part: `notice ${name}` }, icon(symbol), text, ...buttons);
  return {
    element,
    update(message = "") {
      setText(text, message);
      element.hidden = !message;
      return message;
    },
  };
}

function newCardNotice() {
  let shown: Card | undefined;
  const action = newAction(() => shown?.action?.run());
  const dismiss = newButton("dismiss", () => shown?.dismiss());
  const notice = newNotice("card", "bell", action, dismiss.element);
  return {
    element: notice.element,
    update(card: Card | undefined, t: Translate) {
      shown = card;
      action.hidden = !card?.action;
      setText(action, card?.action?.label ?? "");
      dismiss.update(true, t("dismiss"), "close");
      return notice.update(card?.texts.join(" ").trim());
    },
  };
}

export function newNotices() {
  let line: Line | undefined;
  const retry = newAction(() => line?.devices?.set("microphone", true));
  const restore = newAction(() => line?.devices?.restoreSpeaker());
  const dismiss = newButton("dismiss", () => line?.dismissProblem());
  const problem = newNotice("problem", "warning", retry, restore, dismiss.element);
  const dismissReminder = newButton("dismiss", () => line?.reminder.dismiss());
  const reminder = newNotice("reminder", "microphoneOff", dismissReminder.element);
  const [quality, countdown] = [newNotice("quality", "warning"), newNotice("countdown", "clock")];
  const others = h("div", { class: "notice", part: "notice" });
  const cardNotice = newCardNotice();
  return {
    elements: [reminder.element, problem.element, quality.element, countdown.element, cardNotice.element, others],
    /** Returns the texts for a screen reader, which hears of the countdown and of each mute only once. */
    update(front: Line | undefined, online: boolean, card: Card | undefined, t: Translate): string[] {
      line = front?.devices && !front.over ? front : undefined;
      const texts = line ? noticesOf(line, online, t) : [];
      setParagraphs(others, texts);
      restore.hidden = !line || !!line.failedAdd || worstProblem(line) !== "speakerReset";
      setText(restore, t("restoreSpeaker"));
      retry.hidden = !!line?.failedAdd || !restore.hidden || !!line?.devices?.on.microphone;
      setText(retry, t("retry"));
      for (const button of [dismiss, dismissReminder]) button.update(true, t("dismiss"), "close");
      reminder.update(line?.reminder.visible ? t("speakingMuted") : "");
      return [
        problem.update(line && problemOf(line, t)),
        quality.update(line && qualityOf(line, t)),
        countdown.update(line && countdownOf(line, t)) && t("endsSoon"),
        line?.reminder.appeared ? t("speakingMuted") : "",
        cardNotice.update(card, t),
        ...texts,
      ];
    },
  };
}
