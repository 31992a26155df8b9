/**
 * Negotiates one RTCPeerConnection over a call.
 *
 * The two sides take turns: only the side that has the turn makes an offer, and the other side asks for the turn first.
 * Offers therefore never collide. This is safe because a call delivers its messages in order and exactly once.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import { earlyChannel } from "../calls/early.js";
import { isGroup } from "../calls/members.js";
import type { After } from "../platform/clock.js";
import { hasRoom, measure } from "../wire/message-limits.js";
import type { Message } from "../wire/stream.js";
import { headStart } from "./head-start.js";
import type { Steps } from "./head-start.js";
import { serverUpdates } from "./servers.js";
import { parse } from "./signals.js";
import type { Signal } from "./signals.js";

/** Times in milliseconds. */
const enum Time {
  /** A path that is only "disconnected" often recovers by itself within this time. */
  FirstRestart = 3_000,
  /** The network may have changed since a side has gathered its candidates during the ring. */
  FirstPath = 5_000,
  NextRestart = 10_000,
  /** The first and the longest pause after which a side without a path looks for a relay that has arrived late. */
  FirstRelayCheck = 500,
  MaxRelayCheck = 5_000,
  SendAgain = 250,
  AskAgain = 1_000,
}

/** Whether the call has rejected a message only temporarily. */
const isTemporary = (error: unknown) => {
  const { cause } = Object(error) as { cause?: unknown };
  return cause === "MESSAGE_RATE" || cause === "MESSAGE_BACKLOG";
};

export interface Settings {
  /** Returns the user at the other end. In a call to a team that can change until the answer. */
  readonly user: () => string;
  /** Resolves when the negotiation may begin, to whether that user has the caller's part. */
  readonly started: Promise<boolean>;
  readonly onError: (error: unknown) => void;
  readonly after: After;
  readonly nodeServers: boolean | undefined;
  /** Present for a call's first connection, which may begin before the answer. */
  readonly early?: Pick<Steps, "only" | "answerWithAccept">;
}

