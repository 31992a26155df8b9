/**
 * The query for the STUN and TURN servers of a call.
 *
 * @module
 */

import type { Session } from "../session/session.js";
import type { IceAnswer } from "../wire/frames.js";
import type { Call, IceConfiguration } from "./call.js";

const timeoutMs = 10_000;

export const relayKey: unique symbol = /* @__PURE__ */ Symbol.for("ringfleet.relay");

/** Resolves to whether the back end has demanded the relay for a call, as soon as the node has said so. */
export const mustUseRelay = (call: Call): Promise<boolean> | undefined =>
  (call as { [relayKey]?: () => Promise<boolean> })[relayKey]?.();

/** Returns the function `iceConfiguration` for one call. */
export function iceRequests(session: Session, relayOnly: () => Promise<boolean>): () => Promise<IceConfiguration> {
  /** The time is from the wall clock, because credentials also expire while the device sleeps. */
  let kept: { configuration: IceConfiguration; askedAt: number; ttlMs: number } | undefined;
  let pending: Promise<IceConfiguration> | undefined;

  const request = async (): Promise<IceConfiguration> => {
    const askedAt = Date.now();
    if (kept && askedAt >= kept.askedAt && askedAt < kept.askedAt + kept.ttlMs / 2) return kept.configuration;
    try {
      const answer = await session.queries.ask<IceAnswer>({
        frame: (requestId) => ({ queryIce: { requestId } }),
        unsupported: ({ ice }) => !ice && "this node has no ICE servers",
        timeoutMs,
        patient: true,
      });
      const configuration: IceConfiguration = {
        iceServers: answer.servers ?? [],
        ...(answer.relayOnly && { iceTransportPolicy: "relay" }),
      };
      kept = { configuration, askedAt, ttlMs: answer.ttlMs ?? 0 };
      return configuration;
    } catch (error) {
      const node = session.welcome();
      if (node && !node.ice) return { iceServers: [] };
      throw error;
    }
  };

  return async () => {
    const configuration = await (pending ??= request().finally(() => (pending = undefined)));
    return (await relayOnly()) ? { ...configuration, iceTransportPolicy: "relay" } : configuration;
  };
}
