/**
 * The wait between two attempts to connect (docs/clients/protocol.md, "Reconnecting").
 *
 * @module
 */

/** Times in milliseconds. */
const enum Time {
  FirstBackoff = 250,
  MaxBackoff = 10_000,
  /** A deadline does not lower the limit below this time. */
  MinUrgent = 500,
}

/**
 * Returns the limit of the random wait. `left` has the times until the node gives up the calls of this device. The
 * attempts become more frequent towards the nearest of these deadlines, so that a short outage ends no call.
 */
export const backoffLimit = (failures: number, left: readonly number[]): number =>
  left.reduce(
    (limit, ms) => Math.min(limit, Math.max(ms / 4, Time.MinUrgent)),
    Math.min(Time.FirstBackoff * 2 ** failures, Time.MaxBackoff),
  );
