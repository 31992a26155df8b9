/**
 * What `connect` needs from a call to negotiate before the answer (docs/clients/protocol-calls.md, "Early offers"). It is
 * not part of the API.
 *
 * @module
 */

import { emitter } from "../platform/emitter.js";
import type { Call } from "./call.js";
import { isUnanswered } from "./leg.js";
import type { Leg } from "./leg.js";

export interface EarlyChannel {
  /** For a caller: whether a device rings that could get an early offer. `only` limits that to the devices of one user. */
  rings(only?: string): boolean;
  /** Sends a caller's offer to these devices, and to those that ring later. */
  sendOffer(sdp: string, only?: string): void;
  /** For a callee: the caller's early offer. */
  offer: string | undefined;
  /** For a caller: the leg of the device that it has confirmed; 0 until that is known. */
  confirmedLeg: number;
  /** While a caller's listeners get a message before the answer: the leg that has sent it. Otherwise 0. */
  senderLeg: number;
  /** The listener is called when `rings`, `offer` or `confirmedLeg` may have changed. */
  onChange(listener: () => void): () => void;
}

/** A page may load the client and `connect` as separate scripts, which share only registered symbols. */
export const earlyKey: unique symbol = /* @__PURE__ */ Symbol.for("ringfleet.early");

export const earlyChannel = (call: Call): EarlyChannel | undefined => (call as { [earlyKey]?: EarlyChannel })[earlyKey];

/** Each device that gets the offer may allocate ports on a relay. */
const maxReceivers = 8;

/** `legs` returns the legs that may still send an early offer. `transmit` reports whether it could send the frame. */
export function newEarly(legs: () => Leg[], transmit: (leg: Leg, peerLegId: number, sdp: string) => boolean) {
  const events = emitter<{ change: [] }>();
  const served = new Set<number>();
  let own: { sdp: string; only?: string } | undefined;

  const receivers = (only?: string) =>
    legs()
      .filter((leg) => leg.caller && isUnanswered(leg) && (only ?? leg.peer) === leg.peer)
      .flatMap((leg) => Array.from(leg.streams.values()).flatMap((s) => (s.connected ? { leg, id: s.legId } : [])));

  const update = () => {
    if (own)
      for (const { leg, id } of receivers(own.only))
        if (served.size < maxReceivers && !served.has(id) && transmit(leg, id, own.sdp)) served.add(id);
    events.emit("change");
  };

  const channel: EarlyChannel = {
    rings: (only) => receivers(only).length > 0,
    sendOffer(sdp, only) {
      own = { sdp, only };
      update();
    },
    offer: undefined,
    confirmedLeg: 0,
    senderLeg: 0,
    onChange: (listener) => events.on("change", listener),
  };
  return { channel, update };
}