/** Negotiates with one leg of the other side, and restarts ICE. Returns the function that closes the connection. */
export function negotiate(
  call: Call,
  connection: RTCPeerConnection,
  settings: Settings & { readonly pause: () => Promise<boolean> },
): () => void {
  const { onError, after, user } = settings;
  const servers = serverUpdates(call, connection, settings.nodeServers);
  let hasTurn = false;
  /** Whether this side has asked for the turn and waits for it. */
  let asked = false;
  /** Whether this side has something to offer. */
  let needsOffer = false;
  /** Whether the other side waits for the turn. */
  let owesTurn = false;
  /** Whether the local description is an early offer, for which either an answer or the turn will come. */
  let offeredEarly = false;
  /** Whether the next answer in the queue has already been applied. */
  let appliedEarly = false;
  /** Whether the other side has the turn because of this side's early answer. Its `ask` has then crossed that answer. */
  let answeredEarly = false;
  /** Whether the candidates are from the ring, and no timer watches them yet. */
  let gatheredEarly = false;
  /** The signals in the queue, by their senders. The queue does not advance while the call rings. */
  const waiting = new Map<string, Message[]>();
  let stopped = false;
  let cancelRestart: (() => void) | undefined;
  let cancelRelayCheck: (() => void) | undefined;

  const hasPath = () => ["connected", "completed"].includes(connection.iceConnectionState);

  const active = () => !stopped && connection.signalingState !== "closed";

  // The callee begins by giving the turn away, and the caller by asking for it. If the receiving side has not called
  // connect yet, its app's own listener may consume one of these two messages. In that case the other message starts
  // the negotiation.
  let queue = settings.started.then(async (otherLeads) => {
    const { stage, hasAnswer = false, gathered = false } = (await early?.finish()) ?? {};
    offeredEarly = stage === "offered";
    appliedEarly = stage === "applied";
    answeredEarly = stage === "answered";
    gatheredEarly = gathered;
    if (appliedEarly || answeredEarly) {
      hasTurn = appliedEarly;
      expectPath();
      return;
    }
    asked = offeredEarly && hasAnswer;
    needsOffer ||= !otherLeads;
    owesTurn = otherLeads;
  });

  /** Runs a task after all earlier tasks, and then whatever has become possible. */
  const enqueue = (task?: () => unknown) => {
    queue = queue.then(async () => {
      try {
        if (active()) await task?.();
        if (active()) await proceed();
      } catch (error) {
        if (!active()) return;
        stopped = true;
        onError(error);
      }
    });
  };

  const sleep = (ms: number) => new Promise<void>((resolve) => after(ms, resolve));

  /** Any offer may restart ICE, which needs a valid credential on both sides. Resolves to false after the end. */
  const prepare = async () => {
    while (active() && !(await servers.update())) await sleep(Time.AskAgain);
    return active();
  };

  const send = async (signal: Signal) => {
    while (active()) {
      try {
        void call.send(JSON.stringify(signal), { to: call.outcome && user() });
        return;
      } catch (error) {
        if (!isTemporary(error)) throw error;
        await sleep(Time.SendAgain);
      }
    }
  };

  const channel = earlyChannel(call);
  const early =
    channel &&
    settings.early &&
    headStart(call, connection, channel, { ...settings.early, active, prepare, send, pause: settings.pause });

  const describe = async (webrtc: "offer" | "answer") => {
    await connection.setLocalDescription();
    offeredEarly = appliedEarly = false;
    early?.dropKept();
    await send({ webrtc, sdp: connection.localDescription!.sdp });
  };

  const offer = async () => {
    if (!(await prepare())) return;
    needsOffer = false;
    await describe("offer");
  };

  const proceed = async () => {
    if (connection.signalingState !== "stable" && !offeredEarly) return;
    if (owesTurn && !offeredEarly) {
      owesTurn = hasTurn = false;
      await send({ webrtc: "turn" });
    }
    if (!needsOffer || asked) return;
    if (hasTurn) return offer();
    asked = true;
    return send({ webrtc: "ask" });
  };

  const receive = async (signal: Signal) => {
    switch (signal.webrtc) {
      case "ask":
        owesTurn ||= !answeredEarly;
        break;
      case "turn":
        hasTurn = true;
        asked = answeredEarly = false;
        if (appliedEarly) {
          // The callee's app has restarted since its early answer, and its new leg needs an offer.
          connection.restartIce();
          needsOffer = true;
        }
        break;
      case "offer":
        if (!(await prepare())) return;
        needsOffer = false; // the browser fires negotiationneeded again if the answer does not cover everything
        await connection.setRemoteDescription({ type: "offer", sdp: signal.sdp });
        await describe("answer");
        awaitRelay();
        break;
      case "answer":
        if (appliedEarly) {
          appliedEarly = false;
          break;
        }
        if (offeredEarly) {
          hasTurn = true;
          offeredEarly = asked = needsOffer = false;
          await early?.sendKept();
        }
        await connection.setRemoteDescription({ type: "answer", sdp: signal.sdp });
        expectPath();
        break;
      case "candidate":
        // A candidate may be out of date after an ICE restart, and the other candidates may still work.
        await connection.addIceCandidate(signal.candidate).catch(() => undefined);
    }
  };

  const restartAfter = (ms: number) => {
    cancelRestart = after(ms, () => {
      if (!active()) return;
      connection.restartIce();
      restartAfter(Time.NextRestart);
    });
  };

  /**
   * Restarts continue until there is a path again, because a restart that finds no network causes no further state
   * change that could trigger the next one.
   */
  const watchPath = () => {
    const state = connection.iceConnectionState;
    if (hasPath()) {
      cancelRestart?.();
      cancelRestart = undefined;
    } else if (!cancelRestart && (state === "disconnected" || state === "failed"))
      restartAfter(state === "failed" ? 0 : Time.FirstRestart);
  };

  /**
   * A node whose TURN hook is slow first answers without that relay. Such an answer expires at once. The call caches a
   * complete answer, so these checks usually send nothing. They run outside of the queue, so no candidate waits for them.
   */
  const awaitRelay = (ms: number = Time.FirstRelayCheck) => {
    const needsPath = () => active() && !hasPath();
    const check = async () => {
      if (needsPath()) await servers.update();
      if (!needsPath()) return;
      if (servers.hasUnusedRelay()) {
        cancelRestart?.();
        restartAfter(0);
      } else awaitRelay(Math.min(ms * 1.5, Time.MaxRelayCheck));
    };
    cancelRelayCheck?.();
    // If the connection rejects the servers, the next ICE restart reports that error.
    cancelRelayCheck = after(ms, () => void check().catch(() => undefined));
  };

  /** Call it when both descriptions are set. */
  const expectPath = () => {
    awaitRelay();
    if (!gatheredEarly || cancelRestart || !active()) return;
    gatheredEarly = false;
    restartAfter(Time.FirstPath);
    watchPath();
  };

  connection.addEventListener("iceconnectionstatechange", watchPath);
  connection.addEventListener("negotiationneeded", () => {
    // The first offer and its answer have everything that was added before them.
    if (!connection.localDescription) return;
    needsOffer = true;
    enqueue();
  });
  connection.addEventListener("icecandidate", ({ candidate }) => {
    if (!candidate || early?.takes(candidate.toJSON())) return;
    enqueue(() => send({ webrtc: "candidate", candidate: candidate.toJSON() }));
  });
  const unlisten = call.on("message", (text, from) => {
    const signal = (from === user() || !isGroup(call)) && parse(text);
    if (!signal) return;
    const message = measure(text);
    const backlog = waiting.get(from) ?? [];
    if (!hasRoom(backlog, message)) return; // no negotiation needs that many
    backlog.push(message);
    waiting.set(from, backlog);
    // Any device that rings can send messages, but only the device that has accepted gets media.
    const ringingLeg = channel?.senderLeg;
    const isFromPeer = () => from === user() && (!ringingLeg || ringingLeg === channel.confirmedLeg);
    if (ringingLeg && signal.webrtc === "answer") early?.noteAnswer(ringingLeg, signal.sdp);
    enqueue(() => {
      backlog.shift();
      return isFromPeer() && receive(signal);
    });
  });

  enqueue();
  return () => {
    stopped = true;
    unlisten();
    early?.stop();
    cancelRestart?.();
    cancelRelayCheck?.();
    connection.close();
  };
}
