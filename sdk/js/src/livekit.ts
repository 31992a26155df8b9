/**
 * Connects a call to its room on a LiveKit server (docs/operators/livekit.md).
 *
 * @module
 */

import { isOver } from "./calls/call.js";
import type { Call } from "./calls/call.js";
import { isSeated } from "./calls/members.js";
import { afterWith } from "./platform/clock.js";
import type { TimerFunctions } from "./platform/clock.js";

const roomEvents = [
  "connectionStateChanged",
  "participantConnected",
  "participantDisconnected",
  "localTrackPublished",
  "trackPublished",
  "trackMuted",
  "trackUnmuted",
] as const;

interface LocalPublication {
  readonly source: string;
  readonly isMuted: boolean;
  pauseUpstream(): Promise<unknown>;
  resumeUpstream(): Promise<unknown>;
}

interface RemotePublication {
  readonly isDesired: boolean;
  setSubscribed(subscribed: boolean): void;
}

/** The members of livekit-client's `Room` that {@link connectRoom} uses. */
export interface LiveKitRoom {
  readonly state: string;
  readonly localParticipant: {
    readonly trackPublications: ReadonlyMap<string, LocalPublication>;
    setMicrophoneEnabled(enabled: boolean): Promise<unknown>;
    setCameraEnabled(enabled: boolean): Promise<unknown>;
    setTrackSubscriptionPermissions(all: boolean, allowed: { participantIdentity: string; allowAll: boolean }[]): void;
  };
  readonly remoteParticipants: ReadonlyMap<
    string,
    { readonly connectionQuality: string; readonly trackPublications: ReadonlyMap<string, RemotePublication> }
  >;
  connect(url: string, token: string, options?: { autoSubscribe?: boolean }): Promise<unknown>;
  disconnect(): Promise<unknown>;
  on(event: (typeof roomEvents)[number], listener: () => void): unknown;
  off(event: (typeof roomEvents)[number], listener: () => void): unknown;
  once(event: "disconnected", listener: (reason?: number) => void): unknown;
}

export interface RoomOptions {
  /**
   * Publishes this side's tracks. It is called each time that the room is joined. The default turns on the microphone,
   * and in a video call the camera. After an outage it turns on those that were on when the room was lost.
   */
  publish?: () => unknown;
  /** Gets the errors of devices, and why the room could not be joined. No error ends the call. The default logs them. */
  onError?: (error: unknown) => void;
  /** Timers that also fire in the background, like the client's option. */
  timers?: TimerFunctions;
}

/** Times in milliseconds. */
const enum Time {
  FirstRetry = 250,
  MaxRetry = 4_000,
  /** How often the room is read without an event. LiveKit resumes a paused track when its device changes. */
  Check = 1_000,
}

/** The first attempts often fail only because the node is still creating the room. */
const reportedFailure = 4;

/** LiveKit's CLIENT_INITIATED and DUPLICATE_IDENTITY: the app has left, or another device has taken over the media. */
const finalReasons: unknown[] = [1, 2];

/** Returns a function that pauses or resumes this side's tracks. It does not change a muted track. */
function holdOf(room: LiveKitRoom, onError: (error: unknown) => void) {
  const paused = new WeakSet<LocalPublication>();
  return (held: boolean) => {
    for (const own of room.localParticipant.trackPublications.values()) {
      if (held) {
        paused.add(own);
        own.pauseUpstream().catch(onError);
      } else if (paused.delete(own)) own.resumeUpstream().catch(onError);
    }
  };
}

/**
 * Returns a function that subscribes to the tracks of some users, and to no others. It subscribes to each new track
 * once, even if the app has unsubscribed in `trackPublished`. If the app unsubscribes after that, for example in
 * `trackSubscribed`, the track stays that way.
 */
function subscriptionsOf(room: LiveKitRoom) {
  /** Whether a track waits for its user to be wanted. A new track does. */
  const waits = new WeakMap<RemotePublication, boolean>();
  return (wanted: readonly string[]) => {
    for (const [user, { trackPublications }] of room.remoteParticipants)
      for (const track of trackPublications.values()) {
        const subscribes = wanted.includes(user);
        const changes = subscribes ? (waits.get(track) ?? true) : track.isDesired;
        if (!changes) continue;
        waits.set(track, !subscribes);
        track.setSubscribed(subscribes);
      }
  };
}

