/**
 * The messages that belong to no call on the screen. They are a card while there is no call, and a notice during one.
 *
 * @module
 */

import { isSeated } from "../calls/members.js";
import type { Handover } from "./handover.js";
import { memberName, nameOf } from "./status.js";
import type { Switchboard } from "./switchboard.js";
import type { Translate } from "./texts.js";

export interface Card {
  texts: string[];
  action?: { label: string; run(): unknown };
  dismiss(): void;
}

function handoverText({ offer, displaced, dismissed, names }: Handover, t: Translate) {
  if (offer) {
    const members = offer.members?.filter(isSeated).map((member) => memberName(names, member));
    return t("callWaits", members?.join(", ") || nameOf(names, offer));
  }
  return displaced && !dismissed ? t("ringsElsewhere") : "";
}

/** Offers to continue a call here, or says that calls now ring elsewhere. */
export function handoverCard({ handover }: Switchboard, t: Translate): Card | undefined {
  const text = handoverText(handover, t);
  if (!text) return undefined;
  return {
    texts: [text, handover.failed ? t("promptFailed") : ""],
    action: { label: t(handover.offer ? "continueHere" : "useHere"), run: () => handover.proceed() },
    dismiss: () => handover.dismiss(),
  };
}

/** Names the transfer that the previous page has made, and offers to take it back. */
export function transferCard(board: Switchboard, t: Translate): Card | undefined {
  const takeBack = board.earlierTransfer;
  if (!takeBack?.remainingMs) return undefined;
  return {
    texts: [t(takeBack.text, takeBack.transfer.name)],
    action: takeBack.offered ? { label: t("takeBack"), run: () => board.takeBack(takeBack) } : undefined,
    dismiss: () => board.dismissEarlierTransfer(),
  };
}

/** Names one missed caller at a time, so that the user dismisses nobody unseen. */
export function missedCard(board: Switchboard, t: Translate): Card | undefined {
  const [newest, ...others] = board.missed.list.filter(({ id }) => id !== board.ended?.call.id);
  if (!newest) return undefined;
  return {
    texts: [t("missedFrom", newest.name), others.length ? t("moreMembers", `${others.length}`) : ""],
    dismiss: () => board.dismissMissed(newest.id),
  };
}
