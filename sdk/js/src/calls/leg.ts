/**
 * One device's part in a call: what it reports to its node, and when the call has ended
 * (docs/clients/protocol-calls.md, "Legs").
 *
 * Nothing here reads a clock or a socket. Times are milliseconds, and 0 means never.
 *
 * @module
 */

import type { CallRoom, PeerState } from "./call.js";
import { advanceMedia, hasConnected, mediaFields, silenceOf } from "./media.js";
import type { Media } from "./media.js";
import type { SeatFields } from "./members.js";
import { newQuality, qualityField, updateQuality } from "./quality.js";
import type { Quality } from "./quality.js";
import { groupField, heardUsers } from "./roster.js";
import type { Roster } from "./roster.js";
import type { LegEnd, LegFrame, LegView, Welcome } from "../wire/frames.js";
import { newStream, setConnected } from "../wire/stream.js";
import type { Stream } from "../wire/stream.js";

/** How long the device waits for the node's view after it has hung up. */
export const hangUpWaitMs = 1_000;
/** The maximum time for which an ended leg is reported. */
const lingerMs = 300_000;
/** Bounds the streams of a leg in case new devices of the callee keep appearing. */
const maxStreams = 64;

export interface Leg {
  legId: number;
  readonly caller: boolean;
  readonly peer: string;
  readonly callWaiting: boolean;
  /** The id of the invitation; empty until the Send is answered. */
  id: string;
  /** The other side's device. For a caller it is not set until the call is answered. */
  peerDevice: string;
  /** The legs of the other side that views have listed, by device. */
  readonly streams: Map<string, Stream>;
  /** The last view has said that the other side opens no leg. */
  unsupported: boolean;
  busy: boolean;
  answeredAt: number;
  /**
   * An end that arrived while the invitation was still live. It is the app's hang-up, or the end that a view has
   * reported.
   */
  earlyEnd?: LegEnd;
  end?: LegEnd;
  endedAt: number;
  /** After this device hangs up, it waits for the node's view until this time. */
  waitUntil: number;
  /** The node needs no more reports. */
  settled: boolean;
  /** The leg must be sent again, because the node lacks its current state. */
  changed: boolean;
  /** The last Login has the leg, and no Welcome has come since. */
  inLogin?: boolean;
  /** The call grace of the last node to which the leg was sent, or 0 if it was never sent. */
  graceMs: number;
  /** How long that node keeps a call with media. */
  maxAbsenceMs: number;
  /** The time since which the leg cannot be sent, and for how long the device has slept meanwhile. */
  awayAt: number;
  sleptMs: number;
  readonly media: Media;
  /** Undefined until the call is answered. */
  quality?: Quality;
  /** The leg has taken over the call from another one. */
  joined?: boolean;
  /** What the last view has said. */
  ticket?: string;
  maxTalkMs?: number;
  joinable?: boolean;
  peerSeat?: SeatFields;
  canAdd?: boolean;
  room?: CallRoom;
  /** Present in a group call, where it replaces `streams`. */
  roster?: Roster;
}

/** What a leg needs to know about its invitation. */
export interface InvitationFacts {
  readonly id: string;
  /** The callee's device has asked to accept. */
  readonly accepting: boolean;
  /** Undefined until the invitation has ended. */
  readonly accepted: boolean | undefined;
  /** The device that a caller has confirmed. */
  readonly confirmed: string;
}

export const newLeg = (legId: number, caller: boolean, peer: string, callWaiting: boolean, media: Media): Leg => ({
  legId,
  caller,
  peer,
  callWaiting,
  id: "",
  peerDevice: "",
  streams: new Map(),
  unsupported: false,
  busy: false,
  answeredAt: 0,
  endedAt: 0,
  waitUntil: 0,
  settled: false,
  changed: false,
  graceMs: 0,
  awayAt: 0,
  sleptMs: 0,
  maxAbsenceMs: 0,
  media,
});

export const sideOf = (leg: Leg): string => (leg.caller ? "SIDE_CALLER" : "SIDE_CALLEE");

/** The time from the answer until the given time, or until the end. */
export const talkMs = (leg: Leg, now: number): number =>
  leg.end ? leg.end.talkMs || 0 : leg.answeredAt && Math.max(Math.round(now - leg.answeredAt), 0);

/** Whether the leg belongs to a call of two whose invitation has not ended. */
export const isUnanswered = (leg: Leg): boolean => !leg.answeredAt && !leg.end && !leg.roster;

/** The stream of the one device of the other side, once a view has listed that device. */
export const peerStream = (leg: Leg): Stream | undefined => leg.streams.get(leg.peerDevice);

const ownEnd = (leg: Leg, reason: string, until: number, text?: string): LegEnd => ({
  reason: `CALL_END_REASON_${reason}`,
  by: sideOf(leg),
  text: text || undefined,
  talkMs: talkMs(leg, until) || undefined,
});

function setEnd(leg: Leg, end: LegEnd, now: number) {
  leg.end = end;
  leg.endedAt = now;
  leg.changed = true;
  leg.settled = leg.settled || !leg.graceMs; // no node knows the leg
  if (leg.settled) leg.waitUntil = 0;
}

