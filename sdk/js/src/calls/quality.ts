/**
 * Judges the statistics that the application reports, and sums them up for the call's record
 * (docs/clients/protocol-calls.md, "Quality"). Nothing here reads a clock.
 *
 * @module
 */

import type { MediaStats, MicrophoneState, QualityReason } from "./call.js";
import type { QualityFrame } from "../wire/frames.js";

const enum Limit {
  LossPercent = 8,
  /** Fewer lost packets in one report prove nothing. */
  LostPackets = 3,
  RoundTripMs = 600,
  /** How many reports in a row change the quality of a connection. */
  ReportsUntilPoor = 2,
  ReportsUntilGood = 3,
}

/** From the best to the worst. */
export const microphoneStates: readonly MicrophoneState[] = ["ok", "waiting", "missing", "blocked"];

/** The troubles of a connection, the worst first, each with the field for its peak. */
const troubles = [
  ["incoming-loss", "peakIncomingLoss"],
  ["outgoing-loss", "peakOutgoingLoss"],
  ["delay", "peakRoundTripMs"],
] as const;

/** The quality of the connection to one user. */
interface Path {
  reason?: QualityReason;
  /** How many reports in a row have contradicted whether it is poor. */
  against: number;
}

export interface Quality {
  reason?: QualityReason;
  readonly summary: QualityFrame;
  readonly paths: Map<string, Path>;
  /** When the leg answered or joined the call. */
  readonly seatedAt: number;
  /** The time up to which `poorMs` is counted. */
  updatedAt: number;
  poorMs: number;
  worstMicrophone: number;
  roundTripSum: number;
  roundTrips: number;
}

export const newQuality = (now: number): Quality => ({
  summary: {},
  paths: new Map(),
  seatedAt: now,
  updatedAt: now,
  poorMs: 0,
  worstMicrophone: 0,
  roundTripSum: 0,
  roundTrips: 0,
});

/** Returns a number that fits into a frame, because a node closes the connection for any other. */
const whole = (value: number | undefined, max = 2 ** 32 - 1) => Math.min(Math.max(Math.round(value ?? 0) || 0, 0), max);

export const microphoneField = (state: MicrophoneState): string | undefined =>
  state === "ok" ? undefined : `MICROPHONE_${state.toUpperCase()}`;

/** Follows a change of the microphone, of a path, or of the users whose media is connected. */
export function updateQuality(quality: Quality, heard: string[], microphone: MicrophoneState, now: number): void {
  const { paths, summary } = quality;
  if (heard.length) summary.connectMs ??= whole(now - quality.seatedAt) || 1;
  if (quality.reason) quality.poorMs += now - quality.updatedAt;
  quality.updatedAt = now;
  quality.worstMicrophone = Math.max(quality.worstMicrophone, microphoneStates.indexOf(microphone));

  paths.forEach((_, user) => heard.includes(user) || paths.delete(user));
  const reasons = Array.from(paths.values(), ({ reason }) => reason);
  quality.reason = microphone === "ok" ? troubles.find(([reason]) => reasons.includes(reason))?.[0] : "microphone";
}

function addUp(quality: Quality, { received, lost, roundTripMs = 0, relayed }: MediaStats) {
  const { summary } = quality;
  summary.packetsReceived = whole(whole(summary.packetsReceived) + whole(received)) || undefined;
  summary.packetsLost = whole(whole(summary.packetsLost) + whole(lost)) || undefined;
  if (relayed) summary.relayed = true;
  if (roundTripMs > 0) {
    quality.roundTripSum += whole(roundTripMs);
    summary.roundTripMs = whole(quality.roundTripSum / ++quality.roundTrips) || 1;
  }
}

/** Returns each value of a report that has reached its limit, and 0 for the other values. */
function excess(stats: MediaStats) {
  const atLeast = (limit: number, value: number) => (value >= limit ? value : 0);
  const lost = atLeast(Limit.LostPackets, whole(stats.lost));
  return {
    peakIncomingLoss: atLeast(Limit.LossPercent, Math.floor((100 * lost) / (lost + whole(stats.received)))),
    peakOutgoingLoss: atLeast(Limit.LossPercent, whole(stats.outgoingLoss, 100)),
    peakRoundTripMs: atLeast(Limit.RoundTripMs, whole(stats.roundTripMs)),
  };
}

/** Applies a report about the connection to a user. `updateQuality` follows. */
export function addStats(quality: Quality, user: string, stats: MediaStats): void {
  const { paths, summary } = quality;
  addUp(quality, stats);
  const peaks = excess(stats);
  const found = troubles.filter(([, field]) => peaks[field]);
  const reason = found[0]?.[0];

  let path = paths.get(user) ?? { against: 0 };
  const needed: number = path.reason ? Limit.ReportsUntilGood : Limit.ReportsUntilPoor;
  const agrees = !path.reason === !reason;
  if (agrees || ++path.against >= needed) path = { reason, against: 0 };
  paths.set(user, path);
  if (path.reason) for (const [, field] of found) summary[field] = Math.max(summary[field] ?? 0, peaks[field]);
}

/** Returns the field `quality` of a Leg, for the call up to a time. */
export function qualityField(quality: Quality, until: number): QualityFrame | undefined {
  const { summary, reason, poorMs, updatedAt, worstMicrophone } = quality;
  if (!summary.connectMs && !worstMicrophone) return undefined;
  return {
    ...summary,
    poorMs: whole(poorMs + (reason ? until - updatedAt : 0)) || undefined,
    microphone: microphoneField(microphoneStates[worstMicrophone]!),
  };
}
