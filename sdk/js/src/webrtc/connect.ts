/**
 * Ties the life of WebRTC connections to a call.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import { afterWith } from "../platform/clock.js";
import type { TimerFunctions } from "../platform/clock.js";
import { negotiate } from "./negotiation.js";
import type { Settings } from "./negotiation.js";
import { setSilent } from "./silence.js";

export interface ConnectOptions {
  /** Leaves the tracks of this side running after the call. By default they are stopped, which frees the camera. */
  keepTracks?: boolean;
  /**
   * Called once if the negotiation has failed, for example because the browser has rejected a description. No further
   * negotiation takes place. The default logs the error and hangs up.
   */
  onError?: (error: unknown) => void;
  /**
   * Whether the connection gets the node's STUN and TURN servers. By default it does if it has none of its own. With
   * react-native-webrtc, which does not reveal its configuration, the default is false, and true replaces all of it.
   */
  nodeServers?: boolean;
  /** Timers that also fire in the background, like the client's option. */
  timers?: TimerFunctions;
}

/**
 * An `RTCPeerConnection` of a browser or of a library. It must implement the standard, but only some members are listed,
 * because the type declarations of libraries differ in the others.
 */
export interface PeerConnection {
  readonly signalingState: string;
  readonly connectionState: string;
  setLocalDescription(): Promise<unknown>;
  getSenders(): unknown[];
  restartIce(): void;
  close(): void;
}

/** How often the state of a connection is read, because closing it fires no event. */
const checkMs = 2_000;

/**
 * Negotiates the connection over the call, negotiates again when a side adds or removes a track, restarts ICE when the
 * path is lost, and closes the connection when the call ends. It reports the media to the call, and sends nothing while
 * a side holds it. Both sides call it once, at any stage of the call. Nothing is sent before the call is accepted, so
 * a device that only rings learns no address of the other side.
 *
 * With the option `joinable`, pass a function that makes the connection with its tracks and listeners. It is called at
 * once, and again whenever the other side has reloaded or moved.
 */
export function connect(
  call: Call,
  connection: PeerConnection | (() => PeerConnection),
  options: ConnectOptions = {},
): void {
  const { keepTracks = false, onError = hangUp, nodeServers } = options;
  const settings = { onError, nodeServers, after: afterWith(options.timers) };
  /** The tracks of closed connections. The next connection may use them, so they run until the end. */
  const tracks = new Set<MediaStreamTrack | null>();

  function hangUp(error: unknown) {
    console.error("ringfleet: the WebRTC negotiation has failed:", error);
    void call.hangUp();
  }

  const open = () =>
    attach(call, (typeof connection === "function" ? connection() : connection) as RTCPeerConnection, tracks, settings);
  let close: (() => void) | undefined = open();

  const unlisten = call.on("peerJoined", () => {
    close?.();
    close = undefined;
    try {
      if (typeof connection !== "function")
        throw new Error("the other side has reloaded or moved: pass connect a function that makes the connection");
      close = open();
    } catch (error) {
      onError(error);
    }
  });

  // After a hang-up the end may wait for a connection to the node, but the camera must go off at once.
  const closeIfOver = () => {
    if (call.state !== "ending" && call.state !== "ended") return;
    unlisten();
    close?.();
    close = undefined;
    if (!keepTracks) tracks.forEach(release);
    tracks.clear();
  };
  call.on("change", closeIfOver);
  closeIfOver();
}

/** A track of react-native-webrtc keeps its device until it is released. */
function release(track: (MediaStreamTrack & { release?(): void }) | null) {
  track?.stop();
  track?.release?.();
}

/** Ties one connection to the call. Returns the function that closes it and adds its tracks to `tracks`. */
function attach(call: Call, connection: RTCPeerConnection, tracks: Set<MediaStreamTrack | null>, settings: Settings) {
  /** Which encodings of each sender were active before the hold. A track's `enabled` stays the app's mute. */
  const paused = new Map<RTCRtpSender, boolean[]>();
  let wasHeld = false;
  let holding = Promise.resolve();

  const onHold = () => call.held || call.peerHeld;

  const applyHold = async () => {
    for (const sender of connection.getSenders()) {
      await setSilent(sender, onHold());
      const [parameters, before, pauses] = [sender.getParameters(), paused.get(sender), onHold()];
      const active = parameters.encodings.map((encoding) => encoding.active !== false);
      if (pauses ? !active.includes(true) : !before) continue;
      parameters.encodings.forEach((encoding, i) => (encoding.active = !pauses && before?.[i] !== false));
      if (pauses) paused.set(sender, before ?? active);
      // If a negotiation gets in the way, the next check tries again.
      await sender.setParameters(parameters).then(
        () => pauses || paused.delete(sender),
        // react-native-webrtc returns the same object next time, which must not look paused.
        () => parameters.encodings.forEach((encoding, i) => (encoding.active = active[i])),
      );
    }
  };

  const followHold = () => {
    wasHeld ||= onHold();
    if (wasHeld) holding = holding.then(applyHold).catch(settings.onError);
  };

  const check = () => {
    call.reportMedia(connection.signalingState !== "closed" && connection.connectionState === "connected");
    followHold();
  };

  const events = ["connectionstatechange", "signalingstatechange"];
  events.forEach((event) => connection.addEventListener(event, check));
  const unlisten = call.on("change", followHold);
  let cancelPoll: () => void;
  const poll = () => {
    cancelPoll = settings.after(checkMs, poll);
    check();
  };
  poll();
  const stop = negotiate(call, connection, settings);
  return () => {
    unlisten();
    cancelPoll();
    events.forEach((event) => connection.removeEventListener(event, check));
    connection.getSenders().forEach(({ track }) => tracks.add(track));
    stop();
    call.reportMedia(false);
  };
}
