/**
 * Gives a connection the node's STUN and TURN servers.
 *
 * @module
 */

import type { Call, IceConfiguration } from "../calls/call.js";
import { mustUseRelay } from "../calls/ice.js";

export interface ServerUpdates {
  /** Brings the servers and their credentials up to date. Resolves to false if no node has answered. */
  update(): Promise<boolean>;
  /** Whether a relay has arrived after the connection gathered its candidates. Only an ICE restart uses that relay. */
  hasUnusedRelay(): boolean;
}

const relaysOf = ({ iceServers }: IceConfiguration) =>
  iceServers.flatMap(({ urls }) => urls).filter((url) => /^turns?:/i.test(url));

/**
 * A connection that has servers of the app keeps them. It still uses only their relays if the call demands that. In
 * react-native-webrtc a new policy would erase those servers, so such a call gets the node's servers instead.
 */
export function serverUpdates(call: Call, connection: RTCPeerConnection, wanted?: boolean): ServerUpdates {
  // react-native-webrtc cannot return its configuration.
  const current = () => (connection as Partial<RTCPeerConnection>).getConfiguration?.();
  const ask = () => call.iceConfiguration().catch(() => undefined);
  const isWanted = () => wanted ?? (!!current() && !current()!.iceServers?.length);
  /** ICE's user name fragment changes with each restart, so it identifies one gathering of candidates. */
  const gathering = () => connection.localDescription?.sdp.match(/a=ice-ufrag:(\S+)/)?.[1];
  let applied = "";
  /** The TURN URLs in the node's last answer. */
  let relays: string[] = [];
  /** The last gathering that lacked one of these relays. */
  let outdated: string | undefined;

  if (isWanted()) void ask(); // the answer is then ready at the accept
  const update = async () => {
    if (!applied && !isWanted()) {
      const relayOnly = await mustUseRelay(call);
      if (!relayOnly || connection.signalingState === "closed") return true;
      const own = current();
      if (own) {
        connection.setConfiguration({ ...own, iceTransportPolicy: "relay" });
        return true;
      }
    }
    const configuration = await ask();
    if (!configuration || connection.signalingState === "closed") return !!configuration;
    if (relaysOf(configuration).some((url) => !relays.includes(url))) outdated = gathering();
    relays = relaysOf(configuration);
    const text = JSON.stringify(configuration);
    const saysSomething = configuration.iceServers.length > 0 || !!configuration.iceTransportPolicy;
    if (saysSomething && text !== applied) {
      connection.setConfiguration({ ...current(), ...configuration });
      applied = text;
    }
    return true;
  };
  return { update, hasUnusedRelay: () => !!outdated && outdated === gathering() };
}
