/**
 * Connects a call to WebRTC.
 *
 * @module
 */

export { connect } from "./webrtc/connect.js";
export type { ConnectOptions, PeerConnection } from "./webrtc/connect.js";
export { isSignal } from "./webrtc/signals.js";
