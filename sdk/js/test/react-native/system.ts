/**
 * A model of expo-callkit-telecom 0.4, from its Swift and Kotlin sources. The module chooses the ids, echoes the app's
 * reports as events, and keeps only the last event of a few kinds for a program that does not listen yet. Its calls
 * belong to the process, so they outlive the JavaScript.
 */

import type { Calls, IncomingEvent, Participant, SystemCall } from "../../src/react-native/modules.js";

export interface Session extends SystemCall {
  name: string | undefined;
  video: boolean;
  status: "requesting" | "ringing" | "connecting" | "connected";
  muted?: boolean;
  held?: boolean;
}

const keptEvents = ["reported", "answered", "token", "activated", "deactivated"];

/**
 * Android drops an app's call to an emergency number. The module makes a SIP address of the id, which Android never
 * takes for such a number (`participantUri`, and `EmergencyNumberTracker.isEmergencyNumber`).
 */
const isEmergency = ({ phoneNumber }: Participant & { phoneNumber?: string }) => phoneNumber === "112";

export function newSystem(android: boolean) {
  const listeners = new Map<string, (event: never) => void>();
  const kept = new Map<string, object>();
  let lastId = 0;
  let token: string | undefined;

  const emit = (name: string, event: object) => {
    if (listeners.has(name)) void Promise.resolve().then(() => listeners.get(name)?.(event as never));
    else if (keptEvents.includes(name)) kept.set(name, event);
  };
  const on = (name: string) => (listener: (event: never) => void) => {
    listeners.set(name, listener);
    if (kept.has(name)) emit(name, kept.get(name)!);
    kept.delete(name);
    return { remove: () => void listeners.delete(name) };
  };
  const native =
    <A extends unknown[], R>(f: (...args: A) => R) =>
    (...args: A) =>
      Promise.resolve().then(() => f(...args));
  const set = (id: string, values: Partial<Session>) =>
    void Object.assign(self.sessions.find((session) => session.id === id) ?? {}, values);

  const setAudio = (active: boolean) => {
    if (active === self.audioActive) return;
    self.audioActive = active;
    emit(active ? "activated" : "deactivated", {});
  };
  /** The audio is active while a call has started and is not held. */
  const followAudio = () => {
    const isLive = ({ status, held, incomingCallEvent }: Session) =>
      !held && (status === "connected" || (status === "connecting" && !incomingCallEvent));
    setAudio(!self.delaysAudio && self.sessions.some(isLive));
  };

  const add = (peer: Participant, video: boolean, incomingCallEvent?: IncomingEvent) => {
    const name = peer.displayName;
    if (self.sessions.length && (android || !incomingCallEvent)) throw new Error("A call session already exists");
    if (self.refuses && !android) throw new Error("CallKit has refused the call");
    const id = `${++lastId}`;
    self.sessions.push({ id, name, video, incomingCallEvent, status: incomingCallEvent ? "ringing" : "requesting" });
    emit("added", { session: self.sessions.at(-1) });
    self.work.push(() => {
      if (self.refuses || (android && isEmergency(peer))) self.end(id);
      else if (incomingCallEvent) emit("reported", { id });
      else {
        set(id, { status: "connecting" });
        emit("started", { id });
      }
    });
    return id;
  };
  const remove = (id: string) => {
    self.sessions = self.sessions.filter((session) => session.id !== id);
    emit("removed", { id });
  };

  const calls: Calls = {
    getActiveCallSession: native(() => self.sessions[0] ?? null),
    reportIncomingCall: native((event) => void add(event.caller, event.hasVideo, event)),
    startOutgoingCall: native((peer, { hasVideo }) => add(peer, hasVideo)),
    answerCall: native((id) => {
      set(id, { status: "connecting" });
      emit("answered", { id, requestId: `request ${id}` });
    }),
    fulfillIncomingCallConnected: native((request) => set(request.slice(8), { status: "connected" })),
    reportOutgoingCallConnected: native((id) => set(id, { status: "connected" })),
    reportCallEnded: native((id, reason) => {
      self.reasons.push(reason);
      remove(id);
    }),
    setMuted: native((id, isMuted) => {
      set(id, { muted: isMuted });
      emit("muted", { id, isMuted });
    }),
    setHeld: native((id, isOnHold) => {
      set(id, { held: isOnHold });
      emit("held", { id, isOnHold });
    }),
    setAudioSessionPortOverride: (speaker) =>
      emit("route", { currentRoute: { outputs: [{ portType: speaker ? "builtInSpeaker" : "builtInReceiver" }] } }),
    getAudioSession: () => ({ isActive: self.audioActive }),
    addAudioSessionActivatedListener: on("activated"),
    addAudioSessionDeactivatedListener: on("deactivated"),
    registerVoIPPush: () => self.work.push(() => self.newToken("first")),
    getVoIPPushToken: () => (token ? { token } : null),
    addVoIPPushTokenUpdatedListener: on("token"),
    addCallSessionAddedListener: on("added"),
    addCallSessionRemovedListener: on("removed"),
    addIncomingCallReportedListener: on("reported"),
    addOutgoingCallStartedListener: on("started"),
    addCallAnsweredListener: on("answered"),
    addCallEndedListener: on("ended"),
    addSetMutedActionListener: on("muted"),
    addSetHeldActionListener: on("held"),
    addAudioRouteChangedListener: on("route"),
  };

  const self = {
    /** The user's actions on the screen have the same effects as the app's requests. */
    calls,
    audioActive: false,
    delaysAudio: false,
    /** Lets the system do its pending work. */
    run() {
      self.work.splice(0).forEach((work) => work());
      followAudio();
    },
    forgetListeners: () => listeners.clear(),
    sessions: [] as Session[],
    reasons: [] as string[],
    refuses: false,
    /** The system does this work some time after a request has returned. */
    work: [] as (() => void)[],
    end(id: string) {
      emit("ended", { id });
      remove(id);
    },
    /** A timeout or a reset of CallKit. */
    remove,
    newToken(next: string) {
      emit("token", { token: (token = next) });
    },
  };
  return self;
}
