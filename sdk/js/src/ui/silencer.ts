/**
 * The button that stops the tone of the calls that ring now, in all tabs of the site. The caller is not told.
 *
 * @module
 */

import { h, newButton, setText } from "./dom.js";
import type { Line } from "./line.js";
import { newShelf } from "./memory.js";
import type { Switchboard } from "./switchboard.js";
import type { Translate } from "./texts.js";

/** The silenced rings, for the pages that load later. */
const shelf = newShelf<true>(() => localStorage, "silenced");

function openChannel(receive: (key: string) => void) {
  try {
    const channel = new BroadcastChannel("ringfleet:silence");
    channel.onmessage = ({ data }) => receive(data as string);
    return channel;
  } catch {
    return undefined; // the browser has no channels, or denies them to this frame
  }
}

export function newSilencer(changed: () => void) {
  /** The calls that have a tone. The key names the user, because the tabs of a site may belong to several users. */
  let audible = new Map<string, Line>();
  /** It is open only during a ring, because a message would evict a page from the back-forward cache. */
  let channel: BroadcastChannel | undefined;

  const silence = (key: string) => {
    const line = audible.get(key);
    if (line) line.silenced = true;
    changed();
  };
  const button = newButton("silence", () => {
    for (const key of audible.keys()) {
      shelf.set(key, true);
      channel?.postMessage(key);
      silence(key);
    }
  });
  const notice = h("p", { class: "notice silenced", part: "notice silenced" });

  return {
    button: button.element,
    notice,
    /** `board` is undefined if the element plays no tones. Returns the text for a screen reader. */
    update(board: Switchboard | undefined, t: Translate): string {
      const ringing = board?.lines.filter((line) => line.rings) ?? [];
      const keyOf = ({ call }: Line) => JSON.stringify([board?.client.user, call.id]);
      for (const line of ringing) line.silenced ||= !!shelf.get(keyOf(line));
      audible = new Map(ringing.filter((line) => !line.silenced).map((line) => [keyOf(line), line]));
      if (ringing.length) channel ??= openChannel(silence);
      else {
        channel?.close();
        channel = undefined;
      }
      button.update(audible.size > 0, t("silence"), "bellOff");
      const text = ringing.length && !audible.size ? t("silenced") : "";
      setText(notice, text);
      return text;
    },
  };
}
