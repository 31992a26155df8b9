/**
 * Decides what the user is told about a call.
 *
 * @module
 */

import type { Call, CallEnd, Member } from "../calls/call.js";
import { isGroup, isSeated } from "../calls/members.js";
import type { Invitation } from "../invitations/invitation.js";
import type { FailureCode, Outcome, RingfleetError } from "../wire/outcome.js";
import { stalledMs } from "./line.js";
import type { Line } from "./line.js";
import type { Names } from "./names.js";
import { embed } from "./texts.js";
import type { TextKey, Translate } from "./texts.js";

/** The values of the element's attribute `state`. */
export type ScreenState =
  "idle" | "incoming" | "calling" | "connecting" | "connected" | "held" | "reconnecting" | "no-media" | "ended";

const failures: Partial<Record<FailureCode, TextKey>> = {
  REMOTE_OFFLINE: "unreachable",
  REMOTE_NO_RESPONSE: "noAnswer",
  EXPIRE: "noAnswer",
  LOCAL_OFFLINE: "offline",
  NOT_LOGGED_IN: "offline",
  FORBIDDEN: "forbidden",
  LIMIT_EXCEEDED: "tooManyCalls",
};

/** The texts for the causes whose code would mislead. FORBIDDEN alone says that the callee is not allowed. */
const causeTexts: Partial<Record<string, TextKey>> = {
  PLACES_TAKEN: "tooManyCalls",
  ADDRESS_RATE: "tooManyCalls",
  NOBODY_TO_RING: "unreachable",
  ENDED_BY_BACK_END: "ended",
  CALL_FULL: "addFull",
  ADDRESS: "failed",
  GRANT_INVALID: "failed",
  GROUPS_UNSUPPORTED: "failed",
  NO_RELAY: "failed",
  RELAY_UNSUPPORTED: "failed",
  NOBODY_TO_TRANSFER: "failed",
};

const failureText = (code: string, cause = ""): TextKey =>
  causeTexts[cause] ?? failures[code as FailureCode] ?? "failed";

export const nameOf = (names: Names, { peer, peerName }: Pick<Call, "peer" | "peerName">): string =>
  names.of(peer, peerName);

/** Returns the invitations of a call to a team, until a member has accepted. An address hides its team. */
export const teamOf = (call: Call): readonly Invitation[] =>
  call.invitations.length > 1 && !call.address && call.outcome?.outcome !== "accepted" ? call.invitations : [];

export const memberName = (names: Names, { user, name }: Member): string => names.of(user, name);

/** Returns the members of an answered group who have not left. */
export const groupOf = (call: Call): Member[] =>
  isGroup(call) && call.outcome?.outcome === "accepted" ? call.members.filter(({ state }) => state !== "left") : [];

/** Whether the user is alone in a call while somebody rings for it, for example after a transfer. */
export const waitsForRing = ({ state, members }: Call): boolean =>
  state === "active" && !members.some(isSeated) && members.some((member) => member.state === "ringing");

/** Whether somebody else has left the user to wait for a ring. The rings of an add stop when their adder leaves. */
const isTransferred = (call: Call) =>
  waitsForRing(call) && !call.open && !call.members.some(({ cancelable }) => cancelable);

export function titleOf({ call, names }: Line): string {
  const group = groupOf(call);
  const members = (group.some(isSeated) ? group.filter(isSeated) : group).map((member) => memberName(names, member));
  const team = teamOf(call).map((invitation) => nameOf(names, invitation));
  return members.concat(team).join(", ") || nameOf(names, call);
}

export const presenceText = ({ state }: Member): TextKey =>
  state === "left" ? "memberLeft" : state === "ringing" ? "memberInvited" : "memberPresent";

/** A member who has lost only the node counts as connected, because the media continues. */
export function memberStatus({ call, links }: Line, { user, state, held }: Member): TextKey {
  const link = links.get(user);
  if (state === "ringing") return "ringing";
  if (held || call.held) return "held";
  if (link?.connected) return "connected";
  if (state === "reconnecting") return "reconnecting";
  if (link?.failed) return "mediaFailed";
  return link && link.downMs > stalledMs ? "noMedia" : "connecting";
}

/** The texts for the causes that only an add or a transfer has. */
const addCauseTexts: Partial<Record<string, TextKey>> = {
  GROUPS_UNSUPPORTED: "addUnsupported",
  ALREADY_MEMBER: "addPresent",
  MEMBER_REMOVED: "addRemoved",
  MEMBER_BUSY: "addBusy",
  NOT_RINGING: "addUnreachable",
};

