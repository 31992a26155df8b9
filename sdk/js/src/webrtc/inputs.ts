/**
 * Applies a call's mute and camera-off to the tracks that its connections send, and reports a missing microphone.
 *
 * @module
 */

import { isOver } from "../calls/call.js";
import type { Call, MicrophoneState } from "../calls/call.js";
import type { Sounds } from "./microphone.js";
import { isReplacing } from "./senders.js";
import { trackOf } from "./silence.js";

/** The switches that keep each track disabled. A track that the app has disabled stays that way after an unmute. */
const switchesOf = new WeakMap<MediaStreamTrack, Set<object>>();

/** A call that has sent a track. */
interface Sender {
  /** The calls that have sent the track at the same time. */
  beside: WeakSet<Call>;
  /** Turns the track off in this call, and returns true, if the call still sends the track. */
  takeOver(): boolean;
}

const sendersOf = new WeakMap<MediaStreamTrack, Map<Call, Sender>>();

function noteSender(track: MediaStreamTrack, call: Call, takeOver: () => boolean): void {
  const senders = sendersOf.get(track) ?? new Map<Call, Sender>();
  if (isOver(call) || senders.has(call)) return;
  const beside = new WeakSet<Call>();
  for (const [other, sender] of senders) {
    if (isOver(other)) {
      senders.delete(other);
      continue;
    }
    beside.add(other);
    sender.beside.add(call);
  }
  sendersOf.set(track, senders.set(call, { beside, takeOver }));
}

/** Makes the calls that have shared a track with a call turn it off, and returns whether any has done so. */
function handOver(track: MediaStreamTrack, from: Call): boolean {
  let taken = false;
  for (const [other, sender] of sendersOf.get(track) ?? []) {
    if (!isOver(other) && sender.beside.has(from) && sender.takeOver()) taken = true;
  }
  return taken;
}

/**
 * Returns a switch, which keeps tracks disabled while it is off. If the app enables such a track itself, the
 * switch follows, so that the others never see "muted" while they hear the user.
 *
 * An app may also set `enabled` as a part of changing its device. That neither turns the switch on, nor keeps the new
 * track disabled for good.
 */
function trackSwitch(call: Call, turnOn: () => void) {
  const disabled = new Set<MediaStreamTrack>();
  /** The tracks of the last check that was no part of a change of tracks. */
  let settled: MediaStreamTrack[] = [];

  const hold = (track: MediaStreamTrack) => {
    track.enabled = false;
    switchesOf.set(track, (switchesOf.get(track) ?? new Set()).add(disabled));
    disabled.add(track);
  };

  /** A track stays disabled while another call has turned it off, too. */
  const enableAll = () => {
    for (const track of disabled) {
      const switches = switchesOf.get(track);
      switches?.delete(disabled);
      if (!switches?.size) track.enabled = true;
    }
    disabled.clear();
  };

  /** A track stays disabled if another call sends it, because only the user may let that call hear or see. */
  const release = () => {
    for (const track of disabled) handOver(track, call);
    enableAll();
  };

  /** Leaves the tracks that this call has replaced to the other calls that send them. */
  const handOverReplaced = (sent: MediaStreamTrack[]) => {
    for (const track of disabled) {
      if (sent.includes(track) || !handOver(track, call)) continue;
      switchesOf.get(track)?.delete(disabled);
      disabled.delete(track);
    }
  };

  const disable = (tracks: MediaStreamTrack[]) => {
    const oneWasReplaced = settled.some((track) => disabled.has(track) && !tracks.includes(track));
    for (const track of tracks) {
      const isReplacement = oneWasReplaced && !settled.includes(track);
      const disabledByApp = !track.enabled && !switchesOf.get(track)?.size;
      if (!disabledByApp || isReplacement) hold(track);
    }
  };

  const wasEnabledByApp = (track: MediaStreamTrack) => track.enabled && disabled.has(track) && settled.includes(track);

  const apply = (off: boolean, tracks: MediaStreamTrack[], changing: boolean) => {
    if (!off) enableAll();
    else if (tracks.some(wasEnabledByApp)) turnOn();
    else disable(tracks);
    if (changing) return;
    settled = tracks;
    if (tracks.length > 0) handOverReplaced(tracks);
  };

  return { apply, hold, release };
}

