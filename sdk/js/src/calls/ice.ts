/**
 * The STUN and TURN servers of a call, which come with its ring or answer a query.
 *
 * @module
 */

import type { DatedIce, Session } from "../session/session.js";
import type { IceAnswer } from "../wire/frames.js";
import type { Call, IceConfiguration } from "./call.js";

const timeoutMs = 10_000;

export const relayKey: unique symbol = /* @__PURE__ */ Symbol.for("ringfleet.relay");

/** Resolves to whether the back end has demanded the relay for a call, as soon as the node has said so. */
export const mustUseRelay = (call: Call): Promise<boolean> | undefined =>
  (call as { [relayKey]?: () => Promise<boolean> })[relayKey]?.();

function isFresh({ answer, at }: DatedIce): boolean {
  const age = Date.now() - at;
  return age >= 0 && age < (answer.ttlMs ?? 0) / 2;
}

async function ask(session: Session): Promise<DatedIce> {
  const at = Date.now();
  try {
    const answer = await session.queries.ask<IceAnswer>({
      frame: (requestId) => ({ queryIce: { requestId } }),
      unsupported: ({ ice }) => !ice && "this node has no ICE servers",
      timeoutMs,
      patient: true,
    });
    return { answer, at };
  } catch (error) {
    const node = session.welcome();
    if (node && !node.ice) return { answer: {}, at };
    throw error;
  }
}

/** Returns the function `iceConfiguration` for one call. */
export function iceRequests(session: Session, relayOnly: () => Promise<boolean>): () => Promise<IceConfiguration> {
  let kept: DatedIce | undefined;
  let pending: Promise<DatedIce> | undefined;

  const request = async (): Promise<DatedIce> => {
    if (kept && isFresh(kept)) return kept;
    if (session.welcome()?.iceWithRings) await relayOnly(); // the servers come before the view that it waits for
    const ofRing = session.iceOfRing();
    kept = ofRing && isFresh(ofRing) ? ofRing : await ask(session);
    return kept;
  };

  return async () => {
    const { answer } = await (pending ??= request().finally(() => (pending = undefined)));
    const usesRelay = (await relayOnly()) || answer.relayOnly;
    return { iceServers: answer.servers ?? [], ...(usesRelay && { iceTransportPolicy: "relay" }) };
  };
}
