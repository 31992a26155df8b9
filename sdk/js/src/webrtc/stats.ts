/**
 * Turns the statistics of a connection into reports for `call.reportStats`.
 *
 * @module
 */

import type { MediaStats } from "../calls/call.js";

type Counter =
  | "packetsReceived"
  | "packetsLost"
  | "packetsSent"
  | "totalSamplesReceived"
  | "concealedSamples"
  | "jitterBufferDelay"
  | "jitterBufferEmittedCount"
  | "responsesReceived"
  | "roundTripTimeMeasurements";

/** The fields of https://www.w3.org/TR/webrtc-stats/ that a report needs. */
interface Entry extends Partial<Record<Counter, number>> {
  id: string;
  type: string;
  kind?: string;
  /** The outgoing stream that a remote entry is about. */
  localId?: string;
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

/** While a side sends fewer packets between two reports, the figures for them are old or rough. */
const minSent = 25;

/** A shorter wait in the jitter buffer may be left over from one short gap. */
const minLateMs = 1_000;

/** Returns which percentage of the played sound was made up, and how long the sound has waited if that was too long. */
function playout(growth: (counter: Counter) => number) {
  const samples = growth("totalSamplesReceived");
  const packets = growth("packetsReceived") + growth("packetsLost");
  if (samples <= 0) return { concealed: 0, lateMs: 0 };
  const emitted = growth("jitterBufferEmittedCount");
  const waitMs = emitted > 0 && packets >= minSent ? (1000 * growth("jitterBufferDelay")) / emitted : 0;
  return {
    concealed: (100 * growth("concealedSamples")) / samples,
    lateMs: waitMs >= minLateMs ? waitMs : 0,
  };
}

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
    const growth = (list: Entry[], counter: Counter) =>
      list.reduce((sum, entry) => sum + (entry[counter] ?? 0) - (before.get(entry.id)?.[counter] ?? 0), 0);

    // A track that has ended keeps its entries, and the browser conceals all of its sound. A sender with DTX sends a few
    // packets, and conceals nothing.
    const flows = (entry: Entry) => growth([entry], "packetsReceived") + growth([entry], "packetsLost") > 0;
    const inbound = streams("inbound-rtp").filter(flows);
    const isCurrent = ({ localId }: Entry) => {
      const outbound = streams("outbound-rtp").filter(({ id }) => id === (localId ?? id));
      return growth(outbound, "packetsSent") >= minSent;
    };
    const remote = streams("remote-inbound-rtp").find(isCurrent);

    const pairId = entries.find((entry) => entry.selectedCandidatePairId)?.selectedCandidatePairId;
    const pair = byId.get(pairId) ?? entries.find(({ selected }) => selected);
    const ends = [byId.get(pair?.localCandidateId), byId.get(pair?.remoteCandidateId)];

    // The browser shows a measurement until it has the next one, which takes several polls.
    const isRepeated = (entry: Entry | undefined, counter: Counter) =>
      entry?.[counter] !== undefined && entry[counter] === before.get(entry.id)?.[counter];
    const [roundTrip, roundTripRepeated] =
      pair?.currentRoundTripTime === undefined
        ? [remote?.roundTripTime, isRepeated(remote, "roundTripTimeMeasurements")]
        : [pair.currentRoundTripTime, isRepeated(pair, "responsesReceived")];
    const networkMs = roundTrip === undefined ? 0 : Math.max(1000 * roundTrip, 1);
    const { concealed, lateMs } = playout((counter) => growth(inbound, counter));
    const outgoingLoss = 100 * (remote?.fractionLost ?? 0);
    return {
      received: growth(inbound, "packetsReceived"),
      lost: growth(inbound, "packetsLost"),
      concealed,
      outgoingLoss,
      outgoingLossRepeated: outgoingLoss ? isRepeated(remote, "packetsLost") : !remote,
      roundTripMs: roundTripRepeated && !lateMs ? 0 : networkMs + lateMs,
      relayed: ends.some((end) => end?.candidateType === "relay" || end?.relayProtocol),
    };
  };
}
