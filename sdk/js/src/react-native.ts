/**
 * Makes a React Native app a phone: the system's call screen, pushes, audio and video (docs/apps/react-native.md).
 *
 * @module
 */

import type { Client } from "./api/client.js";
import { announceScreen } from "./calls/abilities.js";
import { isOver } from "./calls/call.js";
import type { Call } from "./calls/call.js";
import { isSeated } from "./calls/members.js";
import { pushTitle } from "./push/links.js";
import type { Push } from "./push/links.js";
import { pendingDecline } from "./push/pushed-calls.js";
import { newAudio } from "./react-native/audio.js";
import { endReason, expectCall, foremost, rings, titleOf } from "./react-native/calls.js";
import { displayUpdates } from "./react-native/display.js";
import { newMedia, videoOf } from "./react-native/media.js";
import type { Media } from "./react-native/media.js";
import type { NativeModules } from "./react-native/modules.js";
import { startPushes } from "./react-native/pushes.js";
import type { PushApps } from "./react-native/pushes.js";
import { newScreen } from "./react-native/screen.js";
import { serviceUpdates } from "./react-native/service.js";
import { warnOfUnknownOptions } from "./wire/options.js";
import type { RingfleetError } from "./wire/outcome.js";

export type { NativeModules, PushApps };

export interface PhoneOptions {
  push?: PushApps;
  /** The texts of notifications. The defaults are "Missed call" and "Call in progress". */
  texts?: { missed?: string; inProgress?: string };
  /** Gets failed logins and registrations, and the reason why a call had to be ended. The default logs them. */
  onError?: (error: unknown) => void;
}

export interface PhoneState {
  /** The call to show. The other properties belong to it. */
  readonly call: Call | undefined;
  readonly muted: boolean;
  readonly speaker: boolean;
  /** The values for the property `streamURL` of an `RTCView`. They are undefined while there is no picture. */
  readonly localVideo: string | undefined;
  readonly remoteVideo: string | undefined;
  /** In a group: the videos of the members, by user. `remoteVideo` is the first of them. */
  readonly memberVideos?: ReadonlyMap<string, string>;
}

export interface Phone {
  /** Pass `subscribe` and `getState` to React's `useSyncExternalStore`. */
  readonly subscribe: (listener: () => void) => () => void;
  readonly getState: () => PhoneState;
  setMuted(muted: boolean): void;
  setSpeaker(on: boolean): void;
  /** Turns the camera of a video call on or off. */
  setCamera(on: boolean): void;
  switchCamera(): void;
  /** Ends the calls, removes the push registration and logs out. The next user needs a new client and a new phone. */
  signOut(): Promise<void>;
}

/** The API level from which an app needs a permission for the local network. */
const android17 = 37;

/**
 * Shows the calls of a client on the system's screen, connects their media, and logs in whenever the app comes to the
 * foreground. Call it while the app's entry file loads, because a push starts the app without any component. It turns
 * on the client's options `groups` and `joinable`, unless the app has set them to false.
 */
