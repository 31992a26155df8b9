/**
 * The part of the first negotiation that takes place before the call is answered (docs/clients/protocol-media.md).
 *
 * Both sides set their descriptions and gather while the call rings, but keep their addresses to themselves. The callee
 * gives its addresses with its accept, and the caller with its confirm. Neither side lets the other connect before the
 * call is active, unless its senders are paused. If a step fails, the call negotiates after the answer.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import type { EarlyChannel, PeerLeg } from "../calls/early.js";
import { watchAdditions } from "./senders.js";
import type { Signal } from "./signals.js";
import { inFirefox } from "./silence.js";

type Stage =
  | "idle"
  /** The caller has set its offer. */
  | "offered"
  /** The caller has applied the answer of the device that it has confirmed. */
  | "applied"
  /** The callee has set its answer, and has not sent it. */
  | "prepared"
  | "answered"
  | "failed";

export interface Steps {
  /** The only user whom the connection can serve; undefined if it serves any member of a team. */
  readonly only: string | undefined;
  /** Whether the app allows `pause`. Otherwise the answer is neither sent nor applied before the call is active. */
  readonly answerWithAccept: boolean;
  readonly active: () => boolean;
  /** Applies the node's servers. Resolves to false after the end. */
  readonly prepare: () => Promise<boolean>;
  readonly send: (signal: Signal) => Promise<void>;
  /** Pauses the senders until the call is active, and resolves to whether all of them are paused. */
  readonly pause: () => Promise<boolean>;
}

/**
 * Outside of a browser, an answer starts the audio device, which on iOS opens the microphone. In Firefox, ICE fails if no
 * candidate arrives within 5 s after the answer.
 */
const mayAnswerWhileRinging = () => typeof document === "object" && !inFirefox();

export type HeadStart = ReturnType<typeof headStart>;

export function headStart(call: Call, connection: RTCPeerConnection, channel: EarlyChannel, steps: Steps) {
  let stage: Stage = "idle";
  /** The candidates that nobody may get yet. Undefined while candidates are sent as usual. */
  let kept: RTCIceCandidateInit[] | undefined;
  /** The first answer that each leg has sent to this caller. */
  const answers = new Map<PeerLeg | undefined, string>();
  /** Whether the connection may have something to offer. The app may add its tracks later. */
  let mayOffer = true;
  let gathered = false;
  let finished = false;
  let work = Promise.resolve();

  const hasAnswer = () => answers.has(channel.confirmedLeg);

  const pause = async () => steps.answerWithAccept && (await steps.pause());

  const sendKept = async () => {
    const candidates = kept ?? [];
    kept = undefined;
    for (const candidate of candidates) await steps.send({ webrtc: "candidate", candidate });
  };

  const setLocal = async (description?: RTCSessionDescriptionInit) => {
    kept = [];
    gathered = call.state === "ringing";
    await connection.setLocalDescription(description);
  };

  const offer = async () => {
    const wanted = () => !finished && channel.rings(steps.only) && !connection.localDescription;
    if (!mayOffer || !wanted() || !(await steps.prepare())) return;
    mayOffer = false;
    const description = await connection.createOffer();
    if (!wanted() || !description.sdp?.includes("\nm=")) return;
    await setLocal(description);
    stage = "offered";
    channel.sendOffer(description.sdp, steps.only);
  };

  const applyAnswer = async () => {
    await sendKept();
    if (call.state !== "accepting" || !(await pause())) return;
    await connection.setRemoteDescription({ type: "answer", sdp: answers.get(channel.confirmedLeg) });
    stage = "applied";
  };

  const prepareAnswer = async (sdp: string) => {
    if (call.state === "ringing" && !mayAnswerWhileRinging()) return;
    if (!(await steps.prepare())) return;
    await connection.setRemoteDescription({ type: "offer", sdp });
    await setLocal();
    stage = "prepared";
    if (call.state === "ringing") await pause(); // it then takes no time at the accept
  };

  /** With the answer the caller can connect, and a modified caller may do that without ever confirming the accept. */
  const sendAnswer = async () => {
    const mayConnect = call.state === "active" || (call.state === "accepting" && (await pause()));
    if (!mayConnect || !steps.active()) return;
    stage = "answered";
    kept = undefined; // the description has them
    await steps.send({ webrtc: "answer", sdp: connection.localDescription!.sdp });
  };

  const giveUp = async () => {
    stage = "failed";
    gathered = false;
    if (connection.signalingState !== "stable") await connection.setLocalDescription({ type: "rollback" });
    kept = undefined;
  };

  const advance = async () => {
    if (!steps.active()) return;
    if (call.direction === "outgoing") {
      if (stage === "idle") await offer();
      if (stage === "offered" && hasAnswer()) await applyAnswer();
      return;
    }
    if (stage === "offered") await giveUp(); // a crossing call has made this side the callee
    if (stage === "idle" && channel.offer) await prepareAnswer(channel.offer);
    if (stage === "prepared") await sendAnswer();
  };

  const enqueue = () => {
    // If the rollback fails as well, so does the negotiation after the answer, which reports the error.
    if (!finished) work = work.then(advance).catch(() => giveUp().catch(() => undefined));
  };

  const listeners = [channel.onChange(enqueue), call.on("change", enqueue)];
  watchAdditions(connection, () => {
    mayOffer = true;
    enqueue();
  });
  const stop = () => {
    finished = true;
    listeners.forEach((unlisten) => unlisten());
  };
  enqueue();

  return {
    stop,
    sendKept,

    /** Call it when the call is active. It resolves to what the negotiation continues from. */
    async finish() {
      enqueue();
      stop();
      await work;
      return { stage, hasAnswer: hasAnswer(), gathered };
    },

    /** Keeps a candidate, or sends it before the answer. Returns false if it is left to the negotiation. */
    takes(candidate: RTCIceCandidateInit): boolean {
      if (kept) kept.push(candidate);
      else if (!finished && ["offered", "applied", "answered"].includes(stage))
        steps.send({ webrtc: "candidate", candidate }).catch(() => undefined); // other candidates may work
      else return false;
      return true;
    },

    /** Call it when a description with the kept candidates is sent. */
    dropKept() {
      kept = undefined;
    },

    /** Notes that a leg has sent an answer before the call was answered. */
    noteAnswer(leg: PeerLeg, sdp: string) {
      if (!answers.has(leg)) answers.set(leg, sdp);
      enqueue();
    },
  };
}
