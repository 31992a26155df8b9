/**
 * The microphone, the camera and the connection of one call.
 *
 * @module
 */

import { isOver } from "../calls/call.js";
import type { Call, Member } from "../calls/call.js";
import { connect } from "../webrtc/connect.js";
import { rings } from "./calls.js";
import type { NativeModules, Stream, Track } from "./modules.js";

export interface Media {
  /** The microphone and the camera, while they are open. */
  local?: Stream;
  /** Returns the URL of a member's video, unless a hold or a camera that is off has made it frozen or black. */
  videoUrl(member: Member): string | undefined;
  /** Opens or closes the devices if the state of the call demands it, and applies its mute and camera-off. */
  update(): void;
  switchCamera(): Promise<void>;
}

/** After this time without the devices, the system is probably asking the user. */
const promptMs = 2_000;

export const videoOf = (stream?: Stream): Track | undefined => stream?.getTracks().find(({ kind }) => kind === "video");

/** Returns the id of the stream in which a web element shares its screen, if a message names it. */
function screenIn(text: string): string | undefined {
  try {
    const { webrtc, screen } = JSON.parse(text) as { webrtc?: string; screen?: string };
    return webrtc === "devices" ? screen : undefined;
  } catch {
    return undefined; // a message of the app
  }
}

export function newMedia(
  call: Call,
  { WebRTC: { mediaDevices, RTCPeerConnection }, AppState, Platform }: NativeModules,
  changed: () => void,
  onError: (error: unknown) => void,
): Media {
  let started = false;
  let front = true;
  /** Whether the camera is off only because the app is in the background. */
  let interrupted = false;
  const videos = new Map<string, Stream | undefined>();
  const screenIds = new Map<string, string>();
  // A call that is active from the start was joined. The user has not chosen to show this device's camera.
  if (call.state === "active" && call.video) call.setCameraOff(true);

  const fail = (error: unknown) => {
    void call.hangUp();
    onError(error);
  };

  const newConnection = (local: Stream, user: string) => {
    const connection = new RTCPeerConnection();
    local.getTracks().forEach((track) => connection.addTrack(track, local));
    connection.ontrack = ({ track, streams }: { track: Track; streams: Stream[] }) => {
      if (track.kind === "video") videos.set(user, streams[0]);
      changed();
    };
    videos.delete(user);
    changed();
    return connection;
  };

  /** The library leaves out a device that the user has denied, so a video call without a camera goes on. */
  const openDevices = async () => {
    const local = await mediaDevices.getUserMedia({ audio: true, video: call.video });
    if (local.getTracks().some(({ kind }) => kind === "audio")) return local;
    local.release();
    throw new Error("the user has denied the microphone");
  };

  const start = async () => {
    started = true;
    call.reportMedia(false);
    const prompt = setTimeout(() => call.reportMicrophone("waiting"), promptMs);
    const local = await openDevices()
      .finally(() => clearTimeout(prompt))
      .catch((error: unknown) => {
        call.reportMicrophone((error as Partial<Error>).message?.includes("denied") ? "blocked" : "missing");
        throw error;
      });
    call.reportMicrophone("ok");
    if (call.video && !videoOf(local)) call.setCameraOff(true);
    media.local = local;
    media.update();
    if (isOver(call)) return;
    const options = { keepTracks: true, ownDevices: true, nodeServers: true, onError: fail, onMemberError: onError };
    connect(call, (user) => newConnection(local, user), options);
    call.on("message", (text, from) => {
      const id = screenIn(text);
      if (!id) return;
      screenIds.set(from, id);
      changed();
    });
  };

  /** iOS stops the camera of an app in the background, and the others would see its last frame. */
  const followBackground = () => {
    const stopped = Platform.OS === "ios" && AppState.currentState === "background";
    const begins = stopped && call.video && !call.cameraOff;
    const ends = !stopped && interrupted;
    if (begins || ends) call.setCameraOff((interrupted = stopped));
  };

  const media: Media = {
    videoUrl({ user, held, cameraOff }) {
      const stream = videos.get(user);
      if (!stream || held || call.held) return undefined;
      const isScreen = screenIds.has(user) && screenIds.get(user) === stream.id;
      return isScreen || !cameraOff ? stream.toURL() : undefined;
    },
    update() {
      if (isOver(call)) {
        media.local?.release();
        media.local = undefined;
      } else if (!started && !rings(call)) start().catch(fail);
      followBackground();
      const camera = !call.cameraOff && call.video; // a call loses its video if it joins a crossing audio call
      media.local?.getTracks().forEach((track) => (track.enabled = track.kind === "audio" ? !call.muted : camera));
    },
    async switchCamera() {
      await videoOf(media.local)?.applyConstraints({ facingMode: (front = !front) ? "user" : "environment" });
    },
  };
  return media;
}
