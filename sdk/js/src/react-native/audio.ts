/**
 * Lets WebRTC use the audio device on iOS only while CallKit has activated the audio session.
 *
 * expo-callkit-telecom reports the activation to the pod WebRTC-SDK, but since 144.2 the WebRTC module uses the pod
 * LiveKitWebRTC. So the report has to go through JavaScript.
 *
 * @module
 */

import type { NativeModules } from "./modules.js";

export interface Audio {
  /** Call it when a call has changed, and before its media starts. */
  update(): void;
  stop(): void;
}

export function newAudio(
  { Platform, Calls, WebRTC }: NativeModules,
  needsAudio: () => boolean,
  onError: (error: unknown) => void,
): Audio {
  if (Platform.OS !== "ios") return { update: () => undefined, stop: () => undefined };
  // Otherwise each step of the audio engine waits 2 s for an answer from JavaScript (AudioDeviceModuleObserver.m).
  WebRTC.registerGlobals?.();
  let wasActive = false;
  let wasAvailable = true;

  const update = () => {
    // The events do not tell the state, because the module repeats the last one of each kind for a new listener.
    const active = Calls.getAudioSession?.().isActive;
    if (active === undefined) return;
    if (active && !wasActive) WebRTC.RTCAudioSession?.audioSessionDidActivate();
    if (!active && wasActive) WebRTC.RTCAudioSession?.audioSessionDidDeactivate();
    wasActive = active;

    const available = active || !needsAudio(); // until the user dials or answers, the app may use WebRTC without CallKit
    if (available === wasAvailable) return;
    wasAvailable = available;
    const availability = { isInputAvailable: available, isOutputAvailable: available };
    WebRTC.AudioDeviceModule?.setEngineAvailability?.(availability).catch(onError);
  };

  const subscriptions = [
    Calls.addAudioSessionActivatedListener?.(update),
    Calls.addAudioSessionDeactivatedListener?.(update),
  ];
  return { update, stop: () => subscriptions.forEach((subscription) => subscription?.remove()) };
}