/** Returns why there is no live microphone. A side that never had one may only want to listen, which is no trouble. */
async function whyNoMicrophone(hadOne: boolean): Promise<MicrophoneState> {
  const { permissions, mediaDevices } = (globalThis as { navigator?: Partial<Navigator> }).navigator ?? {};
  const permission = await permissions?.query({ name: "microphone" }).catch(() => undefined);
  if (permission?.state === "denied") return "blocked";
  const devices = await mediaDevices?.enumerateDevices().catch(() => undefined);
  return hadOne || devices?.every(({ kind }) => kind !== "audioinput") ? "missing" : "ok";
}

const isCamera = (track: MediaStreamTrack) => track.kind === "video" && !track.getSettings().displaySurface;

/** Takes the first audio track that is sent for the microphone, unless `mixed` returns a microphone within a mix. */
export function soundsOf(connections: () => RTCPeerConnection[], mixed?: () => MediaStreamTrack | undefined): Sounds {
  const open = () => connections().filter(({ connectionState }) => connectionState === "connected");
  return {
    own() {
      const track = mixed?.();
      if (track) return { track, getStats: () => Promise.resolve([]) }; // the statistics describe the whole mix
      const senders = open().flatMap((connection) => connection.getSenders());
      const sender = senders.find((each) => trackOf(each)?.kind === "audio");
      return sender && { track: trackOf(sender)!, getStats: () => sender.getStats() };
    },
    others: () => Promise.all(open().map((connection) => connection.getStats())),
  };
}

/**
 * Returns the function to call whenever the call, its connections or their tracks may have changed. Its argument says
 * that the app is adding or replacing a track just now. Once the call is over and its connections are closed, the
 * function enables the tracks again, because the app may keep them for its next call.
 */
export function followInputs(call: Call, connections: () => RTCPeerConnection[]): (changing?: boolean) => void {
  const microphoneSwitch = trackSwitch(call, () => call.mute(false));
  const cameraSwitch = trackSwitch(call, () => call.setCameraOff(false));
  /** Only a change is reported, so that the app's own reports stay. */
  let hadMicrophone = true;

  const checkMicrophone = (open: RTCPeerConnection[], audio: MediaStreamTrack[]) => {
    const hasMicrophone = audio.some(({ readyState }) => readyState !== "ended");
    if (hasMicrophone === hadMicrophone) return;
    const hasAudio = (each: RTCPeerConnection) => each.remoteDescription?.sdp.includes("m=audio");
    if (!hasMicrophone && !open.some((each) => each.connectionState === "connected" && hasAudio(each))) return;
    hadMicrophone = hasMicrophone;
    if (hasMicrophone) call.reportMicrophone("ok");
    else
      void whyNoMicrophone(audio.length > 0).then((state) => {
        if (!hadMicrophone && call.microphone === "ok") call.reportMicrophone(state);
      });
  };

  const takeOver = (track: MediaStreamTrack) => {
    if (!connections().some((each) => each.getSenders().some((sender) => trackOf(sender) === track))) return false;
    if (track.kind === "audio") {
      microphoneSwitch.hold(track);
      call.mute(true);
    } else {
      cameraSwitch.hold(track);
      call.setCameraOff(true);
    }
    return true;
  };

  return (changing = false) => {
    const open = connections().filter(({ signalingState }) => signalingState !== "closed");
    if (isOver(call) && !open.length) {
      microphoneSwitch.release();
      cameraSwitch.release();
      return;
    }
    const sent = open.map((connection) => connection.getSenders().flatMap((sender) => trackOf(sender) ?? []));
    for (const track of sent.flat()) noteSender(track, call, () => takeOver(track));
    const audio = sent.flat().filter(({ kind }) => kind === "audio");
    changing ||= open.some((connection) => connection.getSenders().some(isReplacing));
    microphoneSwitch.apply(call.muted, audio, changing);
    const cameras = call.cameraOff ? sent.flatMap((tracks) => tracks.find(isCamera) ?? []) : [];
    cameraSwitch.apply(call.cameraOff, cameras, changing);
    if (!call.muted) checkMicrophone(open, audio);
  };
}
