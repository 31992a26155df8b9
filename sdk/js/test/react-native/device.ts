/** A model of a phone with React Native and the native modules, from their sources. */

import type { NativeModules, Track } from "../../src/react-native/modules.js";
import { newSystem } from "./system.js";

/** A connection that finds a path at once. Like the library's, it has no getConfiguration. */
export class Connection extends EventTarget {
  signalingState = "stable";
  connectionState = "new";
  localDescription?: { sdp: string };
  ontrack: unknown;
  addTrack = () => undefined;
  getSenders = () => [];
  restartIce = () => undefined;
  setConfiguration = () => undefined;
  close = () => void (this.signalingState = "closed");
  setLocalDescription = () => Promise.resolve((this.localDescription = { sdp: "v=0" }));
  setRemoteDescription() {
    this.connectionState = "connected";
    this.dispatchEvent(new Event("connectionstatechange"));
  }
}

/** Starts the app's JavaScript, and returns the function that destroys it. */
export type Program = () => () => void;

/** Without a program, the test itself is the JavaScript, and it runs from the start. */
export function newDevice(OS: string, currentState = "active", program?: Program) {
  const android = OS === "android";
  const system = newSystem(android);
  const appListeners = new Set<() => void>();
  const AppState = {
    currentState,
    addEventListener(_: string, listener: () => void) {
      appListeners.add(listener);
      return { remove: () => void appListeners.delete(listener) };
    },
  };
  let pushTask: (body: { data: unknown }) => Promise<void>;
  let starting = false;
  let destroy = program ? undefined : () => undefined as unknown;
  let hasWindow = currentState === "active";
  /** Whether Expo has started the JavaScript for a task, and has not given it up yet. */
  let headless = false;
  const awakeTags = new Set<string>();
  /** The audio of the WebRTC module on iOS, which shares nothing with the framework that the call module links. */
  const engine = { available: true, activations: 0, answersHooks: false };

  const getUserMedia = ({ video }: { video: boolean }) => {
    const kinds = ["audio", ...(video ? ["video"] : [])].filter((kind) => kind !== self.denied);
    const tracks = kinds.map((kind): Track => ({ kind, enabled: true, applyConstraints: () => Promise.resolve() }));
    if (!tracks.length) return Promise.reject(new Error("Permission denied."));
    self.tracks.push(...tracks);
    const release = () => (self.tracks = self.tracks.filter((track) => !tracks.includes(track)));
    return Promise.resolve({ getTracks: () => tracks, toURL: () => "local", release });
  };

  /** On Android the flag belongs to the activity, but the tags belong to the JavaScript (`ExpoKeepAwakeManager`). */
  const withWindow = async (change: () => void) => {
    await Promise.resolve();
    if (android && !hasWindow) throw new Error("The current activity is no longer available");
    change();
  };

  const modules: NativeModules = {
    Platform: { OS, Version: android ? 37 : "27.0" },
    PermissionsAndroid: { request: (permission) => Promise.resolve(self.requested.push(permission)) },
    AppState,
    Calls: system.calls,
    WebRTC: {
      RTCPeerConnection: Connection,
      mediaDevices: { getUserMedia },
      registerGlobals: () => void (engine.answersHooks = true),
      RTCAudioSession: {
        audioSessionDidActivate: () => void (engine.activations += 1),
        audioSessionDidDeactivate: () => void (engine.activations -= 1),
      },
      AudioDeviceModule: {
        setEngineAvailability({ isInputAvailable }) {
          if (android) return Promise.reject(new Error("AudioDeviceModule is only available on iOS/macOS"));
          engine.available = isInputAvailable;
          return Promise.resolve();
        },
      },
    },
    Notifications: {
      requestPermissionsAsync: () => Promise.resolve(),
      registerTaskAsync: () => Promise.resolve(),
      scheduleNotificationAsync: ({ identifier, content }) =>
        Promise.resolve(self.missed.set(identifier, content.body)),
    },
    TaskManager: { defineTask: (_, task) => (pushTask = task) },
    BackgroundActions: {
      start(task, { foregroundServiceType: types }) {
        if (self.refusal === "throws") return Promise.reject(new Error("ForegroundServiceStartNotAllowedException"));
        if (self.refusal === "silent") return Promise.resolve();
        if (types.includes("microphone") && (AppState.currentState !== "active" || self.denied === "audio"))
          self.crashes.push("SecurityException");
        starting = true;
        system.work.push(() => {
          [starting, self.service] = [false, types.join()];
          void task();
        });
        return Promise.resolve();
      },
      stop() {
        if (starting) self.crashes.push("ForegroundServiceDidNotStartInTimeException");
        self.service = "";
        return Promise.resolve();
      },
    },
    KeepAwake: {
      activateKeepAwakeAsync: (tag) =>
        withWindow(() => {
          if (!awakeTags.size) self.displayStaysOn = true;
          awakeTags.add(tag);
        }),
      deactivateKeepAwake: (tag) =>
        withWindow(() => {
          if (awakeTags.delete(tag) && !awakeTags.size) self.displayStaysOn = false;
        }),
    },
  };

  const launch = () => void (destroy ??= program!());

  const destroyRuntime = () => {
    destroy?.();
    destroy = undefined;
    appListeners.clear();
    awakeTags.clear();
    system.forgetListeners();
    Object.assign(engine, { available: true, answersHooks: false });
    Object.assign(self, { tracks: [], openTasks: 0 });
  };

  const self = {
    modules,
    system,
    engine,
    /** The open microphones and cameras. */
    tracks: [] as Track[],
    denied: "",
    /** The permissions that the app has asked Android for. */
    requested: [] as string[],
    missed: new Map<string, string>(),
    /** The types of the foreground service, while its headless task runs. */
    service: "",
    /** Android refuses a service either in `startForegroundService`, or later in `startForeground`. */
    refusal: undefined as "throws" | "silent" | undefined,
    /** The tasks of expo-task-manager that have not returned. */
    openTasks: 0,
    displayStaysOn: false,
    crashes: [] as string[],
    run: system.run,
    isRunning: () => !!destroy,
    timersFire: (): boolean => !android || AppState.currentState === "active" || !!self.service || self.openTasks > 0,
    microphoneIsOn: (): boolean => engine.available && self.tracks.some(({ kind }) => kind === "audio"),
    /** On iOS each hook of the audio engine that nobody answers delays the sound by 2 s. */
    hasSound: (): boolean => self.microphoneIsOn() && (android || (engine.answersHooks && engine.activations === 1)),
    enter(state: string) {
      AppState.currentState = state;
      hasWindow ||= state === "active";
      appListeners.forEach((listener) => listener());
    },
    open() {
      launch();
      self.enter("active");
    },
    /** React Native's runtime belongs to the application, so it outlives the activity. */
    swipeAway() {
      hasWindow = self.displayStaysOn = false;
      self.enter("background");
    },
    kill() {
      destroyRuntime();
      self.swipeAway();
      self.service = "";
      system.sessions = [];
      headless = false;
    },
    /** Applies what the system and Expo do to an app that has been left alone for some seconds. */
    idle(seconds: number) {
      // Expo does not look at services or calls (`TaskService.notifyTaskFinished`, `RNHeadlessAppLoader`).
      if (headless && !self.openTasks && seconds >= 2) {
        headless = false;
        if (!hasWindow) destroyRuntime();
      }
      const isNeeded = AppState.currentState === "active" || !!self.service || system.sessions.length > 0;
      if (!isNeeded && seconds >= 10) self.kill();
    },
    push(data: Record<string, string>) {
      if (android) {
        headless ||= !destroy;
        launch();
        self.openTasks++;
        void pushTask({ data: { data } }).then(() => self.openTasks--);
        return;
      }
      // The module reports the call by itself. The code that our config plugin adds then starts the JavaScript.
      const { invitation = "test", caller = "test", caller_name: displayName } = data;
      const ids = { eventId: invitation, serverCallId: invitation, caller: { id: caller, displayName } };
      void system.calls.reportIncomingCall({ ...ids, hasVideo: !!data.video, metadata: data }).then(launch);
    },
  };
  return self;
}

export type Device = ReturnType<typeof newDevice>;
