/**
 * The login, call invitations, peer messages and presence of agora-rtm-sdk 1.x on a ringfleet server: an application
 * keeps its code, and gives `createInstance` the address of a node instead of an app id.
 *
 * @module
 */

import { randomKey } from "./invitations/table.js";
import type { InvitationRecord } from "./invitations/table.js";
import { checkId, checkText, checkUrls, maxChannel, maxText, repairText } from "./wire/check.js";
import { localStates, remoteStates, State } from "./invitations/machine.js";
import { newNodeEmitter } from "./rtm/node-emitter.js";
import type { NodeEmitter } from "./rtm/node-emitter.js";
import type { RingfleetError } from "./wire/outcome.js";
import { newPeerMessages } from "./calls/peer-messages.js";
import { decodeMessage, encodeMessage } from "./rtm/message.js";
import { maxSubscriptions, newSubscriptions } from "./rtm/presence.js";
import { addPrivateNames } from "./rtm/private-names.js";
import type {
  LocalInvitation,
  RemoteInvitation,
  RtmChannel,
  RtmClient,
  RtmClientEvents,
  RtmConfig,
  RtmMessage,
  RtmStatusCode,
} from "./rtm/types.js";
import { newSession } from "./session/session.js";
import type { ConnectionState as SessionState, SessionHost } from "./session/session.js";

export type {
  LocalInvitation,
  RemoteInvitation,
  RtmChannel,
  RtmClient,
  RtmConfig,
  RtmEvents,
  RtmMessage,
  RtmRawMessage,
  RtmStatusCode,
  RtmTextMessage,
} from "./rtm/types.js";

/** How long the events of a new invitation wait, so that listeners that are added after a render miss none. */
const listenTime = 50;

const notices = new Set<string>();

/** Warns once about a difference from agora-rtm-sdk. */
const warnOnce = (text: string) => {
  if (!notices.has(text)) console.warn(`ringfleet: ${text}`);
  notices.add(text);
};

const rtmError = (code: number, message: string) => Object.assign(new Error(message), { name: "RtmError", code });

/** Runs checks, and throws their error in the form of agora-rtm-sdk. */
const check = (code: number, checks: () => void) => {
  try {
    checks();
  } catch (error) {
    throw rtmError(code, (error as Error).message);
  }
};

/**
 * Warns about a method call that had no effect because it broke a rule of the invitation. The methods cannot report
 * this, because they return nothing.
 */
const warnRejected = (method: string, error: string | undefined) => {
  if (error) console.warn(`ringfleet: ${method}() has no effect: ${error}`);
};

/** Makes an object an emitter of its events. */
const withEvents = <T extends NodeEmitter<never>>(own: Omit<T, keyof NodeEmitter<never>>, added?: () => void): T =>
  Object.assign(own, newNodeEmitter<never>(added)) as unknown as T;

/** Emits the events of an invitation in order, starting when listenTime has passed. */
const delayedEmitter = <E>(emitter: NodeEmitter<E>) => {
  const from = Date.now() + listenTime;
  let queue = Promise.resolve();
  return (event: keyof E, ...args: unknown[]) => {
    queue = queue.then(() => {
      const wait = from - Date.now();
      return wait > 0 ? new Promise((resolve) => setTimeout(resolve, wait)) : undefined;
    });
    void queue.then(() => emitter.emit(event, ...args));
  };
};

/** The failure reasons of agora-rtm-sdk, by the codes of docs/codes.md. Any other code becomes UNKNOWN. */
const failures: Record<string, string> = {
  REMOTE_OFFLINE: "PEER_OFFLINE",
  REMOTE_NO_RESPONSE: "PEER_NO_RESPONSE",
  LOCAL_OFFLINE: "PEER_OFFLINE",
  ACCEPT_FAILURE: "ACCEPT_FAILURE",
  EXPIRE: "INVITATION_EXPIRE",
  NOT_LOGGED_IN: "NOT_LOGGEDIN",
};

const loginCodes: Record<string, number> = {
  UNAUTHORIZED: 5,
  TOKEN: 5,
  TIMEOUT: 9,
  UNREACHABLE: 9,
  LOGGED_OUT: 9,
  BAD_LOGIN: 3,
};

