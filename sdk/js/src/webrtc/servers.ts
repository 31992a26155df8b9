/**
 * Gives a connection the node's STUN and TURN servers.
 *
 * @module
 */

import type { Call } from "../calls/call.js";

/**
 * Returns a function that brings the servers and their credentials up to date. It resolves to false if no node has
 * answered. A connection that has servers of the app is left alone.
 */
export function serverUpdates(call: Call, connection: RTCPeerConnection, wanted?: boolean): () => Promise<boolean> {
  // react-native-webrtc cannot return its configuration.
  const current = () => (connection as Partial<RTCPeerConnection>).getConfiguration?.();
  const ask = () => call.iceConfiguration().catch(() => undefined);
  const isWanted = () => wanted ?? (!!current() && !current()!.iceServers?.length);
  let applied = "";

  if (isWanted()) void ask(); // the answer is then ready at the accept
  return async () => {
    if (!applied && !isWanted()) return true;
    const configuration = await ask();
    const text = JSON.stringify(configuration);
    if (configuration?.iceServers.length && text !== applied && connection.signalingState !== "closed") {
      connection.setConfiguration({ ...current(), ...configuration });
      applied = text;
    }
    return !!configuration;
  };
}
