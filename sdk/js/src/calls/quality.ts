/**
 * Judges the statistics that the application reports, and sums them up for the call's record
 * (docs/clients/protocol-calls.md, "Quality"). Nothing here reads a clock.
 *
 * @module
 */

import type { MediaStats, MicrophoneSilence, MicrophoneState, QualityReason } from "./call.js";
import type { QualityFrame } from "../wire/frames.js";

const enum Limit {
  LossPercent = 8,
  /** Fewer lost packets in one report prove nothing. */
  LostPackets = 3,
  RoundTripMs = 600,
  /** One short gap can spoil two reports, so it takes three. */
  ReportsUntilPoor = 3,
  ReportsUntilGood = 3,
  /** A bad value expires if nothing is measured for this many reports. RTCP reports are up to 7.5 s apart. */
  ReportsUntilExpired = 5,
}

/** From the best to the worst. */
export const microphoneStates: readonly MicrophoneState[] = ["ok", "waiting", "missing", "blocked"];
export const silences = [undefined, "no-signal", "system-muted"] as const;

/** The troubles of a connection, the worst first, each with the field for its peak. */
const troubles = [
  ["incoming-loss", "peakIncomingLoss"],
  ["outgoing-loss", "peakOutgoingLoss"],
  ["delay", "peakRoundTripMs"],
] as const;

/** A run of bad values of one trouble on one connection. */
interface Streak {
  bad: number;
  reportsSinceBad: number;
  /** Whether a good value has followed the last bad value. */
  improved?: boolean;
}

/** The quality of the connection to one user. */
type Path = Partial<Record<QualityReason, Streak>>;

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
  worstSilence: number;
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
  worstSilence: 0,
  roundTripSum: 0,
  roundTrips: 0,
});

/** Returns a number that fits into a frame, because a node closes the connection for any other. */
const whole = (value: number | undefined, max = 2 ** 32 - 1) => Math.min(Math.max(Math.round(value ?? 0) || 0, 0), max);

export const microphoneField = (state: MicrophoneState): string | undefined =>
  state === "ok" ? undefined : `MICROPHONE_${state.toUpperCase()}`;

export const silenceField = (silence: MicrophoneSilence | undefined): string | undefined =>
  silence && `MICROPHONE_SILENCE_${silence.replace("-", "_").toUpperCase()}`;

export const readSilence = (field: string): MicrophoneSilence =>
  silences.find((silence) => silenceField(silence) === field) ?? "no-signal";

/** Follows a change of the microphone, of a path, or of the users whose media is connected. */
export function updateQuality(
  quality: Quality,
  heard: string[],
  microphone: MicrophoneState,
  silence: MicrophoneSilence | undefined,
  now: number,
): void {
  const { paths, summary } = quality;
  if (heard.length) summary.connectMs ??= whole(now - quality.seatedAt) || 1;
  if (quality.reason) quality.poorMs += now - quality.updatedAt;
  quality.updatedAt = now;
  quality.worstMicrophone = Math.max(quality.worstMicrophone, microphoneStates.indexOf(microphone));
  quality.worstSilence = Math.max(quality.worstSilence, silences.indexOf(silence));

  paths.forEach((_, user) => heard.includes(user) || paths.delete(user));
  const worst = troubles.find(([reason]) => Array.from(paths.values()).some((path) => isPoor(path[reason])));
  quality.reason = microphone !== "ok" || silence ? "microphone" : worst?.[0];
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

/** Returns each value of a report that has reached its limit, 0 for a good value, and undefined for no new value. */
function excess(stats: MediaStats) {
  const atLeast = (limit: number, value: number) => (value >= limit ? value : 0);
  const lost = atLeast(Limit.LostPackets, whole(stats.lost));
  const lostPercent = lost && Math.floor((100 * lost) / (lost + whole(stats.received)));
  const outgoing = atLeast(Limit.LossPercent, whole(stats.outgoingLoss, 100));
  return {
    // A lost packet is concealed too, so a sum would count it twice.
    peakIncomingLoss: atLeast(Limit.LossPercent, Math.max(lostPercent, whole(stats.concealed, 100))),
    peakOutgoingLoss: stats.outgoingLossRepeated ? undefined : outgoing,
    peakRoundTripMs: stats.roundTripMs ? atLeast(Limit.RoundTripMs, whole(stats.roundTripMs)) : undefined,
  };
}

/** Applies a result of `excess` to a streak. Returns undefined once the streak is over. */
function extend(streak: Streak | undefined, value: number | undefined): Streak | undefined {
  if (value) return { bad: (streak?.bad ?? 0) + 1, reportsSinceBad: 0 };
  if (!streak) return undefined;
  streak.improved ||= value === 0;
  const needed: number = streak.improved ? Limit.ReportsUntilGood : Limit.ReportsUntilExpired;
  return ++streak.reportsSinceBad < needed ? streak : undefined;
}

function isPoor(streak: Streak | undefined) {
  const needed: number = Limit.ReportsUntilPoor;
  return !!streak && streak.bad >= needed;
}

/** Applies a report about the connection to a user. `updateQuality` follows. */
export function addStats(quality: Quality, user: string, stats: MediaStats): void {
  const { paths, summary } = quality;
  addUp(quality, stats);
  const peaks = excess(stats);
  const path = paths.get(user) ?? {};
  paths.set(user, path);
  for (const [reason, field] of troubles) {
    path[reason] = extend(path[reason], peaks[field]);
    if (isPoor(path[reason])) summary[field] = Math.max(summary[field] ?? 0, peaks[field] ?? 0);
  }
}

/** Returns the field `quality` of a Leg, for the call up to a time. */
export function qualityField(quality: Quality, until: number): QualityFrame | undefined {
  const { summary, reason, poorMs, updatedAt, worstMicrophone, worstSilence } = quality;
  if (!summary.connectMs && !worstMicrophone && !worstSilence) return undefined;
  return {
    ...summary,
    poorMs: whole(poorMs + (reason ? until - updatedAt : 0)) || undefined,
    microphone: microphoneField(microphoneStates[worstMicrophone]!),
    microphoneSilence: silenceField(silences[worstSilence]),
  };
}