/**
 * The error codes of `sendMessageToPeer`, by the causes and codes of docs/codes.md. Any other error gets the code 1.
 */
const messageCodes: Record<string, number> = {
  TIMEOUT: 2,
  LIMIT_EXCEEDED: 5,
  INVALID_ARGUMENT: 6,
  MESSAGE_TEXT: 7,
  NOT_LOGGED_IN: 102,
  LOGGED_OUT: 102,
};

const noChannels = "ringfleet has no channels: it carries calls, and the media SDK has the rooms";

/** Returns methods that reject with their name and the reason. */
const unsupported = <Name extends string>(why: string, methods: Name[]) =>
  Object.fromEntries(
    methods.map((name) => [name, () => Promise.reject(rtmError(1, `${name}() is not supported: ${why}`))]),
  ) as Record<Name, () => Promise<never>>;

export function createInstance(address: string, config: RtmConfig = {}, ..._areaCodes: unknown[]): RtmClient {
  if (/^[\da-f]{32}$/i.test(address))
    throw rtmError(4, "that is an app id: pass the address of your ringfleet node, like wss://ring.example.com");
  let urls: string[] = [];
  check(4, () => (urls = checkUrls(address)));

  let token: string | undefined | Promise<string>;
  /** Set while a reconnect waits for a new token. */
  let giveToken: ((token: string) => void) | undefined;
  let loggedIn = false;
  let renewing = false;
  /** The listeners to the changes of invitations. */
  const observers = new WeakMap<InvitationRecord, () => void>();

  const connection = (state: SessionState, error?: RingfleetError) => {
    const code = error ? error.code : "";
    let next: RtmStatusCode.ConnectionState = state.toUpperCase() as Uppercase<SessionState>;
    let reason: RtmStatusCode.ConnectionChangeReason = "LOGIN";
    if (state === "connected") reason = "LOGIN_SUCCESS";
    else if (state === "reconnecting") reason = "INTERRUPTED";
    else if (state === "disconnected") {
      if (!error) reason = "LOGOUT";
      else if (!loggedIn) reason = loginCodes[code] === 9 ? "LOGIN_TIMEOUT" : "LOGIN_FAILURE";
      else {
        next = "ABORTED";
        reason = code === "REMOTE_LOGIN" ? code : code === "UNAUTHORIZED" ? "TOKEN_EXPIRED" : "BANNED_BY_SERVER";
      }
    }
    if (state === "connected") loggedIn = true;
    if (state === "connected") subscriptions.refresh();
    else if (state === "disconnected") subscriptions.clear();
    emit("ConnectionStateChanged", next, reason);
    if (code === "TOKEN_EXPIRED") awaitToken();
  };

  /** Asks the application for a new token. Reconnects wait for it. */
  const awaitToken = () => {
    token = new Promise((resolve) => {
      giveToken = resolve;
    });
    emit("TokenExpired");
  };

  const host: SessionHost = {
    urls,
    user: "",
    device: "rtm-" + randomKey(),
    WebSocket: config.WebSocket,
    retriesLogin: false,
    token: () => token,
    refused() {
      const renewable = client.listenerCount("TokenExpired") > 0;
      if (renewable) awaitToken();
      return renewable;
    },
    expiring: () => emit("TokenPrivilegeWillExpire"),
    observe: () => undefined,
    listening: () => client.listenerCount("RemoteInvitationReceived") > 0,
    changed(call) {
      let changed = observers.get(call);
      if (!changed && !call.caller) {
        const invitation = newRemote(call);
        emit("RemoteInvitationReceived", invitation);
      }
      changed = observers.get(call);
      if (changed) changed();
    },
    connection,
  };
  const session = newSession(host);
  const { invitations } = session;

  const messages = newPeerMessages(session, {
    listening: () => !config.sendMessageToPeer && client.listenerCount("MessageFromPeer") > 0,
    received: (text, from) => emit("MessageFromPeer", decodeMessage(text), from, { serverReceivedTs: Date.now() }),
  });

  const subscriptions = newSubscriptions(session.online, (changes) => emit("PeersOnlineStatusChanged", changes));

  const newRemote = (call: InvitationRecord): RemoteInvitation => {
    const reply = (accept: boolean) => {
      const response = accept ? invitation.response : repairText(invitation.response, maxText);
      check(1, () => checkText("response", response, maxText));
      warnRejected(accept ? "accept" : "refuse", invitations.reply(call, accept, response));
    };
    const invitation = withEvents<RemoteInvitation>({
      callerId: call.peer,
      content: call.content,
      channelId: call.channelId,
      response: "",
      get state() {
        return remoteStates[call.state] as RtmStatusCode.RemoteInvitationState;
      },
      accept: () => reply(true),
      refuse: () => reply(false),
    });
    const emit = delayedEmitter(invitation);
    observers.set(call, () => {
      const end = call.outcome;
      if (!end) return;
      if (end.outcome === "accepted") emit("RemoteInvitationAccepted");
      else if (end.outcome === "refused") emit("RemoteInvitationRefused");
      else if (end.outcome === "canceled") emit("RemoteInvitationCanceled", call.content, end.reason);
      else emit("RemoteInvitationFailure", failures[end.code] || "UNKNOWN", end.reason || end.code);
    });
    addPrivateNames(invitation);
    return invitation;
  };

  const methods: Omit<RtmClient, keyof NodeEmitter<never>> = {
    async login({ uid, token: given }) {
      session.reconnect(); // an app that a push has woken logs in again, and its connection may be dead
      if (session.state() !== "disconnected") throw rtmError(8, "logged in already: call logout() first");
      check(3, () => checkId("uid", `${uid}`));
      host.user = `${uid}`;
      token = given || undefined;
      giveToken = undefined;
      loggedIn = false;
      const attempt = { late: false };
      const timer = setTimeout(() => {
        attempt.late = true;
        void session.logout();
      }, 10000);
      try {
        await session.login();
      } catch (error) {
        const { code, cause, message } = error as RingfleetError;
        throw rtmError(
          cause === "TOKEN_EXPIRED" ? 6 : loginCodes[code] || 1,
          attempt.late ? "the node did not answer in time" : message,
        );
      } finally {
        clearTimeout(timer);
      }
    },

    async logout() {
      if (!loggedIn && session.state() === "disconnected") throw rtmError(102, "not logged in");
      loggedIn = false;
      await session.logout();
    },

    async renewToken(next) {
      if (!session.open()) throw rtmError(102, "not logged in");
      if (!next || typeof next !== "string") throw rtmError(2, "the token must be a string");
      if (giveToken) {
        giveToken(next);
        giveToken = undefined;
        token = next;
        return;
      }
      if (renewing) throw rtmError(4, "the node has not answered the last renewToken() yet");
      renewing = true;
      const { refused, retryAfterMs, cause } = await session.renew(next);
      renewing = false;
      if (refused) throw rtmError(retryAfterMs ? 4 : cause === "TOKEN_EXPIRED" ? 5 : 6, refused);
      token = next; // for the next login
    },

    createLocalInvitation(calleeId) {
      let call: InvitationRecord | undefined;
      let rang = false;
      const invitation = withEvents<LocalInvitation>({
        calleeId: `${calleeId}`,
        content: "",
        channelId: "",
        get response() {
          return call ? call.response : "";
        },
        get state() {
          return localStates[call ? call.state || State.Sent : 0] as RtmStatusCode.LocalInvitationState;
        },
        send() {
          if (call) {
            warnRejected("send", call.outcome ? "ALREADY_END" : "ALREADY_SENT");
            return;
          }
          const { content, channelId } = invitation;
          check(1, () => {
            checkId("calleeId", invitation.calleeId);
            checkText("content", content, maxText);
            checkText("channelId", channelId, maxChannel);
          });
          const emit = delayedEmitter(invitation);
          const sent = (call = invitations.invite(
            invitation.calleeId,
            content,
            channelId,
            undefined,
            30000,
            session.open() ? "" : "NOT_LOGGED_IN",
          ));
          observers.set(sent, () => {
            const end = sent.outcome;
            const answer = end && (end.outcome === "accepted" || end.outcome === "refused") && end;
            if (!rang && (answer || sent.state === State.Ringing)) {
              rang = true;
              emit("LocalInvitationReceivedByPeer");
            }
            if (answer)
              emit(
                answer.outcome === "accepted" ? "LocalInvitationAccepted" : "LocalInvitationRefused",
                answer.response,
              );
            else if (end && end.outcome === "canceled") emit("LocalInvitationCanceled", end.reason);
            else if (end && end.outcome === "failed")
              emit("LocalInvitationFailure", failures[end.code] || "UNKNOWN", end.reason || end.code);
          });
        },
        cancel() {
          warnRejected("cancel", call ? invitations.cancel(call) : "NOT_STARTED");
        },
      });
      addPrivateNames(invitation);
      return invitation;
    },

    async queryPeersOnlineStatus(peerIds) {
      const ids = peerIds.map(String);
      check(2, () => ids.forEach((id) => checkId("peerIds", id)));
      if (!session.open()) throw rtmError(102, "not logged in");
      try {
        const { online = [], unknown = [] } = await session.online(ids);
        // An invitation may still reach users whose state is unknown.
        return Object.fromEntries(ids.map((id) => [id, online.concat(unknown).includes(id)]));
      } catch (error) {
        const { code, message } = error as RingfleetError;
        if (code !== "UNAVAILABLE") throw rtmError(code === "LIMIT_EXCEEDED" ? 5 : code === "TIMEOUT" ? 4 : 2, message);
        warnOnce("this node cannot tell who is online: all users are reported as online");
        return Object.fromEntries(ids.map((id) => [id, true]));
      }
    },

    createMessage: <T extends RtmMessage>(message: Partial<T>) => message as T,

    async sendMessageToPeer(message, peerId, options) {
      if (config.sendMessageToPeer) return config.sendMessageToPeer(message, peerId);
      const peer = `${peerId as string | number}`;
      let text = "";
      check(6, () => checkId("peerId", peer));
      check(7, () => (text = encodeMessage(message)));
      if (options && "enableOfflineMessaging" in options && options.enableOfflineMessaging)
        warnOnce("enableOfflineMessaging has no effect: a message to an offline user is not stored");
      try {
        return { hasPeerReceived: await messages.send(peer, text) };
      } catch (error) {
        const { code, cause, message } = error as RingfleetError;
        const advice = cause === "PEER_MESSAGES_OFF" ? ": start it with --peer-messages" : "";
        throw rtmError(messageCodes[cause || ""] || messageCodes[code] || 1, message + advice);
      }
    },

    // eslint-disable-next-line @typescript-eslint/require-await -- errors are rejections
    async subscribePeersOnlineStatus(peerIds) {
      if (!Array.isArray(peerIds) || !peerIds.length) throw rtmError(2, "peerIds must be an array of user ids");
      const ids = peerIds.map(String);
      check(2, () => ids.forEach((id) => checkId("peerIds", id)));
      if (!session.open()) throw rtmError(102, "not logged in");
      const welcome = session.welcome();
      if (welcome && !welcome.maxPresenceUsers)
        throw rtmError(1, "this node cannot tell who is online: see its setting --presence-rate");
      if (!subscriptions.add(ids)) throw rtmError(6, `a client can subscribe to ${maxSubscriptions} users at most`);
    },

    unsubscribePeersOnlineStatus(peerIds) {
      if (Array.isArray(peerIds)) subscriptions.remove(peerIds.map(String));
      return Promise.resolve();
    },

    queryPeersBySubscriptionOption(option) {
      if (!session.open()) return Promise.reject(rtmError(102, "not logged in"));
      if ((option as string) !== "ONLINE_STATUS")
        return Promise.reject(rtmError(2, "the option must be ONLINE_STATUS"));
      return Promise.resolve(subscriptions.users());
    },

    createChannel: (channelId) =>
      withEvents<RtmChannel>({
        channelId,
        leave: () => Promise.resolve(),
        ...unsupported(noChannels, ["join", "sendMessage", "getMembers"]),
      }),

    ...unsupported(noChannels, [
      "getChannelMemberCount",
      "getChannelAttributes",
      "getChannelAttributesByKeys",
      "setChannelAttributes",
      "addOrUpdateChannelAttributes",
      "deleteChannelAttributesByKeys",
      "clearChannelAttributes",
    ]),
    ...unsupported("ringfleet stores no attributes of users: keep them in your back end", [
      "getUserAttributes",
      "getUserAttributesByKeys",
      "setLocalUserAttributes",
      "addOrUpdateLocalUserAttributes",
      "deleteLocalUserAttributesByKeys",
      "clearLocalUserAttributes",
    ]),

    updateConfig: () => warnOnce("updateConfig() has no effect"),
    setParameters: () => warnOnce("setParameters() has no effect"),
  };
  const client = withEvents<RtmClient>(methods, () => void Promise.resolve().then(invitations.showKept));
  const emit = (event: keyof RtmClientEvents, ...args: unknown[]) =>
    void Promise.resolve().then(() => client.emit(event, ...args));
  return client;
}

