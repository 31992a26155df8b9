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

export function newDevice(OS: string, currentState = "active") {
  const system = newSystem(OS === "android");
  const app = new EventTarget();
  const AppState = {
    currentState,
    addEventListener(type: string, listener: () => void) {
      app.addEventListener(type, listener);
      return { remove: () => app.removeEventListener(type, listener) };
    },
  };
  let pushTask: (body: { data: unknown }) => Promise<void>;
  let starting = false;

  const getUserMedia = ({ video }: { video: boolean }) => {
    const kinds = ["audio", ...(video ? ["video"] : [])].filter((kind) => kind !== self.denied);
    const tracks = kinds.map((kind): Track => ({ kind, enabled: true, applyConstraints: () => Promise.resolve() }));
    if (!tracks.length) return Promise.reject(new Error("Permission denied."));
    self.tracks.push(...tracks);
    const release = () => (self.tracks = self.tracks.filter((track) => !tracks.includes(track)));
    return Promise.resolve({ getTracks: () => tracks, toURL: () => "local", release });
  };

  const modules: NativeModules = {
    Platform: { OS },
    AppState,
    Calls: system.calls,
    WebRTC: { RTCPeerConnection: Connection, mediaDevices: { getUserMedia } },
    Notifications: {
      requestPermissionsAsync: () => Promise.resolve(),
      registerTaskAsync: () => Promise.resolve(),
      scheduleNotificationAsync: ({ identifier, content }) =>
        Promise.resolve(self.missed.set(identifier, content.body)),
    },
    TaskManager: { defineTask: (_, task) => (pushTask = task) },
    BackgroundActions: {
      start(task, { foregroundServiceType: types }) {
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
  };

  const self = {
    modules,
    system,
    /** The open microphones and cameras. */
    tracks: [] as Track[],
    denied: "",
    missed: new Map<string, string>(),
    /** The types of the foreground service, while its headless task runs. */
    service: "",
    crashes: [] as string[],
    /** Lets the system do its pending work. */
    run: () => system.work.splice(0).forEach((work) => work()),
    timersFire: (): boolean => AppState.currentState === "active" || !!self.service,
    enter(state: string) {
      AppState.currentState = state;
      app.dispatchEvent(new Event("change"));
    },
    push(data: Record<string, string>) {
      const { invitation = "test", caller = "test", caller_name: displayName } = data;
      const ids = { eventId: invitation, serverCallId: invitation, caller: { id: caller, displayName } };
      if (OS === "android") void pushTask({ data: { data } });
      else void system.calls.reportIncomingCall({ ...ids, hasVideo: !!data.video, metadata: data });
    },
  };
  return self;
}