export function startPhone(client: Client, modules: NativeModules, options: PhoneOptions = {}): Phone {
  const { push = {}, texts = {}, onError = (error) => console.error("ringfleet:", error) } = options;
  warnOfUnknownOptions("startPhone", options, ["push", "texts", "onError"]);
  warnOfUnknownOptions("startPhone's push", push, ["ios", "android", "sandbox"]);
  announceScreen(client);
  const { AppState, Calls, Notifications, PermissionsAndroid, Platform } = modules;
  const media = new Map<Call | undefined, Media>();
  const listeners = new Set<() => void>();
  /** The pushes whose tasks have not returned. */
  const openPushes = new Set<Push>();
  let speaker = false;
  let state: PhoneState;
  let signedOut = false;
  /** Whether `onError` has got a failed attempt of the current login. */
  let hasReportedAttempt = false;

  /** A second notification with the same identifier replaces the first. */
  const showMissed = (identifier: string, body: string) =>
    Notifications.scheduleNotificationAsync({
      identifier,
      content: { title: texts.missed ?? "Missed call", body },
      trigger: null,
    }).catch(onError);

  const follow = (call: Call) => {
    if (media.has(call)) return;
    const own = newMedia(call, modules, refresh, onError);
    media.set(call, own);
    void call.ended.then(() => {
      own.update();
      media.delete(call);
      if (call.direction === "incoming" && endReason(call) === "unanswered")
        void showMissed(call.callUuid, titleOf(call));
    });
  };

  const change = (apply: (call: Call) => void) => {
    if (state.call) apply(state.call);
    refresh();
  };

  const screen = newScreen(client, Calls, onError);

  const isDeclining = () => Array.from(openPushes).some((data) => !!pendingDecline(data));
  const need = () => {
    if (!client.calls.length) return isDeclining() ? "timers" : "nothing";
    return client.calls.some((call) => media.get(call)?.local) ? "microphone" : "timers";
  };
  const updateService = serviceUpdates(modules, need, texts.inProgress ?? "Call in progress", onError);
  const needsAudio = () => client.calls.some((call) => !rings(call) && !isOver(call));
  const audio = newAudio(modules, needsAudio, onError);
  const showsVideo = () => !!state.call?.video && !rings(state.call);
  const updateDisplay = displayUpdates(modules, showsVideo, onError);

  function refresh() {
    audio.update();
    client.calls.forEach(follow);
    media.forEach((each) => each.update());
    const call = foremost(client.calls);
    const { local } = media.get(call) ?? {};
    const muted = !!call?.muted;
    const memberVideos = new Map<string, string>();
    for (const member of call?.members.filter(isSeated) ?? []) {
      const url = media.get(call)?.videoUrl(member);
      if (url) memberVideos.set(member.user, url);
    }
    const [remoteVideo] = memberVideos.values();
    state = { call, muted, speaker, remoteVideo, localVideo: videoOf(local)?.enabled ? local!.toURL() : undefined };
    if (call?.groupId) state = { ...state, memberVideos };
    void screen.update();
    void updateService();
    updateDisplay();
    listeners.forEach((listener) => listener());
  }

  /**
   * Returns only when no call is left and the decline of this push needs no further attempt. If a push has started the
   * app and no activity exists, Expo destroys the JavaScript 2 s after the last task has returned, even while our service
   * runs (TaskService.java of expo-task-manager).
   */
  const receivePush = async (data: Push) => {
    if (data.kind === "ring") expectCall(client, data);
    else if (data.missed === "true" && data.call_uuid && (!client.user || data.callee === client.user))
      await showMissed(data.call_uuid, pushTitle(data));
    openPushes.add(data);
    while (client.calls.length || pendingDecline(data)) await (client.calls[0]?.ended ?? pendingDecline(data));
    openPushes.delete(data);
    await Promise.all([screen.update(), updateService()]);
  };

  /** A login in the background could log out the device on which the user talks, so `client.expect` decides there. */
  const followApp = () => {
    const { currentState } = AppState;
    media.forEach((each) => each.update());
    updateDisplay();
    if (currentState === "background") client.suspend();
    if (currentState !== "active" || signedOut) return;
    client.resume();
    if (client.connection === "disconnected") logIn().catch(loginFailed);
    void updateService();
  };
  const logIn = async () => {
    hasReportedAttempt = false;
    // The node may be in the local network, so the question cannot wait for the login.
    await Promise.all([client.login(), askForLocalNetwork()]);
    await askForNotifications();
  };
  const loginFailed = (error: RingfleetError) => error.code === "LOGGED_OUT" || onError(error);
  /** A retry that fails again is not reported. */
  const attemptEnded = (connection: string, error?: RingfleetError) => {
    if (connection !== "connecting" || !error || hasReportedAttempt) return;
    hasReportedAttempt = true;
    onError(error);
  };
  let askedForNetwork: Promise<unknown> | undefined;
  /** Android shows no question unless the manifest has the permission, which the config plugin decides. */
  const askForLocalNetwork = async () => {
    if (Platform.OS !== "android" || Number(Platform.Version ?? 0) < android17) return;
    await (askedForNetwork ??= PermissionsAndroid?.request("android.permission.ACCESS_LOCAL_NETWORK").catch(onError));
  };
  let asked: Promise<unknown> | undefined;
  const askForNotifications = () => (asked ??= Notifications.requestPermissionsAsync());

  const subscriptions = [
    { remove: client.on("call", refresh) },
    { remove: client.on("change", refresh) },
    { remove: client.on("connection", attemptEnded) },
    { remove: screen.stop },
    { remove: audio.stop },
    Calls.addAudioRouteChangedListener(({ currentRoute }) => {
      speaker = currentRoute.outputs.some(({ portType }) => portType === "builtInSpeaker");
      refresh();
    }),
  ];
  const appState = AppState.addEventListener("change", followApp);
  const stopPushes = startPushes(client, modules, push, receivePush, onError);
  refresh();
  followApp();

  return {
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    getState: () => state,
    setMuted: (muted) => change((call) => call.mute(muted)),
    setSpeaker: (on) => Calls.setAudioSessionPortOverride(on),
    setCamera: (on) => change((call) => call.setCameraOff(!on)),
    switchCamera: () => void media.get(state.call)?.switchCamera().catch(onError),
    async signOut() {
      signedOut = true;
      appState.remove();
      client.calls.forEach((call) => void call.hangUp());
      // The removal of the registration would wait for a login that keeps failing.
      if (client.connection === "connecting" && hasReportedAttempt) await client.logout();
      await stopPushes().catch(onError);
      await client.logout();
      refresh();
      subscriptions.forEach((subscription) => subscription.remove());
    },
  };
}
