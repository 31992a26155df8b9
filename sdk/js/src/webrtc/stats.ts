/**
 * Turns the statistics of a connection into reports for `call.reportStats`.
 *
 * @module
 */

import type { MediaStats } from "../calls/call.js";

/** The fields of https://www.w3.org/TR/webrtc-stats/ that a report needs. */
interface Entry {
  id: string;
  type: string;
  kind?: string;
  packetsReceived?: number;
  packetsLost?: number;
  packetsSent?: number;
  fractionLost?: number;
  roundTripTime?: number;
  currentRoundTripTime?: number;
  selectedCandidatePairId?: string;
  /** Firefox marks the pair in this way. */
  selected?: boolean;
  localCandidateId?: string;
  remoteCandidateId?: string;
  candidateType?: string;
  relayProtocol?: string;
}

/** While this side sends fewer packets between two reports, the other side's figure for them is old or rough. */
const minSent = 25;

/** An `RTCStatsReport`, or a list of its entries. */
export interface Report {
  forEach(visit: (entry: unknown) => void): void;
}

/** Returns a function that resolves to what has happened on the connection since its last call. */
export function statsReader(connection: { getStats(): Promise<Report> }): () => Promise<MediaStats> {
  let earlier = new Map<string | undefined, Entry>();

  return async () => {
    const byId = new Map<string | undefined, Entry>();
    (await connection.getStats()).forEach((entry) => byId.set((entry as Entry).id, entry as Entry));
    const [entries, before] = [Array.from(byId.values()), earlier];
    earlier = byId;

    // Video repeats its lost packets, which blurs its counters. So it counts only if there is no audio.
    const streams = (type: string) => {
      const all = entries.filter((entry) => entry.type === type);
      const audio = all.filter(({ kind }) => kind === "audio");
      return audio.length ? audio : all;
    };
    const growth = (type: string, counter: "packetsReceived" | "packetsLost" | "packetsSent") =>
      streams(type).reduce((sum, entry) => sum + (entry[counter] ?? 0) - (before.get(entry.id)?.[counter] ?? 0), 0);

    const pairId = entries.find((entry) => entry.selectedCandidatePairId)?.selectedCandidatePairId;
    const pair = byId.get(pairId) ?? entries.find(({ selected }) => selected);
    const ends = [byId.get(pair?.localCandidateId), byId.get(pair?.remoteCandidateId)];
    const [remote] = growth("outbound-rtp", "packetsSent") >= minSent ? streams("remote-inbound-rtp") : [];
    const roundTrip = pair?.currentRoundTripTime ?? remote?.roundTripTime;
    return {
      received: growth("inbound-rtp", "packetsReceived"),
      lost: growth("inbound-rtp", "packetsLost"),
      outgoingLoss: 100 * (remote?.fractionLost ?? 0),
      roundTripMs: roundTrip === undefined ? 0 : Math.max(1000 * roundTrip, 1),
      relayed: ends.some((end) => end?.candidateType === "relay" || end?.relayProtocol),
    };
  };
}
