/**
 * Ties the life of WebRTC connections to a call.
 *
 * @module
 */

import { isOver } from "../calls/call.js";
import type { Call } from "../calls/call.js";
import { isGroup, isSeated } from "../calls/members.js";
import { afterWith } from "../platform/clock.js";
import type { TimerFunctions } from "../platform/clock.js";
import { warnOfUnknownOptions } from "../wire/options.js";
import { attach } from "./attach.js";
import { followInputs, soundsOf } from "./inputs.js";
import { watchMicrophone } from "./microphone.js";
import type { Settings } from "./negotiation.js";
import { ownTracks, releaseTracks } from "./release.js";
import { trackOf } from "./silence.js";

export interface ConnectOptions {
  /**
   * Leaves the tracks of this side running after the call, for an app that shows a preview or keeps one stream for all
   * its calls. By default the last call that sends a track stops it, which frees the camera.
   */
  keepTracks?: boolean;
  /**
   * Says that the app applies `call.muted` and `call.cameraOff` to its tracks, and calls `reportMicrophone`. By default
   * `connect` does both. It takes the first video track that is not a screen for the camera.
   */
  ownDevices?: boolean;
  /**
   * Lets a callee send its answer with its accept, and a caller apply it with its confirm, so that both hear each other
   * sooner. `connect` then pauses the senders until the call is active, and resumes them just afterwards. So the app must
   * not call `setParameters` before the media is connected.
   */
  answerWithAccept?: boolean;
  /**
   * Called once if the negotiation has failed, for example because the browser has rejected a description. No further
   * negotiation takes place. The default logs the error and hangs up.
   */
  onError?: (error: unknown) => void;
  /**
   * Replaces `onError` for the connection to one member of a group. That connection is closed, and the call goes on.
   * The default logs the error.
   */
  onMemberError?: (error: unknown, user: string) => void;
  /**
   * Whether the connection gets the node's STUN and TURN servers. By default it does if it has none of its own. With
   * react-native-webrtc, which does not reveal its configuration, the default is false, and true replaces all of it.
   */
  nodeServers?: boolean;
  /** Timers that also fire in the background, like the client's option. */
  timers?: TimerFunctions;
}

const optionNames = [
  "keepTracks",
  "ownDevices",
  "answerWithAccept",
  "onError",
  "onMemberError",
  "nodeServers",
  "timers",
] as const;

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

/** The connection to one member. It stays after a failure, so that only a new leg of the member starts again. */
interface Link {
  user: string;
  /** The member's leg with which it negotiates; 0 until that is known. */
  legId: number;
  /** Begins the negotiation. Further calls do nothing. */
  start?: (memberLeads: boolean) => void;
  close?: () => void;
  connection?: RTCPeerConnection;
}

/**
 * Negotiates the connection over the call, negotiates again when a side adds or removes a track, restarts ICE when the
 * path is lost, and closes the connection when the call ends. It reports the media and its quality to the call, and
 * applies hold, mute and camera-off.
 *
 * Both sides call it once, at any stage of the call. The sooner they do, the sooner they hear each other, because both
 * can prepare while the call rings. A device that only rings learns no address of the other side and reveals none, and no
 * media is sent before the call is active.
 *
 * With the option `joinable`, pass a function that makes the connection with its tracks and listeners. It is called at
 * once, and again whenever the other side has reloaded or moved. With the option `groups` it is called for each
 * member, whose connection is closed when that member leaves. The first call is for `call.peer`, who may never answer.
 */
export function connect(
  call: Call,
  connection: PeerConnection | ((user: string) => PeerConnection),
  options: ConnectOptions = {},
): void {
  warnOfUnknownOptions("connect", options, optionNames);
  startConnections(call, connection, options);
}