/** Ends the leg, or keeps the end until the invitation has ended. The first end wins. */
function endAfterInvitation(leg: Leg, end: LegEnd, now: number) {
  if (!leg.answeredAt) leg.earlyEnd = leg.earlyEnd || end;
  else if (!leg.end) setEnd(leg, end, now);
}

function setBusy(leg: Leg) {
  if (leg.busy || leg.callWaiting) return;
  leg.busy = leg.changed = true;
}

/** Applies the state of the invitation. */
export function followInvitation(leg: Leg, invitation: InvitationFacts, now: number): void {
  if (leg.answeredAt || leg.end) return;
  if (leg.id !== invitation.id) {
    leg.id = invitation.id;
    leg.changed = true;
  }
  if (invitation.accepting || invitation.accepted) setBusy(leg);
  if (invitation.accepted) {
    leg.answeredAt = now;
    leg.changed = true;
    if (leg.caller) leg.peerDevice = invitation.confirmed;
    leg.streams.forEach((_, device) => device === leg.peerDevice || leg.streams.delete(device));
    if (leg.waitUntil) leg.waitUntil = now + hangUpWaitMs;
    if (leg.earlyEnd) setEnd(leg, leg.earlyEnd, now);
  } else if (invitation.accepted === false) endUnanswered(leg, now);
}

export function endUnanswered(leg: Leg, now: number): void {
  if (leg.end) return;
  leg.waitUntil = 0;
  setEnd(leg, ownEnd(leg, "NOT_ACCEPTED", now), now);
}

/** The app hangs up. If the invitation has not ended, the caller of this function also cancels or refuses it. */
export function hangUp(leg: Leg, text: string, now: number): void {
  if (leg.end || leg.earlyEnd) return;
  leg.waitUntil = now + hangUpWaitMs;
  endAfterInvitation(leg, ownEnd(leg, "HUNG_UP", now, text), now);
}

/** Starts the leg with the view in which the node has given it a call. `applyView` follows. */
export function takeSeat(
  leg: Leg,
  { invitationId = "", legId = 0, joined }: LegView,
  node: Welcome,
  now: number,
): void {
  leg.id = invitationId;
  leg.legId = legId;
  leg.joined = true;
  leg.busy = !leg.callWaiting;
  leg.answeredAt = now - (joined?.talkMs || 0) || -1;
  leg.media.held = !!joined?.hold;
  leg.media.muted = !!joined?.muted;
  leg.media.cameraOff = !!joined?.cameraOff;
  noteNode(leg, node);
}

/** Notes that this node has the leg. */
export function noteNode(leg: Leg, { callGraceMs = 0, maxAbsenceMs = 0 }: Welcome): void {
  leg.graceMs = callGraceMs;
  leg.maxAbsenceMs = maxAbsenceMs;
  leg.awayAt = leg.sleptMs = 0;
}

/** Applies a view from the node. It calls peerJoined if a new leg replaces the other side. */
export function applyView(leg: Leg, view: LegView, now: number, peerJoined: () => void): void {
  if (view.legId !== leg.legId || leg.settled) return;
  leg.unsupported = !!view.unsupported;
  const peers = leg.roster ? [] : (view.peers ?? []);
  for (const stream of leg.streams.values())
    if (!peers.some(({ legId }) => legId === stream.legId)) setConnected(stream, false);
  for (const { legId = 0, device = "", connected = false, joined, ...seat } of peers) {
    if (joined && leg.answeredAt && !leg.end && peerStream(leg)?.legId !== legId) {
      if (leg.streams.size) peerJoined();
      leg.streams.clear();
      leg.peerDevice = device;
    }
    if (!leg.caller || leg.joined) leg.peerDevice = leg.peerDevice || device;
    if (device === leg.peerDevice) leg.peerSeat = seat;
    if (leg.peerDevice && device !== leg.peerDevice) continue;
    // If the other app is restarted while the call rings, it has a new leg, which needs all messages again.
    const known = leg.streams.get(device);
    const stream = known && known.legId === legId ? known : newStream(legId);
    if (known || leg.streams.size < maxStreams) leg.streams.set(device, stream);
    setConnected(stream, connected, view.samePaths);
  }
  if (!view.end) {
    leg.ticket = view.ticket || leg.ticket;
    leg.joinable = view.joinable;
    leg.canAdd = view.canAdd;
    const { url = "", token = "" } = view.room ?? {};
    if (view.room && (url !== leg.room?.url || token !== leg.room.token)) leg.room = { url, token };
    leg.maxTalkMs = view.maxTalkMs;
    return;
  }
  if (leg.end && leg.waitUntil) leg.end = { ...leg.end, talkMs: view.end.talkMs }; // both sides get the same time
  leg.waitUntil = 0;
  leg.settled = !!view.settled;
  endAfterInvitation(leg, view.end, now);
}

/**
 * Records that the leg cannot be sent, because the connection is lost. sleptMs is how long the device has slept,
 * with its clock paused, since this function last ran.
 */
