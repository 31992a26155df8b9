/**
 * Reports the quality of a room's sound to its call.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import type { Sounds } from "../webrtc/microphone.js";
import { statsReader } from "../webrtc/stats.js";
import type { LiveKitRoom, Publication } from "./room.js";

/** Returns the statistics of the microphone among some tracks. */
async function microphoneStats(publications: ReadonlyMap<string, Publication>) {
  const microphone = Array.from(publications.values()).find(({ source }) => source === "microphone");
  const entries: unknown[] = [];
  (await microphone?.track?.getRTCStatsReport?.())?.forEach((entry) => entries.push(entry));
  return entries;
}

export const soundsOf = (room: LiveKitRoom): Sounds => ({
  own() {
    const { trackPublications } = room.localParticipant;
    const own = Array.from(trackPublications.values()).find(({ source }) => source === "microphone");
    const track = own?.track?.mediaStreamTrack as MediaStreamTrack | undefined;
    return track && { track, getStats: () => microphoneStats(trackPublications) };
  },
  others: () =>
    Promise.all(Array.from(room.remoteParticipants.values(), (other) => microphoneStats(other.trackPublications))),
});

/**
 * Returns a function that makes one report for each member. The incoming loss is that member's. The outgoing loss and
 * the round trip are between this device and LiveKit.
 */
export function statsReporter(call: Call, room: LiveKitRoom): () => void {
  const readers = new WeakMap<object, ReturnType<typeof statsReader>>();
  let own: Promise<unknown[]>;
  return () => {
    own = microphoneStats(room.localParticipant.trackPublications).catch(() => []);
    for (const [user, other] of room.remoteParticipants) {
      const getStats = async () => [...(await microphoneStats(other.trackPublications)), ...(await own)];
      const read = readers.get(other) ?? statsReader({ getStats });
      readers.set(other, read);
      read().then(
        (stats) => call.reportStats(stats, user),
        () => undefined, // a call works without statistics
      );
    }
  };
}
