/**
 * One peer: name, picture, sound, camera and shared screen. A tile knows nothing of calls.
 *
 * @module
 */

import { h, setText } from "./dom.js";
import { icon } from "./icons.js";
import type { PeerMedia } from "./link.js";
import { Player } from "./player.js";
import type { Output } from "./player.js";
import type { Translate } from "./texts.js";

export interface Peer extends PeerMedia {
  name: string;
  picture: string;
}

const silenceTexts = {
  muted: "peerMuted",
  waiting: "peerMicrophoneWaiting",
  missing: "peerMicrophoneMissing",
  blocked: "peerMicrophoneBlocked",
  "system-muted": "peerMicrophoneSystemMuted",
  "no-signal": "peerMicrophoneNoSignal",
} as const;

/** `details` are shown below the name. */
export function newTile(changed: () => void, ...details: Node[]) {
  const sound = new Player("audio", "remote-audio", changed);
  const camera = new Player("video", "remote-video", changed);
  const screen = new Player("video", "remote-screen", changed);
  const initial = h("span");
  const avatar = h("div", { class: "avatar", part: "avatar", "aria-hidden": "true" }, initial, icon("person"));
  const name = h("p", { class: "name", part: "name", dir: "auto" });
  const mutedText = h("span");
  const muted = h("p", { class: "badge" }, icon("microphoneOff"), mutedText);
  const about = h("div", { class: "about" }, name, ...details, muted);
  const element = h(
    "div",
    { class: "tile", part: "tile" },
    sound.element,
    screen.element,
    avatar,
    about,
    camera.element,
  );
  let picture: HTMLImageElement | undefined;

  /** The initial stays if the picture does not load. */
  const showPicture = (src: string) => {
    if (src === (picture?.getAttribute("src") ?? "")) return;
    picture?.remove();
    const image = (picture = src ? h("img", { alt: "", referrerpolicy: "no-referrer", src }) : undefined);
    if (image) image.onload = () => image === picture && avatar.append(image);
  };

  return {
    element,
    blocked: () => sound.blocked && !sound.element.muted,
    unblock: () => [sound, camera, screen].forEach((player) => player.play()),
    update(peer: Peer, output: Output, t: Translate) {
      setText(name, peer.name);
      setText(initial, /^\p{L}/u.exec(peer.name)?.[0].toUpperCase() ?? "");
      showPicture(peer.picture);
      setText(mutedText, peer.silence ? t(silenceTexts[peer.silence], peer.name) : "");
      muted.hidden = !peer.silence;
      muted.classList.toggle("trouble", peer.silence !== "muted");
      sound.setOutput(output);
      sound.update(peer.microphone);
      const [hasCamera, hasScreen] = [camera.update(peer.camera), screen.update(peer.screen)];
      element.classList.toggle("has-video", hasCamera || hasScreen);
      element.classList.toggle("has-screen", hasScreen);
    },
  };
}