/**
 * Keeps a new `Room` of livekit-client in `call.room` from the answer to the end, and returns it. It retries while
 * LiveKit cannot be reached, reports each member's media, and pauses during a hold. Only the users in `call.members`
 * can subscribe to this side's tracks, and it subscribes only to theirs. Call it once, at any stage of the call.
 */
export function connectRoom<R extends LiveKitRoom>(call: Call, room: R, options: RoomOptions = {}): R {
  const { publish = publishDevices, onError = (error) => console.error("ringfleet: LiveKit:", error) } = options;
  const after = afterWith(options.timers);
  const { localParticipant: self } = room;
  const hold = holdOf(room, onError);
  const subscribe = subscriptionsOf(room);
  /** Which sources are on. It is empty until a track is published. */
  const on = new Map<string, boolean>();
  /** The sources that were published since the room was last connected. */
  const published = new Set<string>();
  let started = false;
  let joined = false;
  /** The users who may subscribe, as JSON. */
  let permitted = "";
  let cancelCheck: (() => void) | undefined;

  async function publishDevices() {
    if (on.get("microphone") ?? true) await self.setMicrophoneEnabled(true).catch(onError);
    if ((on.get("camera") ?? call.video) && !isOver(call)) await self.setCameraEnabled(true);
  }

  const permit = () => {
    const users = call.members.filter((m) => isSeated(m) && !m.held && !call.held).map(({ user }) => user);
    if (JSON.stringify(users) === permitted) return;
    self.setTrackSubscriptionPermissions(
      false,
      users.map((user) => ({ participantIdentity: user, allowAll: true })),
    );
    permitted = JSON.stringify(users);
  };

  /** Joins the room, and resolves to LiveKit's reason once the room is lost. */
  const visit = async () => {
    await room.connect(call.room!.url, call.room!.token, { autoSubscribe: false });
    if (isOver(call)) return room.disconnect();
    const lost = new Promise((resolve) => room.once("disconnected", resolve));
    [joined, permitted] = [true, ""];
    check();
    new Promise((resolve) => resolve(publish())).catch((error: unknown) => isOver(call) || onError(error));
    return lost.finally(() => (joined = false));
  };

  const stay = async () => {
    started = true;
    for (let failures = 0; !isOver(call);) {
      try {
        if (finalReasons.includes(await visit())) return;
        failures = 0;
      } catch (error) {
        if (++failures === reportedFailure && !isOver(call)) onError(error);
      }
      const wait = Math.min(Time.FirstRetry * 2 ** failures, Time.MaxRetry);
      if (!isOver(call)) await new Promise<void>((resolve) => after((wait * (1 + Math.random())) / 2, resolve));
    }
  };

  const check = () => {
    cancelCheck?.();
    if (call.state !== "active") return;
    cancelCheck = after(Time.Check, check);
    if (call.room && !started) void stay();
    if (joined) {
      permit();
      const held = call.held || call.peerHeld;
      hold(held);
      subscribe(held ? [] : call.members.filter(isSeated).map(({ user }) => user));
    }
    // A track that is missing while the room is connected was removed by the app.
    if (room.state === "connected") published.forEach((source) => on.set(source, false));
    else published.clear();
    for (const { source, isMuted } of self.trackPublications.values()) {
      on.set(source, !isMuted);
      published.add(source);
    }
    const flows = room.state === "connected" || room.state === "signalReconnecting";
    for (const { user } of call.members.filter(isSeated)) {
      const other = room.remoteParticipants.get(user);
      call.reportMedia(flows && !!other && other.connectionQuality !== "lost", user);
    }
  };

  /** LiveKit fires its events in the middle of a change. */
  const checkSoon = () => void Promise.resolve().then(check);

  const follow = () => {
    check();
    if (!isOver(call)) return;
    unlisten();
    roomEvents.forEach((event) => room.off(event, checkSoon));
    if (started) room.disconnect().catch(onError);
  };

  roomEvents.forEach((event) => room.on(event, checkSoon));
  call.on("media", (state) => {
    if (state === "failed" && !call.room) onError(new Error("the call has no room: the nodes need --livekit-url"));
  });
  const unlisten = call.on("change", follow);
  follow();
  return room;
}
