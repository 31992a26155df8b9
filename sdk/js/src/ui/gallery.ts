/**
 * A tile for each member of a group.
 *
 * @module
 */

import type { Member } from "../calls/call.js";
import { newCancelAdd } from "./controls.js";
import { h, setText } from "./dom.js";
import type { Line } from "./line.js";
import type { Output } from "./player.js";
import { memberName, memberStatus } from "./status.js";
import type { Translate } from "./texts.js";
import { newTile } from "./tile.js";

function newMemberTile(changed: () => void) {
  const status = h("p", { class: "status" });
  const cancel = newCancelAdd();
  return { ...newTile(changed, status, cancel.element), status, cancel };
}

export function newGallery(changed: () => void) {
  const element = h("div", { class: "gallery" });
  const tiles = new Map<string, ReturnType<typeof newMemberTile>>();

  const addTile = (user: string) => {
    const tile = newMemberTile(changed);
    tile.element.setAttribute("role", "group");
    tile.element.setAttribute("part", "tile member");
    element.append(tile.element);
    tiles.set(user, tile);
    return tile;
  };

  return {
    element,
    blocked: () => Array.from(tiles.values()).some((tile) => tile.blocked()),
    unblock: () => tiles.forEach((tile) => tile.unblock()),
    update(line: Line | undefined, members: readonly Member[], output: Output, t: Translate) {
      for (const [user, tile] of tiles) {
        if (members.some((member) => member.user === user)) continue;
        tile.update({ name: "", picture: "" }, output, t); // releases the tracks
        tile.element.remove();
        tiles.delete(user);
      }
      if (!line) return;
      for (const member of members) {
        const tile = tiles.get(member.user) ?? addTile(member.user);
        const [name, status] = [memberName(line.names, member), memberStatus(line, member)];
        const media = status === "connected" && line.mediaOf(member.user);
        tile.element.setAttribute("aria-label", name);
        tile.update({ name, picture: member.picture, ...media }, output, t);
        setText(tile.status, status === "connected" ? "" : t(status, name));
        tile.cancel.update(line, member, t);
      }
    },
  };
}