const setArea = (_areaConfig: object): void => warnOnce("setArea() has no effect");

type Enumeration<K extends string> = { readonly [Name in K]: Name };

/** Returns an enumeration in which each value equals its name. */
const names = <K extends string>(list: string) =>
  Object.fromEntries(list.split(" ").map((name) => [name, name])) as Enumeration<K>;

const AgoraRTM = {
  createInstance,
  setArea,
  VERSION: "ringfleet",
  BUILD: "",
  END_CALL_PREFIX: "RingfleetEndCall",
  LOG_FILTER_OFF: {},
  LOG_FILTER_ERROR: {},
  LOG_FILTER_WARNING: {},
  LOG_FILTER_INFO: {},
  ConnectionState: names<RtmStatusCode.ConnectionState>("DISCONNECTED CONNECTING CONNECTED RECONNECTING ABORTED"),
  ConnectionChangeReason: names<RtmStatusCode.ConnectionChangeReason>(
    "LOGIN LOGIN_SUCCESS LOGIN_FAILURE LOGIN_TIMEOUT INTERRUPTED LOGOUT BANNED_BY_SERVER REMOTE_LOGIN TOKEN_EXPIRED",
  ),
  LocalInvitationState: names<RtmStatusCode.LocalInvitationState>(localStates.join(" ")),
  RemoteInvitationState: names<RtmStatusCode.RemoteInvitationState>(remoteStates.slice(1).join(" ")),
  LocalInvitationFailureReason: names<RtmStatusCode.LocalInvitationFailureReason>(
    "UNKNOWN PEER_NO_RESPONSE INVITATION_EXPIRE PEER_OFFLINE NOT_LOGGEDIN",
  ),
  RemoteInvitationFailureReason: names<RtmStatusCode.RemoteInvitationFailureReason>(
    "UNKNOWN PEER_OFFLINE ACCEPT_FAILURE INVITATION_EXPIRE",
  ),
  PeerOnlineState: names<RtmStatusCode.PeerOnlineState>("ONLINE UNREACHABLE OFFLINE"),
  PeerSubscriptionOption: names<RtmStatusCode.PeerSubscriptionOption>("ONLINE_STATUS"),
  MessageType: names<RtmStatusCode.MessageType>("TEXT RAW"),
  AreaCode: names<RtmStatusCode.AreaCode>("GLOBAL INDIA JAPAN ASIA EUROPE CHINA NORTH_AMERICA"),
};

export default AgoraRTM;

/** The same members as named exports, for `require` and `import *`. */
export const {
  VERSION,
  BUILD,
  END_CALL_PREFIX,
  LOG_FILTER_OFF,
  LOG_FILTER_ERROR,
  LOG_FILTER_WARNING,
  LOG_FILTER_INFO,
  ConnectionState,
  ConnectionChangeReason,
  LocalInvitationState,
  RemoteInvitationState,
  LocalInvitationFailureReason,
  RemoteInvitationFailureReason,
  PeerOnlineState,
  PeerSubscriptionOption,
  MessageType,
  AreaCode,
} = AgoraRTM;
export { setArea };
