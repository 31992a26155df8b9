/**
 * Connects a call to its room on a LiveKit server (docs/operators/livekit.md).
 *
 * @module
 */

import { isOver } from "./calls/call.js";
import type { Call } from "./calls/call.js";
import { isSeated } from "./calls/members.js";
import { roomEvents } from "./livekit/room.js";
import type { LiveKitRoom, LocalPublication, RemotePublication } from "./livekit/room.js";
import { sourcesOf } from "./livekit/sources.js";
import { soundsOf, statsReporter } from "./livekit/stats.js";
import { afterWith } from "./platform/clock.js";
import type { TimerFunctions } from "./platform/clock.js";
import { watchMicrophone } from "./webrtc/microphone.js";
import { warnOfUnknownOptions } from "./wire/options.js";

export type { LiveKitRoom };

export interface RoomOptions {
  /**
   * Publishes this side's tracks. It is called each time that the room is joined. The default turns on the microphone,
   * and in a video call the camera. After an outage it turns on those that were on when the room was lost. Your own
   * function must leave out what `call.muted` and `call.cameraOff` have turned off.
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
  Stats = 2_000,
  /** In this time a device that was pushed out of the room usually learns from its node whether the call has moved. */
  Return = 1_000,
}

/** The first attempts often fail only because the node is still creating the room. */
const reportedFailure = 4;

/** LiveKit's reasons: the app has left the room, or another device of the user has entered it. */
const [clientInitiated, duplicateIdentity] = [1, 2];

/**
 * How often a device may have returned to the room with one token and still push another device out. A device that
 * reaches no node cannot know that it has lost its seat. But it has returned first, so it reaches this limit first, and
 * only the device with the seat gets new tokens.
 */
const maxReturns = 3;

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
 * LiveKit cannot be reached, reports each member's media and quality, and applies hold, mute and camera-off. Only the
 * users in `call.members` can subscribe to this side's tracks, and it subscribes only to theirs.
 *
 * Call it once, at any stage of the call.
 */
export function connectRoom<R extends LiveKitRoom>(call: Call, room: R, options: RoomOptions = {}): R {
  const { publish = publishDevices, onError = (error) => console.error("ringfleet: LiveKit:", error) } = options;
  warnOfUnknownOptions("connectRoom", options, ["publish", "onError", "timers"]);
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
  let cancelStats: (() => void) | undefined;
  /** How many calls of `publish` are in progress. */
  let publishing = 0;
  /** Whether the room had media at the last check. It is undefined until the room is first joined. */
  let flowed: boolean | undefined;
  let returns = { token: "", count: 0 };

  const onDeviceError = (error: unknown) => isOver(call) || onError(error);
  const { microphone, camera } = sourcesOf(call, room, onDeviceError);
  const reportStats = statsReporter(call, room);
  const sleep = (ms: number) => new Promise<void>((resolve) => after(ms, resolve));
  const returnsWithToken = () => (returns.token === call.room!.token ? returns.count : 0);

  async function publishDevices() {
    await microphone.publish(on.get("microphone") ?? true);
    if (!isOver(call)) await camera.publish(on.get("camera") ?? call.video);
  }

  const pollStats = () => {
    cancelStats = after(Time.Stats, pollStats);
    if (joined) reportStats();
  };

  /** Counts the returns to the room, including those that LiveKit's client makes by itself. */
  const countReturn = (flows: boolean) => {
    if (flows && flowed === false) returns = { token: call.room!.token, count: returnsWithToken() + 1 };
    if (joined || flowed) flowed = flows;
  };

  const awaitReturn = async () => {
    do await sleep(Time.Return);
    while (!isOver(call) && returnsWithToken() >= maxReturns);
  };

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
    publishing++;
    check();
    void new Promise((resolve) => resolve(publish())).catch(onDeviceError).then(() => {
      publishing--;
      check();
    });
    return lost.finally(() => (joined = false));
  };

  const stay = async () => {
    started = true;
    pollStats();
    for (let failures = 0; !isOver(call);) {
      try {
        const reason = await visit();
        if (reason === clientInitiated) return;
        if (reason === duplicateIdentity) await awaitReturn();
        failures = 0;
      } catch (error) {
        if (++failures === reportedFailure && !isOver(call)) onError(error);
      }
      const wait = Math.min(Time.FirstRetry * 2 ** failures, Time.MaxRetry);
      if (!isOver(call)) await sleep((wait * (1 + Math.random())) / 2);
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
      for (const source of [microphone, camera]) source.follow(publishing > 0 || room.state !== "connected");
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
    countReturn(flows);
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
    unwatch();
    cancelStats?.();
    roomEvents.forEach((event) => room.off(event, checkSoon));
    if (started) room.disconnect().catch(onError);
  };

  roomEvents.forEach((event) => room.on(event, checkSoon));
  call.on("media", (state) => {
    if (state === "failed" && !call.room) onError(new Error("the call has no room: the nodes need --livekit-url"));
  });
  const unwatch = watchMicrophone(call, soundsOf(room), after);
  const unlisten = call.on("change", follow);
  follow();
  return room;
}
