/**
 * The sound and the picture of a call, for a screen in React.
 *
 * @module
 */

import { useMemo, useSyncExternalStore } from "react";
import { isOver } from "../calls/call.js";
import type { Call, Member } from "../calls/call.js";
import { isSeated } from "../calls/members.js";
import { rivalryOf } from "../calls/rivals.js";
import { emitter } from "../platform/emitter.js";
import { CallMedia } from "../ui/call-media.js";
import type { TextKey } from "../ui/texts.js";
import { takeTurn } from "./turns.js";

/** Another user of a call, with the tracks that arrive from that user. */
export interface MemberMedia extends Member {
  readonly audio: MediaStreamTrack | undefined;
  /** Undefined while the member's camera is off. */
  readonly video: MediaStreamTrack | undefined;
  /** The screen that the member shares. */
  readonly screen: MediaStreamTrack | undefined;
}

export interface CallMediaState {
  /** The other users who are in the call. It is empty before the answer, and after the end. */
  readonly members: readonly MemberMedia[];
  /** This user's camera, for a preview. */
  readonly camera: MediaStreamTrack | undefined;
  /** Why a device does not work, such as `microphoneDenied`. It is `unsupported` on a platform without WebRTC. */
  readonly problem: TextKey | "unsupported" | undefined;
  /** Turns this user's camera on or off, also in an audio call. It does nothing while the call rings here. */
  readonly setCamera: (on: boolean) => void;
}

interface MediaStore {
  readonly subscribe: (changed: () => void) => () => void;
  readonly read: () => CallMediaState;
}

const noMedia: CallMediaState = { members: [], camera: undefined, problem: undefined, setCamera: () => undefined };
const noCall: MediaStore = { subscribe: () => () => undefined, read: () => noMedia };

/**
 * The media belongs to the call, and not to a component. So it is started once, however often Strict Mode or a router
 * mounts the screen, and it stops when the call ends.
 */
const stores = new WeakMap<Call, MediaStore>();

function stateOf(media: CallMedia): CallMediaState {
  const { call, devices } = media;
  if (isOver(call) || media.rings) return noMedia;
  const seated = call.state === "active" ? call.members.filter(isSeated) : [];
  const members = seated.map((member) => {
    const tracks = media.mediaOf(member.user);
    return { ...member, audio: tracks?.microphone, video: tracks?.camera, screen: tracks?.screen };
  });
  const [problem] = devices?.problems.values() ?? [];
  return {
    members,
    camera: devices?.tracks.camera,
    problem: hasWebRTC() ? problem : "unsupported",
    setCamera: (on) => void devices?.set("camera", on),
  };
}

const hasWebRTC = () => "RTCPeerConnection" in globalThis;

function newStore(call: Call): MediaStore {
  const events = emitter<{ change: [] }>();
  let media: CallMedia | undefined;
  let state = noMedia;
  let started = false;

  const start = (media: CallMedia) => {
    started = true;
    takeTurn(call);
    if (!hasWebRTC()) return;
    void media.openDevices(navigator.mediaDevices);
    media.connect();
  };

  const update = () => {
    if (!media) return;
    const isTaken = !media.rings && !media.over;
    // A call that is accepted while no component shows it must not open a microphone that nobody can see or mute.
    if (isTaken && !started && events.has("change")) start(media);
    state = stateOf(media);
    events.emit("change");
  };

  return {
    subscribe(changed) {
      const remove = events.on("change", changed);
      media ??= new CallMedia(call, update, !!rivalryOf(call).takenOver);
      update();
      return remove;
    },
    read: () => state,
  };
}

function storeOf(call: Call): MediaStore {
  const store = stores.get(call) ?? newStore(call);
  stores.set(call, store);
  return store;
}

/**
 * Gives a call its media in a browser. Once the user has dialed or accepted, it opens the microphone, and the camera
 * for a video call, and connects each member. It applies the call's mute, hold and camera-off.
 *
 * Any number of components may use it for the same call. The media goes on until the call ends, even if they are
 * unmounted. Do not also pass the call to `connect` or to the element.
 */
export function useCallMedia(call: Call | undefined): CallMediaState {
  const store = useMemo(() => (call ? storeOf(call) : noCall), [call]);
  return useSyncExternalStore(store.subscribe, store.read, noCall.read);
}