/** Is `connect`, but returns a function that closes the connections and leaves the call alone. */
export function startConnections(
  call: Call,
  connection: PeerConnection | ((user: string) => PeerConnection),
  options: ConnectOptions,
  mixedMicrophone?: () => MediaStreamTrack | undefined,
): () => void {
  const { keepTracks = false, onError = hangUp, onMemberError = logFailure, nodeServers } = options;
  const after = afterWith(options.timers);
  const make = typeof connection === "function" ? connection : undefined;
  const links = new Set<Link>();
  let gaveUp = false;
  /** The tracks of closed connections. The next connection may use them, so they run until the end. */
  const tracks = new Set<MediaStreamTrack | null>();

  const connections = () => Array.from(links).flatMap((link) => link.connection ?? []);
  const checkInputs = options.ownDevices ? () => undefined : followInputs(call, connections);
  const senders = () => connections().flatMap((each) => (each.signalingState === "closed" ? [] : each.getSenders()));
  const sends = (track: MediaStreamTrack) => senders().some((sender) => trackOf(sender) === track);

  function hangUp(error: unknown) {
    console.error("ringfleet: the WebRTC negotiation has failed:", error);
    void call.hangUp();
  }

  const close = (link: Link) => {
    link.close?.();
    link.close = undefined;
  };

  const drop = (link: Link) => {
    links.delete(link);
    close(link);
  };

  const fail = (link: Link, error: unknown) => {
    if (isGroup(call)) {
      close(link);
      onMemberError(error, link.user);
    } else onError(error);
  };

  const open = (link: Link, early?: Settings["early"]) => {
    links.add(link);
    const started = new Promise<boolean>((resolve) => (link.start = resolve));
    const own = { user: () => link.user, started, onError: (error: unknown) => fail(link, error) };
    link.connection = (make ? make(link.user) : connection) as RTCPeerConnection;
    link.close = attach(call, link.connection, tracks, { ...own, nodeServers, after, checkInputs, early });
  };

  const reopen = (user: string) => {
    const link: Link = { user, legId: 0 };
    try {
      open(link);
    } catch (error) {
      fail(link, error);
    }
    return link;
  };

  const giveUp = (why: string) => {
    links.forEach(drop);
    if (!gaveUp) onError(new Error(`${why}: pass connect a function that makes the connection`));
    gaveUp = true;
  };

  const followMembers = () => {
    const [group, seated] = [isGroup(call), call.members.filter(isSeated)];
    for (const link of links) {
      // Any member of a team may have answered. A connection that was not made for a certain user serves that member.
      if (!group && !make?.length) link.user = call.peer;
      const member = seated.find(({ user }) => user === link.user);
      if (!member || (group && link.legId && link.legId !== member.legId)) drop(link);
    }
    for (const { user, legId, leads } of seated) {
      if (group && !legId) continue;
      const link = Array.from(links).find((each) => each.user === user) ?? reopen(user);
      link.legId = legId;
      link.start?.(leads);
    }
  };

  const follow = () => {
    checkInputs();
    if (isOver(call)) {
      links.forEach(drop);
      checkInputs();
      disown();
      if (!keepTracks)
        releaseTracks(
          call,
          Array.from(tracks).flatMap((track) => track ?? []),
        );
      tracks.clear();
    } else if (!make && isGroup(call)) giveUp("a group call needs a connection for each member");
    else if (call.state === "active" && !gaveUp) followMembers();
  };

  // The first connection exists even if nobody answers, because it reveals the tracks that the end has to stop.
  const only = make?.length ? call.peer : undefined;
  open({ user: call.peer, legId: 0 }, { only, answerWithAccept: !!options.answerWithAccept });
  const disown = ownTracks(call, (track) => tracks.has(track) || sends(track));
  const unlistenJoins = call.on("peerJoined", () => {
    links.forEach(drop);
    if (make || isOver(call)) follow();
    else giveUp("the other side has reloaded or moved");
  });
  // The event fires after `members`, so the app knows of a member before any media goes there.
  const unlistenChanges = call.on("change", follow);
  follow();
  const unwatch = watchMicrophone(call, soundsOf(connections, mixedMicrophone), after);
  return () => {
    unwatch();
    disown();
    unlistenJoins();
    unlistenChanges();
    links.forEach(drop);
  };
}

function logFailure(error: unknown, user: string) {
  console.error("ringfleet: the WebRTC negotiation with a member has failed:", user, error);
}
