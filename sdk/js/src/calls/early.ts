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

/**
 * Stands for one leg of one device of one user. Compare the objects and not their ids, because each device chooses its
 * id, and may choose the id of another device.
 */
export interface PeerLeg {
  readonly legId: number;
}

export interface EarlyChannel {
  /** For a caller: whether a device rings that could get an early offer. `only` limits that to the devices of one user. */
  rings(only?: string): boolean;
  /** Sends a caller's offer to these devices, and to those that ring later. */
  sendOffer(sdp: string, only?: string): void;
  /** For a callee: the caller's early offer. */
  offer: string | undefined;
  /** For a caller: the leg of the device that it has confirmed, once that is known. */
  confirmedLeg?: PeerLeg;
  /** While a caller's listeners get a message before the answer: the leg that has sent it. */
  senderLeg?: PeerLeg;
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
  const served = new Set<PeerLeg>();
  let own: { sdp: string; only?: string } | undefined;

  const receivers = (only?: string) =>
    legs()
      .filter((leg) => leg.caller && isUnanswered(leg) && (only ?? leg.peer) === leg.peer)
      .flatMap((leg) => Array.from(leg.streams.values()).flatMap((peer) => (peer.connected ? { leg, peer } : [])));

  const update = () => {
    if (own)
      for (const { leg, peer } of receivers(own.only))
        if (served.size < maxReceivers && !served.has(peer) && transmit(leg, peer.legId, own.sdp)) served.add(peer);
    events.emit("change");
  };

  const channel: EarlyChannel = {
    rings: (only) => receivers(only).length > 0,
    sendOffer(sdp, only) {
      own = { sdp, only };
      update();
    },
    offer: undefined,
    onChange: (listener) => events.on("change", listener),
  };
  return { channel, update };
}
