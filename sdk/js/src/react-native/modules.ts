/**
 * The parts of the native modules that the phone uses. The app passes the modules in, so this package depends on none of
 * them. The type check of examples/react-native compares these declarations with the real ones.
 *
 * @module
 */

import type { PeerConnection } from "../webrtc/connect.js";

export interface NativeModules {
  /** These three are from react-native. Without `PermissionsAndroid` the phone does not ask for the local network. */
  readonly Platform: { readonly OS: string; readonly Version?: number | string };
  readonly PermissionsAndroid?: { request(permission: string): Promise<unknown> };
  readonly AppState: {
    readonly currentState: string | null | undefined;
    addEventListener(type: "change", listener: () => void): Subscription;
  };
  /** expo-callkit-telecom */
  readonly Calls: Calls;
  /** `@livekit/react-native-webrtc`, which expo-callkit-telecom requires. It needs no LiveKit server. */
  readonly WebRTC: {
    readonly RTCPeerConnection: new () => Connection;
    readonly mediaDevices: { getUserMedia(constraints: { audio: boolean; video: boolean }): Promise<Stream> };
    registerGlobals?(): void;
    readonly RTCAudioSession?: { audioSessionDidActivate(): void; audioSessionDidDeactivate(): void };
    readonly AudioDeviceModule?: {
      setEngineAvailability?(availability: { isInputAvailable: boolean; isOutputAvailable: boolean }): Promise<void>;
    };
  };
  /** expo-notifications */
  readonly Notifications: {
    requestPermissionsAsync(): Promise<unknown>;
    registerTaskAsync(name: string): Promise<unknown>;
    scheduleNotificationAsync(request: {
      identifier: string;
      content: { title: string; body: string };
      trigger: null;
    }): Promise<unknown>;
  };
  /** expo-task-manager */
  readonly TaskManager: { defineTask(name: string, task: (body: { data: unknown }) => Promise<void>): void };
  /** The default export of react-native-background-actions. */
  readonly BackgroundActions: {
    start(task: () => Promise<void>, options: ServiceOptions): Promise<void>;
    stop(): Promise<void>;
  };
  /** expo-keep-awake. Without it the display may sleep during a video call. */
  readonly KeepAwake?: {
    activateKeepAwakeAsync(tag: string): Promise<void>;
    deactivateKeepAwake(tag: string): Promise<void>;
  };
}

export interface Subscription {
  remove(): void;
}

export interface ServiceOptions {
  taskName: string;
  taskTitle: string;
  taskDesc: string;
  taskIcon: { name: string; type: string };
  foregroundServiceType: ("phoneCall" | "microphone")[];
}

export interface Track {
  readonly kind: string;
  enabled: boolean;
  applyConstraints(constraints: { facingMode?: string }): Promise<void>;
}

export interface Stream {
  readonly id?: string;
  getTracks(): Track[];
  toURL(): string;
  release(): void;
}

export interface Connection extends PeerConnection {
  ontrack: unknown;
  addTrack(track: Track, stream: Stream): unknown;
}

export interface Participant {
  id: string;
  displayName?: string;
  avatarUrl?: string;
}

export interface IncomingEvent {
  eventId: string;
  serverCallId: string;
  hasVideo: boolean;
  caller: Participant;
  metadata?: Record<string, unknown>;
}

/** A call on the system's screen. The module chooses the id. */
export interface SystemCall {
  id: string;
  incomingCallEvent?: IncomingEvent;
}

export type EndReason = "failed" | "remoteEnded" | "unanswered" | "answeredElsewhere" | "declinedElsewhere";

type Listen<Event> = (listener: (event: Event) => void) => Subscription;

export interface Calls {
  getActiveCallSession(): Promise<SystemCall | null>;
  reportIncomingCall(event: IncomingEvent): Promise<void>;
  startOutgoingCall(recipient: Participant, options: { hasVideo: boolean }): Promise<string>;
  answerCall(id: string): Promise<void>;
  fulfillIncomingCallConnected(requestId: string): Promise<void>;
  reportOutgoingCallConnected(id: string): Promise<void>;
  reportCallEnded(id: string, reason: EndReason): Promise<void>;
  setMuted(id: string, muted: boolean): Promise<void>;
  setHeld(id: string, held: boolean): Promise<void>;
  setAudioSessionPortOverride(speaker: boolean): void;
  getAudioSession?(): { isActive: boolean };
  addAudioSessionActivatedListener?: Listen<unknown>;
  addAudioSessionDeactivatedListener?: Listen<unknown>;
  registerVoIPPush(): void;
  getVoIPPushToken(): { token: string } | null;
  addVoIPPushTokenUpdatedListener: Listen<unknown>;
  addCallSessionAddedListener: Listen<{ session: SystemCall }>;
  addCallSessionRemovedListener: Listen<{ id: string }>;
  addIncomingCallReportedListener: Listen<{ id: string }>;
  addOutgoingCallStartedListener: Listen<{ id: string }>;
  addCallAnsweredListener: Listen<{ id: string; requestId: string }>;
  addCallEndedListener: Listen<{ id: string }>;
  addSetMutedActionListener: Listen<{ id: string; isMuted: boolean }>;
  addSetHeldActionListener: Listen<{ id: string; isOnHold: boolean }>;
  addAudioRouteChangedListener: Listen<{ currentRoute: { outputs: { portType: string }[] } }>;
}