export function markAway(leg: Leg, since: number, sleptMs: number): void {
  if (!leg.graceMs) return;
  leg.awayAt = leg.awayAt || since;
  leg.sleptMs += sleptMs;
}

/** Returns when a leg that cannot be sent ends as lost, and until when it has had a node or media by then. */
export function loss({ awayAt, sleptMs, graceMs, maxAbsenceMs, media }: Leg): { at: number; contact: number } {
  if (!awayAt) return { at: Infinity, contact: Infinity };
  if (!hasConnected(media)) return { at: awayAt + 2 * graceMs - sleptMs, contact: awayAt };
  const latest = awayAt + maxAbsenceMs - sleptMs;
  const contact = Math.max(awayAt, media.state === "connected" ? latest : media.since);
  return { at: Math.min(contact + graceMs, latest), contact };
}

/** Ends an answered leg, because a Logout alone would make its seat wait for a new leg. */
export function logOut(leg: Leg, now: number): void {
  if (leg.answeredAt && !leg.end) setEnd(leg, ownEnd(leg, "LOGGED_OUT", now), now);
}

/**
 * Ends the leg because the session has ended. The invitations have already ended, and the node tells the other side.
 */
export function endSession(leg: Leg, now: number): void {
  leg.settled = true;
  leg.waitUntil = 0;
  if (!leg.end) setEnd(leg, ownEnd(leg, "LOGGED_OUT", Math.min(loss(leg).contact, now)), now);
}

/** Returns the users whose media the app has reported as connected. */
export function heard({ roster, media, peer }: Leg): string[] {
  if (roster) return heardUsers(roster);
  return media.state === "connected" ? [peer] : [];
}

/** Brings the quality of an answered leg up to date. The node learns each change of its reason. */
export function followQuality(leg: Leg, now: number): void {
  if (!leg.answeredAt || leg.end) return;
  const quality = (leg.quality ??= newQuality(now));
  const before = quality.reason;
  updateQuality(quality, heard(leg), leg.media.microphone, silenceOf(leg.media), now);
  if (quality.reason !== before) leg.changed = true;
}

/** Applies the time limits that have passed. Returns the next deadline. */
export function advance(leg: Leg, now: number): number {
  if (!leg.end) {
    if (!leg.answeredAt) return 0;
    const lost = loss(leg);
    const timeIsUpAt = leg.answeredAt + (leg.maxTalkMs || Infinity) + hangUpWaitMs;
    const next = Math.min(lost.at, timeIsUpAt, advanceMedia(leg.media, leg.answeredAt, now));
    if (now < next) return next;
    const timeIsUp = { reason: "CALL_END_REASON_HUNG_UP", talkMs: leg.maxTalkMs, timeLimit: true };
    setEnd(leg, timeIsUpAt <= lost.at ? timeIsUp : ownEnd(leg, "LOST", lost.contact), now);
  }
  // The record of the call needs this end, even after a long outage.
  const forgetAt = leg.endedAt + Math.max(lingerMs, leg.ticket ? leg.maxAbsenceMs : 0);
  if (now >= leg.waitUntil) leg.waitUntil = 0;
  if (now >= forgetAt) leg.settled = true;
  return leg.waitUntil || (leg.settled ? 0 : forgetAt);
}

/** Reports whether the leg must be sent to this node now, and notes that it is. */
export function takeChange(leg: Leg, node: Welcome): boolean {
  if (!leg.changed || !leg.id || leg.settled) return false;
  leg.changed = false;
  noteNode(leg, node);
  return true;
}

/** Returns the leg's frame. `seat` has the fields of a joinable leg. */
export function frameOf(leg: Leg, seat: Partial<LegFrame>, now: number): LegFrame {
  const until = leg.endedAt || now;
  const quality = leg.quality && qualityField(leg.quality, until);
  return {
    invitationId: leg.id,
    legId: leg.legId,
    side: sideOf(leg),
    peer: leg.peer,
    peerDevice: leg.peerDevice || undefined,
    peerSeen: !!peerStream(leg) || undefined,
    answered: !!leg.answeredAt || undefined,
    busy: leg.busy || undefined,
    talkMs: talkMs(leg, now) || undefined,
    end: leg.end,
    takesEarlyOffer: (!leg.caller && isUnanswered(leg)) || undefined,
    group: leg.roster && groupField(leg.roster),
    ...(!!leg.answeredAt && {
      keepsTicket: true,
      ticket: leg.ticket,
      ...mediaFields(leg.media, leg.answeredAt),
      quality,
      ...seat,
    }),
  };
}

/** Returns the end if it may be shown to the app. */
export const finalEnd = (leg: Leg): LegEnd | undefined => (leg.waitUntil ? undefined : leg.end);

/** The state of the other side of an answered leg; undefined while it is not known. */
export function peerStateOf(leg: Leg): PeerState | undefined {
  const { roster } = leg;
  if (roster) return (["connected", "reconnecting"] as const).find((is) => roster.members.some((m) => m.state === is));
  const stream = peerStream(leg);
  if (stream) return stream.connected ? "connected" : "reconnecting";
  return leg.unsupported ? "unsupported" : undefined;
}
