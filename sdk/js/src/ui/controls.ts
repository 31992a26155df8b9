/**
 * The buttons of the call on the screen, and the banner of each other call.
 *
 * @module
 */

import type { Member } from "../calls/call.js";
import type { Source } from "./devices.js";
import { h, newAction, newButton, setText } from "./dom.js";
import type { Line } from "./line.js";
import { memberName, statusText, titleOf } from "./status.js";
import type { Switchboard } from "./switchboard.js";
import type { Translate } from "./texts.js";

/** Buttons belong to one call, so a press that began for one caller never accepts the next caller. */
export interface Controls {
  readonly line: Line;
  readonly element: HTMLElement;
  update(t: Translate): void;
}

function answerButtons(line: Line) {
  const decline = newButton("decline", () => line.call.hangUp());
  const audioOnly = newButton("audio-only", () => line.accept(false));
  const accept = newButton("accept", () => line.accept(line.call.video));
  return {
    elements: [decline.element, audioOnly.element, accept.element],
    update(t: Translate) {
      decline.update(line.rings, t("decline"), "hangUp");
      const { endsAnother } = line;
      audioOnly.update(line.rings && line.call.video, t(endsAnother ? "endAndAudioOnly" : "audioOnly"), "answer");
      accept.update(line.rings, t(endsAnother ? "endAndAccept" : "accept"), line.call.video ? "camera" : "answer");
    },
  };
}

export function newControls(line: Line, board: Switchboard): Controls {
  const { call } = line;
  const toggle = (source: Source) => newButton(source, () => line.devices?.set(source, !line.devices.on[source]));
  const answer = answerButtons(line);
  const microphone = newButton("microphone", () => line.mute(!call.muted));
  const menu = newButton("devices", () => line.show(line.form === "menu" ? undefined : "menu"));
  const [camera, screen] = [toggle("camera"), toggle("screen")];
  const hold = newButton("hold", () => call.hold(!call.held));
  const hangUp = newButton("hang-up", () => call.hangUp());
  const takeBack = newButton("take-back", () => board.takeBack(line.takeBack));
  const close = newButton("close", () => board.close());
  const buttons = [microphone, camera, screen, hold, menu, hangUp, takeBack, close].map((button) => button.element);
  const element = h("div", { class: "controls", part: "controls" }, ...answer.elements, ...buttons);
  return {
    line,
    element,
    update(t) {
      const { devices, over } = line;
      const [taken, active] = [!!devices && !over, call.state === "active"];
      const [muted, films, shares] = [call.muted, devices?.on.camera, devices?.on.screen];
      element.classList.toggle("captioned", !taken);
      answer.update(t);
      microphone.update(taken, t(muted ? "unmute" : "mute"), muted ? "microphoneOff" : "microphone", muted);
      microphone.element.classList.toggle("trouble", call.microphone !== "ok");
      camera.update(
        taken,
        t(films ? "stopCamera" : "startCamera"),
        films ? "camera" : "cameraOff",
        !films && call.video,
      );
      camera.element.classList.toggle("on", !!films);
      screen.update(active && !!devices?.canShare, t(shares ? "stopSharing" : "startSharing"), "screen", shares);
      screen.element.disabled = call.held; // hiding it would move Hang up under the pointer
      hold.update(active, t(call.held ? "resume" : "hold"), call.held ? "play" : "pause", call.held);
      menu.update(taken, t("devices"), "sliders", line.form === "menu");
      menu.element.setAttribute("aria-expanded", `${line.form === "menu"}`);
      hangUp.update(taken, t("hangUp"), "hangUp");
      takeBack.update(!!line.takeBack?.offered, t("takeBack"), "takeBack");
      close.update(over, t("close"), "close");
    },
  };
}

/** Returns the button that stops the ring of a member. */
export function newCancelAdd() {
  let cancel: (() => void) | undefined;
  const element = newAction(() => cancel?.());
  element.classList.add("cancel-add");
  return {
    element,
    update(line: Line | undefined, member: Member | undefined, t: Translate) {
      cancel = member && (() => line?.call.cancelAdd(member.user));
      element.hidden = !member?.cancelable;
      setText(element, t("addCancel"));
      element.setAttribute("aria-label", t("cancelAdd", line && member && memberName(line.names, member)));
    },
  };
}

/** Returns the button that transfers the first of two calls to the user of the second. */
function newConnect(line: Line, board: Switchboard, mayAdd: () => boolean) {
  const element = newAction(() => {
    const pair = board.pairWith(line);
    void pair?.first.transfer(pair.second.call.peer, board.front);
  });
  return {
    element,
    update(t: Translate) {
      const pair = mayAdd() ? board.pairWith(line) : undefined;
      element.hidden = !pair;
      element.setAttribute("aria-disabled", `${!!pair?.first.transferTo}`); // `disabled` would drop the focus
      element.setAttribute("aria-label", t("connectWith", board.front && titleOf(board.front)));
      setText(element, t("connect"));
    },
  };
}

export function newBanner(line: Line, board: Switchboard, mayAdd: () => boolean): Controls {
  const [name, status] = [h("bdi"), h("span")];
  const answer = answerButtons(line);
  const connect = newConnect(line, board, mayAdd);
  const takeBack = newAction(() => board.takeBack(line.takeBack));
  const resume = newButton("hold", () => board.resume(line));
  const element = h("div", { class: "banner", part: "banner", role: "group" }, h("p", {}, name, status));
  element.append(...answer.elements, connect.element, takeBack, resume.element);
  return {
    line,
    element,
    update(t) {
      const title = titleOf(line);
      element.setAttribute("aria-label", t("call", title));
      // The person must know before the accept who else will see and hear them.
      const members = line.call.members.map((member) => memberName(line.names, member));
      setText(name, line.rings && line.call.groupId ? members.join(", ") : title);
      setText(status, statusText(line, t));
      element.classList.toggle("ends-another", line.endsAnother);
      answer.update(t);
      connect.update(t);
      takeBack.hidden = !line.takeBack?.offered;
      takeBack.setAttribute("aria-label", t("takeBackFrom", title));
      setText(takeBack, t("takeBack"));
      resume.update(!line.rings && !line.over, t("resume"), "play");
    },
  };
}