export function failedAddText({ outcome, error, transfer }: NonNullable<Line["failedAdd"]>): TextKey {
  if (outcome?.reason === "CALLEE_BUSY") return "addBusy";
  if (outcome?.outcome === "refused")
    return outcome.response === "GROUPS_UNSUPPORTED" ? "addUnsupported" : "addDeclined";
  const { cause = "", code = "" } = Object(outcome ?? error) as Partial<RingfleetError>;
  if (transfer && cause === "GROUPS_UNSUPPORTED") return "transferUnsupported";
  const text = addCauseTexts[cause] ?? (code === "INVALID_ARGUMENT" ? "addInvalid" : failureText(code, cause));
  // The call goes on, so the text must be about the user who was not reached.
  if (text === "failed" || text === "ended") return transfer ? "transferFailed" : "addFailed";
  if (text === "unreachable") return "addUnreachable";
  return text === "noAnswer" ? "addNoAnswer" : text;
}

function outcomeText(outcome: Outcome, outgoing: boolean): TextKey {
  if (outcome.outcome === "accepted") return "connecting";
  if (outcome.reason === "ANSWERED_ELSEWHERE") return "answeredElsewhere";
  if (outcome.reason === "REJECTED_ELSEWHERE") return "declinedElsewhere";
  if (outcome.reason === "CALLEE_BUSY") return outgoing ? "busy" : "missed";
  if (outcome.outcome === "refused") return "declined";
  if (outcome.outcome === "canceled") return outgoing ? "canceled" : "missed";
  return outgoing || outcome.code === "ACCEPT_FAILURE" ? failureText(outcome.code, outcome.cause) : "missed";
}

export const memberText = ({ outcome, state }: Invitation): TextKey =>
  outcome ? outcomeText(outcome, true) : state === "ringing" ? "ringing" : "calling";

/** If all members of a team have one outcome, such as a refusal by the node, "No answer" would be wrong. */
function teamText(team: readonly Invitation[]): TextKey {
  const [first, ...others] = team.map(memberText);
  const isCommon = team.every(({ outcome }) => outcome) && others.every((text) => text === first);
  return isCommon ? first! : "noAnswer";
}

function endText(call: Call, { reason, by, moved, timeLimit, nobodyCame, noMedia }: CallEnd): TextKey {
  if (teamOf(call).length)
    return by === "self" && call.outcome?.outcome === "canceled" ? "canceled" : teamText(teamOf(call));
  if (call.outcome!.outcome !== "accepted") return outcomeText(call.outcome!, call.direction === "outgoing");
  if (moved) return "moved";
  if (timeLimit) return "timeLimit";
  if (nobodyCame) return "nobodyCame";
  if (reason === "LOST" || noMedia) return "lost";
  if (reason === "LIMIT_EXCEEDED") return "tooManyCalls";
  if (by === "self") return reason === "LOGGED_OUT" ? "loggedOut" : "hungUp";
  if (by === "server") return "ended";
  return reason === "HUNG_UP" ? "peerHungUp" : "lost"; // a page that does not come back has logged out
}

/** The texts for a transfer that has come back, by its reason. */
const returnTexts: Partial<Record<string, TextKey>> = {
  declined: "returnedDeclined",
  busy: "returnedBusy",
  unreachable: "returnedUnreachable",
  taken_back: "returnedTakenBack",
};

export function statusOf(line: Line): [ScreenState, TextKey] {
  const { call } = line;
  if (line.displaced) return ["ended", "displaced"];
  if (line.takeBack) return ["ended", line.takeBack.text];
  if (line.over) return ["ended", line.failed ? "mediaFailed" : call.end ? endText(call, call.end) : "ended"];
  if (line.rings && call.returned) return ["incoming", returnTexts[call.returned.reason] ?? "returned"];
  if (line.rings) return ["incoming", call.video ? "incomingVideo" : "incomingAudio"];
  if (call.state === "ringing") return ["calling", "ringing"];
  if (call.state === "sending") {
    const offline = call.invitations.every((i) => i.outcome ?? (i.direction === "outgoing" && i.calleeOffline));
    return ["calling", offline ? "calleeOffline" : "calling"];
  }
  if (waitsForRing(call)) return ["connecting", isTransferred(call) ? "beingTransferred" : "ringing"];
  if (call.state === "active" && !call.members.some(isSeated)) return ["connecting", "waitingForOthers"];
  if (call.peerState === "unsupported") return ["no-media", "unsupported"];
  if (call.media === "failed" || line.stalled) return ["no-media", "noMedia"];
  if (call.media === "stopped") return ["reconnecting", "reconnecting"];
  if (call.held || call.peerHeld) return ["held", call.held ? "held" : "peerHeld"];
  return call.media === "connected" ? ["connected", "connected"] : ["connecting", "connecting"];
}

export function statusText(line: Line, t: Translate): string {
  const [, key] = statusOf(line);
  if (key.startsWith("returned")) return t(key, line.names.of(line.call.returned!.from));
  return t(key, key === line.takeBack?.text ? line.names.of(line.transferTo!) : titleOf(line));
}

export const summaryOf = (line: Line, t: Translate): string => `${embed(titleOf(line))}: ${statusText(line, t)}`;
