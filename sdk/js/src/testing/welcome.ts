/**
 * The limits and timers that the script announces. They are the defaults of a node with a store.
 *
 * @module
 */

import type { Welcome } from "../wire/frames.js";

export const timers = {
  noResponseMs: 30_000,
  expireMs: 60_000,
  acceptWindowMs: 15_000,
  graceMs: 30_000,
  lingerMs: 300_000,
};

export const callGraceMs = 60_000;

/** It also announces features that the script does not play, so that their requests arrive and get a clear error. */
export const welcome: Welcome = {
  timers,
  callGraceMs,
  maxAbsenceMs: 1_800_000,
  maxFrameBytes: 131_072,
  maxMessageBytes: 32_768,
  maxMembers: 16,
  maxPresenceUsers: 256,
  maxMissedCalls: 100,
  missedSeen: true,
  deletesCalls: true,
  history: true,
};
