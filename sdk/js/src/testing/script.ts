/**
 * Passes each frame of a client to the scripted call that it concerns.
 *
 * @module
 */

import { checkId } from "../wire/check.js";
import { End } from "../wire/endings.js";
import type { ClientFrame, LegFrame, Login, Report, Request } from "../wire/frames.js";
import { isActive, ScriptedPeer, sideOf } from "./peer.js";
import type { Peer, PeerProfile, ScriptedCall, Stage } from "./peer.js";
import type { Ring } from "./ring.js";
import { reject } from "./uncovered.js";
import { welcome } from "./welcome.js";
import { newWire } from "./wire.js";
import type { Wire } from "./wire.js";

export interface Script {
  readonly wire: Wire;
  readonly peer: (user: string, profile?: PeerProfile) => Peer;
  /** Takes the client's network away, or brings it back. */
  readonly setDown: (down: boolean) => void;
}

/** `tokenUser` is the user of a login that names none, because the script reads no token. */
export function newScript(tokenUser: string): Script {
  const wire = newWire(receive);
  const peers = new Map<string, ScriptedPeer>();
  const calls = new Map<string, ScriptedCall>();
  /** The invitation of each key, because a client repeats a Send until it is answered. */
  const sends = new Map<string | undefined, Ring>();
  let callCount = 0;
  let loggedIn = false;
  let isAway = false;

  const stage: Stage = {
    send: wire.send,
    idle: wire.idle,
    // An id has 26 digits in base 32, and its last two bits are 0.
    newId: () => `${(++callCount).toString(32).padStart(25, "0")}0`,
    add: (id, call) => calls.set(id, call),
    isLoggedIn: () => loggedIn,
    isAway: () => isAway,
    isBusy: () => Array.from(calls.values()).some((call) => isActive(call) && call.talk.leg?.busy),
  };

  function peerOf(user: string): ScriptedPeer {
    const peer = peers.get(user) ?? new ScriptedPeer(user, stage);
    peers.set(user, peer);
    return peer;
  }

  const callOf = ({ invitationId = "" }: { invitationId?: string }) => calls.get(invitationId);

  const report = (word: Report) => callOf(word)?.ring.report(word);

  const receiveLeg = (leg: LegFrame) => callOf(leg)?.talk.receiveLeg(leg);

  function setAway(away: boolean) {
    isAway = away;
    for (const call of calls.values()) {
      call.ring.setAway(away);
      if (isActive(call)) call.talk.setAway(sideOf(call, "client"), away);
    }
  }

  function endSession() {
    for (const { ring, talk } of calls.values()) {
      ring.stop();
      talk.stop();
    }
    calls.clear();
    peers.forEach((peer) => peer.forget());
    loggedIn = false;
  }

  function login({ user, resume, words = [], legs = [] }: Login) {
    const tookLegs = resume && loggedIn && legs.length > 0;
    if (!resume) endSession();
    loggedIn = true;
    setAway(false);
    wire.send({ welcome: { ...welcome, user: user || tokenUser, stamp: "1", ...(tookLegs && { tookLegs }) } });
    words.forEach(report);
    for (const { ring } of calls.values()) if (!ring.settled) ring.show();
    if (tookLegs) legs.forEach(receiveLeg);
  }

  function logout() {
    endSession();
    wire.send({ ending: { code: End.LoggedOut } });
    wire.close(End.LoggedOut);
  }

  function send(request: Request) {
    const known = sends.get(request.key);
    const peer = peerOf(request.callee ?? "");
    if (!known && peer.hasCall) {
      wire.send(reject({ send: request }, `a second call with ${request.callee ?? ""}`)!);
      return;
    }
    const ring = known ?? peer.invite(request);
    sends.set(request.key, ring);
    ring.answer(request);
  }

  function receive(frame: ClientFrame) {
    const { accept, refuse, cancel, query, leg, callMessage } = frame;
    if (frame.ping) wire.send({ pong: { number: `${frame.ping.number}` } });
    else if (frame.login) login(frame.login);
    else if (frame.logout) logout();
    else if (frame.send && !frame.send.group) send(frame.send);
    else if (frame.queryCalls) wire.send({ ongoingCalls: { requestId: frame.queryCalls.requestId } });
    else if (frame.word) report(frame.word);
    else if (accept) callOf(accept)?.ring.request("accept", accept);
    else if (refuse) callOf(refuse)?.ring.request("refuse", refuse);
    else if (cancel) callOf(cancel)?.ring.request("cancel", cancel);
    else if (query) callOf(query)?.ring.answer(query);
    else if (leg) receiveLeg(leg);
    else if (callMessage) callOf(callMessage)?.talk.receiveMessage(callMessage);
    else {
      const answer = reject(frame);
      if (answer) wire.send(answer);
    }
  }

  return {
    wire,
    peer(user, profile) {
      checkId("user", user);
      const peer = peerOf(user);
      peer.profile = profile ?? peer.profile;
      return peer;
    },
    setDown(down) {
      wire.setDown(down);
      if (down) setAway(true);
    },
  };
}
