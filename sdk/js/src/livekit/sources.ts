/**
 * Keeps the microphone or the camera of a room off while the call says so.
 *
 * @module
 */

import type { Call, MicrophoneState } from "../calls/call.js";
import type { LiveKitRoom } from "./room.js";

interface Source {
  readonly name: "microphone" | "camera";
  /** Reads and clears the call's switch. */
  isOff(): boolean;
  clearOff(): void;
  enable(enabled: boolean): Promise<unknown>;
  /** Called while the source is published and on. */
  works?(): void;
}

/** LiveKit's client passes on the errors of `getUserMedia`. */
const microphoneErrors = new Map<string | undefined, MicrophoneState>([
  ["NotAllowedError", "blocked"],
  ["NotFoundError", "missing"],
  ["NotReadableError", "missing"],
]);

function sourceSwitch(room: LiveKitRoom, source: Source, onError: (error: unknown) => void) {
  /** Whether the source is off only because of the call's switch, and so returns with it. */
  let withheld = false;
  /** Whether the source was seen off under the call's switch. If it is on after that, the app has turned it on. */
  let seenOff = false;
  let changing = false;

  const publication = () =>
    Array.from(room.localParticipant.trackPublications.values()).find((each) => each.source === source.name);

  const change = async (enabled: boolean): Promise<void> => {
    withheld = !enabled;
    changing = true;
    await source.enable(enabled).catch(onError);
    changing = false;
    seenOff = !enabled && !!publication()?.isMuted;
    if (enabled && source.isOff()) await change(false); // the user was faster than the device
  };

  return {
    /** Turns the source on in a room that was just joined, or as soon as the call allows it. */
    async publish(wanted: boolean) {
      withheld ||= wanted;
      if (withheld && !source.isOff()) await change(true);
    },

    /** Applies the call's switch. While the room is `settling`, tracks appear without a request of the user. */
    follow(settling: boolean) {
      if (changing) return;
      const own = publication();
      const live = !!own && !own.isMuted;
      if (live) source.works?.();
      const mayAppear = settling && !own;
      if (!source.isOff()) {
        seenOff = false;
        if (withheld && !mayAppear) void change(true);
      } else if (!live) seenOff = !mayAppear;
      else if (seenOff) {
        withheld = seenOff = false;
        source.clearOff(); // the others must never see "muted" while they hear the user
      } else void change(false);
    },
  };
}

export function sourcesOf(call: Call, room: LiveKitRoom, onError: (error: unknown) => void) {
  const microphone: Source = {
    name: "microphone",
    isOff: () => call.muted,
    clearOff: () => call.mute(false),
    enable: (enabled) =>
      room.localParticipant.setMicrophoneEnabled(enabled).catch((error: unknown) => {
        const state = microphoneErrors.get((Object(error) as Partial<Error>).name);
        if (state) call.reportMicrophone(state);
        throw error;
      }),
    works() {
      if (call.microphone !== "ok") call.reportMicrophone("ok");
    },
  };
  const camera: Source = {
    name: "camera",
    isOff: () => call.cameraOff,
    clearOff: () => call.setCameraOff(false),
    enable: (enabled) => room.localParticipant.setCameraEnabled(enabled),
  };
  return { microphone: sourceSwitch(room, microphone, onError), camera: sourceSwitch(room, camera, onError) };
}
