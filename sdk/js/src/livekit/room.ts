/**
 * The part of livekit-client that this package uses.
 *
 * @module
 */

import type { Report } from "../webrtc/stats.js";

export const roomEvents = [
  "connectionStateChanged",
  "participantConnected",
  "participantDisconnected",
  "localTrackPublished",
  "trackPublished",
  "trackMuted",
  "trackUnmuted",
] as const;

export interface Publication {
  readonly source?: string;
  readonly track?:
    | { readonly kind?: string; readonly mediaStreamTrack?: unknown; getRTCStatsReport?(): Promise<Report | undefined> }
    | undefined;
}

export interface LocalPublication extends Publication {
  readonly source: string;
  readonly isMuted: boolean;
  pauseUpstream(): Promise<unknown>;
  resumeUpstream(): Promise<unknown>;
}

export interface RemotePublication extends Publication {
  readonly isDesired: boolean;
  setSubscribed(subscribed: boolean): void;
}

/** The members of livekit-client's `Room` that `connectRoom` uses. */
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
