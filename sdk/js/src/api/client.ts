import { countDown, doNotDisturbRequests } from "../session/availability.js";
import type { DoNotDisturb, TurnedAway } from "../session/availability.js";
import { newAbilities, onScreen } from "../calls/abilities.js";
import type { Call, CallOptions, IncomingCall } from "../calls/call.js";
import { randomKey } from "../invitations/table.js";
import type { InvitationRecord, InvitationState } from "../invitations/table.js";
import { checkDevice, checkId, checkUrls } from "../wire/check.js";
import { newCrossing } from "../invitations/crossing.js";
import { emitter } from "../platform/emitter.js";
import type { ClientFrame, PushApp, PushRegistration, QueryAnswer, ServerFrame } from "../wire/frames.js";
import type { Address } from "../wire/frames.js";
import { newGroup } from "../invitations/group.js";
import type { Group, GroupInvitation, GroupOptions } from "../invitations/group.js";
import { checkTerms, newHandle } from "../invitations/invitation.js";
import type {
  Handle,
  IncomingInvitation,
  Invitation,
  InviteOptions,
  OutgoingInvitation,
} from "../invitations/invitation.js";
import { offerTakeBack } from "../calls/take-back.js";
import { clearCallLog, deleteCalls, markSeen, queryMissed } from "./missed-calls.js";
import type { MissedCall } from "./missed-calls.js";
import { queryHistory } from "./recent-calls.js";
import type { PresenceDetails } from "./presence.js";
import { presenceDetails } from "./presence.js";
import type { RecentCalls } from "./recent-calls.js";
import { warnOfUnknownOptions } from "../wire/options.js";
import { RingfleetError } from "../wire/outcome.js";
import { limitProfile } from "../wire/profile.js";
import type { TimerFunctions } from "../platform/clock.js";
import { newPeerMessages } from "../calls/peer-messages.js";
import { newJoins } from "../calls/joins.js";
import type { OngoingCall } from "../calls/joins.js";
import { newPhone } from "../calls/phone.js";
import type { Push } from "../push/links.js";
import { pushRequests } from "../push/registration.js";
import { expectPush } from "../push/pushed-calls.js";
import type { Query } from "../session/queries.js";
import { newSession } from "../session/session.js";
import type { ConnectionState } from "../session/session.js";
import type { SocketConstructor } from "../platform/socket.js";

/** A frame or a change of state, for a log or a demonstration. It contains no token. */
export type Step =
  | { readonly type: "sent"; readonly frame: ClientFrame }
  | { readonly type: "received"; readonly frame: ServerFrame }
  | { readonly type: "connection"; readonly state: ConnectionState; readonly error: RingfleetError | undefined }
  | { readonly type: "invitation"; readonly invitation: Invitation; readonly state: InvitationState };

export interface ClientOptions {
  /**
   * The token that your server signed for the user, or a function that fetches one. A function is called for each
   * login, when a token expires soon, and when a node has rejected a token. Leave it out for a node in development
   * mode.
   */
  token?: string | (() => string | Promise<string>);
  /**
   * Called instead of `token` from the moment that a node rejects a token until a node accepts one. If `token` uses a
   * cache, this function must replace the cached token.
   */
  freshToken?: () => string | Promise<string>;
  /** The user's name, for a node in development mode. Other nodes take the name from the token. */
  name?: string;
  /** The URL of the user's picture. The same rule applies as for `name`. */
  picture?: string;
  /** Timers that fire in the background, for React Native on Android. The default is the global functions. */
  timers?: TimerFunctions;
  /** The user who logs in. It is required without a token. With a token it must be the token's subject. */
  user?: string;
  /** The id of this device. The default is random. Two clients must not use the same id at the same time. */
  device?: string;
  /** The WebSocket class to use instead of the platform's global class. */
  WebSocket?: SocketConstructor;
  /**
   * Lets calls ring while the user is in a call. Without it the user is busy from the accept to the end of a call, and
   * a call that is accepted ends all other calls of this device.
   */
  callWaiting?: boolean;
  /**
   * Lets a call outlive a reload or a restart and move to another device, if the other user's app is joinable too. The
   * element and `startPhone` turn it on unless it is false. An app with its own screen sets it if it handles the events
   * `rejoined` of the client and `peerJoined` of a call.
   */
  joinable?: boolean;
  /**
   * Lets calls have more than two users and be transferred, if the apps of all members allow it. It includes
   * `joinable`. The element and `startPhone` turn it on unless one of the two options is false.
   */
  groups?: boolean;
  /** Called with every frame and every change of state. */
  observe?: (step: Step) => void;
}

/** The events of a client and the arguments of their listeners. */
export interface ClientEvents {
  /** A user calls. The first listener also gets the calls that arrived before it was added and are still ringing. */
  call: [call: IncomingCall];
  /** With `joinable`: a page has got back the call that its tab had before a reload. Add the listener before `login`. */
  rejoined: [call: Call];
  /** Like `call`, for an application that uses only invitations. Nothing follows the accept. */
  invitation: [invitation: IncomingInvitation];
  /** A call was refused without ringing, because the user is busy or has do-not-disturb on. */
  turnedAway: [call: TurnedAway];
  /** A user has sent a text with {@link Client.sendMessage}. */
  message: [text: string, from: string];
  /** The state of the connection has changed. The error is why it was lost. */
  connection: [state: ConnectionState, error?: RingfleetError];
  /** `connection`, `calls` or `invitations` has changed, or the state of a call or an invitation has. */
  change: [];
}

/** One device of one user. Creating it has no effect before {@link Client.login}. */
export interface Client {
  /** The user id that the node confirmed at the login. It stays the same until the session ends. */
  readonly user: string;
  readonly device: string;
  /** Whether the option `joinable` or `groups` is on, which {@link Client.join} needs. */
  readonly joinable: boolean;
  /** The client reconnects by itself until the session ends; then it is `disconnected`. */
  readonly connection: ConnectionState;
  /** The calls that have not ended, the oldest first. Each change creates a new array. */
  readonly calls: readonly Call[];
  /** The call that has ended last, for a screen that says how it has ended. The next call or login clears it. */
  readonly endedCall: Call | undefined;
  /** The invitations that have not ended. Each change creates a new array. */
  readonly invitations: readonly Invitation[];
  /** The apps that a device may register for. Empty without a session, and if the nodes send no pushes. */
  readonly pushApps: readonly PushApp[];
  /**
   * Logs in, and tries again while no node can be reached or the token function fails. The event `connection` reports
   * each failure with the state `connecting`, and the console gets each new cause. A page or an app waits until the
   * login succeeds. In Node.js the client tries for at least 15 s. When an attempt fails after that time, the promise
   * rejects with that attempt's error, so that a script with a wrong URL ends.
   *
   * Rejects with a {@link RingfleetError} if the node rejects the login for good, for example as UNAUTHORIZED.
   * Aborting `signal` gives up the login. After a successful login the client reconnects by itself. During a session it
   * does the same as {@link Client.reconnect}.
   */
  login(options?: { signal?: AbortSignal }): Promise<void>;
  /** Ends the session, and cancels the invitations that this client has sent. */
  logout(): Promise<void>;
  /**
   * Checks the connection now, and replaces it if it is dead. Call it when a push has come, the app is in the
   * foreground again, or the network has changed. It ends no call, and does nothing without a session.
   */
  reconnect(): void;
  /**
   * Call it when a phone's app goes to the background. The client then closes its connection whenever no call or
   * request needs it, so that the next call comes by push at once. The session continues: `connection` is
   * `reconnecting`, and the event's error has the code `SUSPENDED`.
   */
  suspend(): void;
  /** Ends the effect of {@link Client.suspend}, and reconnects at once. */
  resume(): void;
  /**
   * Calls a user, or a team whose first member to accept takes the call. Returns at once, and throws only for invalid
   * arguments. If a call to the same users is not answered yet, it returns that call. If a call from one of the users
   * rings here, it accepts and returns that call.
   */
  call(callee: string | readonly string[], options?: CallOptions): Call;
  /** Returns the user's calls that this client can join: those on other devices, and those from before a restart. */
  ongoingCalls(): Promise<OngoingCall[]>;
  /**
   * Takes over one of the ongoing calls. On the device that had it, it ends with `moved`. Rejects with the `cause`
   * `NOT_JOINABLE`, `NO_SUCH_CALL`, `CALL_MOVED`, `SEND_RATE`, `CALL_FULL` or `MEMBER_REMOVED`. For a group, `id` may
   * be its `groupId`.
   */
  join(id: string): Promise<Call>;
  /**
   * Immediately returns the call that a push announces. The call can be accepted and hung up before there is a
   * connection. The client tells the caller that it rings, and ends the call if it is already over. Without a
   * session it logs in by itself, but waits for the accept if the login could log out another device of the user.
   * The event `call` fires once for each call, whether the call first arrives by push or over the connection.
   * Throws if the push is not a ring.
   */
  expect(push: Push): IncomingCall;
  /**
   * Lets the nodes wake this device for the user's calls. Call it after each `login`, and when the token changes. The
   * registration outlasts `logout`. Resolves when it is stored, or rejects with a {@link RingfleetError}. It waits
   * 30 s for a connection and for the nodes' database.
   */
  registerPush(registration: PushRegistration): Promise<void>;
  /**
   * Removes one registration of the user, or, without an argument, all registrations that were made under this client's
   * `device`. Call it when the user signs out, and wait for it before `logout`. Without an argument it rejects with
   * INVALID_ARGUMENT if `device` is random and this client has registered nothing, because it then cannot find the
   * registration of an earlier start.
   */
  unregisterPush(registration?: Pick<PushRegistration, "app" | "token">): Promise<void>;
  /**
   * Sends a text to the connected devices of a user, without a call. Resolves to true when a device has it, and to
   * false if the user is offline: the text is not stored. Rejects with a {@link RingfleetError} in all other cases, for
   * example after 10 s without a confirmation.
   */
  sendMessage(user: string, text: string): Promise<boolean>;
  /**
   * Invites a user. Returns at once; the invitation's `ended` resolves to the outcome. Throws only for invalid arguments:
   * a malformed id, a text that is too long, the client's own user.
   */
  invite(callee: string, options?: InviteOptions): OutgoingInvitation;
  /**
   * Calls several users, all with the same options. At most one accept wins, and the other invitations end as canceled,
   * with the reason `ANSWERED_ELSEWHERE`. With `open` all may join. Duplicates and the client's own user are left out.
   */
  inviteGroup(callees: readonly string[], options?: GroupOptions): GroupInvitation;
  /**
   * Merges two calls into one accepted call when this user and another user call each other. The call of the user whose
   * id sorts first wins. The other user's client cancels its own call, accepts the winning call, and calls `joined`.
   * Returns a function that turns this off.
   */
  joinCrossing(joined: (call: IncomingInvitation, own: OutgoingInvitation) => void): () => void;
  /**
   * Refuses new calls to the user for a time or until this session ends, whichever is first. A time of 0 clears the
   * setting. A {@link Call} does that by itself. Callers get the response and the reason `CALLEE_BUSY`.
   */
  setBusy(ms: number, response?: string): void;
  /**
   * Refuses new calls to the user for a time, 49 days at most. A time of 0 clears the setting. The setting belongs to
   * the user: it outlasts the session, and any device or the back end may read and change it. Resolves when the node
   * has it.
   */
  setDoNotDisturb(ms: number, response?: string): Promise<void>;
  /** Returns the user's do-not-disturb, or undefined if it is off. */
  doNotDisturb(): Promise<DoNotDisturb | undefined>;
  /** Returns the last calls that the user has not answered on any device, the newest first, at most 100. */
  missedCalls(): Promise<MissedCall[]>;
  /** Marks these calls and all earlier missed calls as `seen`, for all devices of the user. */
  markMissedCallsSeen(calls: readonly Pick<MissedCall, "endedAt">[]): Promise<void>;
  /**
   * Deletes up to 100 calls from the missed and recent calls, for all devices of the user. It rejects with UNAVAILABLE
   * if the node keeps no calls.
   */
  deleteCalls(ids: readonly string[]): Promise<void>;
  /** Like `deleteCalls`, for all calls up to a time. Pass the `endedAt` of the newest call that you show. */
  clearCallLog(until: Date): Promise<void>;
  /**
   * Returns a page of the calls from and to the user, on all devices: the newest calls, or the page that an earlier
   * page's `next` refers to. It rejects with UNAVAILABLE if the node keeps no history.
   */
  recentCalls(next?: string): Promise<RecentCalls>;
  /**
   * Returns which of these users are online: true, false, or undefined if the node does not know or is not allowed to
   * tell. You need not check this before a call, because an invitation waits for a callee who comes online.
   */
  online(...users: string[]): Promise<Map<string, boolean | undefined>>;
  /**
   * Like `online`, and also says who is in a call or has do-not-disturb. A user whom this user may not invite is
   * missing from the result.
   */
  presence(...users: string[]): Promise<Map<string, PresenceDetails>>;
  /**
   * Adds a listener; returns a function that removes it. While a client has no listener for `call`, `invitation` or
   * `change`, incoming calls wait for a listener, and callers are not told that the device rings.
   */
  on<E extends keyof ClientEvents>(event: E, listener: (...args: ClientEvents[E]) => void): () => void;
}

/** The options of an invitation, including the options that make it part of a call to several users. */
interface Terms extends Omit<GroupOptions, "open"> {
  group?: string;
  conference?: boolean;
  /** The invitation begins an open call. */
  opensCall?: boolean;
  /** The call goes on with a team if the callee is an address. */
  followsAddress?: true;
  /** The callee rings for this address. */
  address?: Address;
  /** Called when this client confirms an accept, before anything else happens. It may be called again. */
  confirm?: () => void;
}

/**
 * How long `missedCalls` and `recentCalls` wait. After the loss of a node the other nodes need a few seconds to answer.
 */
const missedTimeoutMs = 30_000;

const clientOptions = [
  "token",
  "freshToken",
  "name",
  "picture",
  "timers",
  "user",
  "device",
  "WebSocket",
  "callWaiting",
  "joinable",
  "groups",
  "observe",
] as const;

const inviteOptions = ["content", "channelId", "video", "expireMs", "noResponseMs", "signal"] as const;

const newClient = (url: string | readonly string[], options: ClientOptions = {}) => {
  const { user = "", device = "js-" + randomKey(), token, freshToken, observe = () => undefined } = options;
  warnOfUnknownOptions("Client", options, clientOptions);
  if (user) checkId("user", user);
  checkDevice(device);

  const events = emitter<ClientEvents & { joined: [IncomingInvitation, OutgoingInvitation] }>();
  const handles = new WeakMap<InvitationRecord, Handle>();
  const records = new WeakMap<Invitation, InvitationRecord>();
  const groups = new WeakMap<OutgoingInvitation, Group>();
  /** Ringing calls that no listener for `invitation` has received. */
  const unannounced = new Set<IncomingInvitation>();
  /** Ringing calls that no listener for `call` has received. */
  const withoutCall = new Set<IncomingInvitation>();
  /** Calls that are not shown yet, because they cross an outgoing one or the user is in a call. */
  const withheld = new Set<Invitation>();
  let invitations: readonly Invitation[] = [];
  let connection: ConnectionState = "disconnected";

  const handleOf = (call: InvitationRecord) => {
    let handle = handles.get(call);
    if (!handle) {
      handles.set(call, (handle = newHandle(call, session.invitations)));
      records.set(handle.invitation, call);
    }
    return handle;
  };

  const live = () => Array.from(session.invitations.live, (call) => handleOf(call).invitation);

  const announce = () => {
    unannounced.forEach((call) => {
      if (withheld.has(call) || !events.has("invitation")) return;
      unannounced.delete(call);
      events.emit("invitation", call);
    });
    withoutCall.forEach((invitation) => {
      if (withheld.has(invitation) || !events.has("call")) return;
      withoutCall.delete(invitation);
      events.emit("call", phone.ring(invitation));
    });
  };

  const updateList = () => {
    invitations = live().filter((invitation) => !withheld.has(invitation));
  };

  const arrived = (call: IncomingInvitation) => {
    unannounced.add(call);
    withoutCall.add(call);
    const wait = phone.arrived(call) ?? (events.has("joined") && crossing.arrived(call));
    if (!wait) return;
    withheld.add(call);
    void wait.then(() => {
      if (!withheld.delete(call)) return;
      updateList();
      announce();
      events.emit("change");
    });
  };

  const changed = (call: InvitationRecord) => {
    const state = call.shown!;
    const isNew = !handles.has(call);
    const handle = handleOf(call);
    const { invitation } = handle;
    if (invitation.direction === "incoming" && state !== "ringing") {
      unannounced.delete(invitation);
      withoutCall.delete(invitation);
      withheld.delete(invitation);
    } else if (invitation.direction === "incoming" && isNew) arrived(invitation);
    updateList();
    observe({ type: "invitation", invitation, state });
    handle.changed(state);
    announce();
    events.emit("change");
  };

  let hasScreen = false;
  const abilities = newAbilities(options, () => hasScreen);

  const session = newSession({
    urls: checkUrls(url),
    user,
    device,
    WebSocket: options.WebSocket,
    timers: options.timers,
    profile: limitProfile(options),
    groups: abilities.groups,
    retriesLogin: true,
    token(refused) {
      const source = (refused && freshToken) || token;
      return typeof source === "function" ? source() : source;
    },
    refused: () => typeof (freshToken ?? token) === "function",
    observe: (type, frame) => {
      observe({ type, frame } as Step);
    },
    listening: () => events.has("call") || events.has("invitation") || events.has("change"),
    changed,
    connection(state, error) {
      if (connection === "disconnected" && state === "connecting") phone.forgetEnded(); // the user may have changed
      connection = state;
      observe({ type: "connection", state, error });
      events.emit("connection", state, error);
      events.emit("change");
    },
  });
  session.events.on("turnedAway", (call) => {
    events.emit("turnedAway", call);
  });

  const supersede = (invitation: OutgoingInvitation) => {
    session.invitations.cancel(records.get(invitation)!, true);
    return invitation.ended;
  };

  const crossingHost = {
    after: session.clock.after,
    recordOf: (invitation: Invitation) => records.get(invitation)!,
    user: session.user,
    live,
    groupOf: (own: OutgoingInvitation) => groups.get(own),
    supersede,
  };

  /** Joins crossing invitations. The phone does the same for invitations that belong to calls. */
  const crossing = newCrossing({
    ...crossingHost,
    live: () => live().filter((invitation) => invitation.direction === "incoming" || !phone.owns(invitation)),
    async join(call, own) {
      if ((await call.accept()).outcome === "accepted") events.emit("joined", call, own);
    },
  });

  const callOptions = { session, callWaiting: !!options.callWaiting, joinable: abilities.joinable };

  const phone = newPhone({
    ...crossingHost,
    ...callOptions,
    changed: () => events.emit("change"),
    turnedAway: (call) => events.emit("turnedAway", call),
  });

  const messages = newPeerMessages(session, {
    listening: () => events.has("message"),
    received: (text, from) => events.emit("message", text, from),
  });

  /** Looks for crossing calls. It does so in a later microtask, when a team's call has all its invitations. */
  const findCrossing = () => {
    if (events.has("joined")) void Promise.resolve().then(crossing.sent);
  };

  const invite = (callee: string, terms: Terms = {}) => {
    const { content = "", channelId = "", expireMs, noResponseMs, signal, group, confirm, address } = terms;
    checkTerms(session.user(), callee, terms);
    const wait = session.sendTime(noResponseMs);
    const error = session.open() ? "" : "NOT_LOGGED_IN";
    const timers = { expireMs, noResponseMs };
    const more = {
      group,
      video: !!terms.video || undefined,
      conference: !!terms.conference || undefined,
      open: terms.opensCall,
      followsAddress: terms.followsAddress,
      ...(address && { group: address.group, grant: address.grant }),
      ...(address && { key: address.callees?.find(({ user }) => user === callee)?.key }),
    };
    const call = session.invitations.invite(callee, content, channelId, timers, wait, error, more, phone.hangingUp());
    call.confirm = confirm;
    whenAborted(signal, () => {
      session.invitations.cancel(call);
    });
    findCrossing();
    return handleOf(call).invitation as OutgoingInvitation;
  };

  const inviteAll = (callees: readonly string[], terms: Terms) => {
    const inviteMember = (callee: string, group: Group) => {
      const confirm = () => {
        group.confirmed(invitation);
      };
      const invitation = invite(callee, { ...terms, group: group.id, confirm });
      groups.set(invitation, group);
      return invitation;
    };
    const allMayAccept = !!(terms.conference || terms.opensCall);
    return newGroup({ user: session.user(), invite: inviteMember, supersede }, callees, allMayAccept);
  };

  /** Invites one callee for a call, which goes on with a team if that callee is an address. */
  const dial = (callee: string, terms: Terms) => {
    const invitation = invite(callee, { ...terms, followsAddress: true });
    records.get(invitation)!.addressed = (address) => {
      const users = address.callees!.map(({ user }) => user);
      phone.redirect(invitation, users, () => inviteAll(users, { ...terms, address }).invitations);
    };
    return invitation;
  };

  const needLogin = (method: string) => {
    if (!session.open()) throw new RingfleetError("NOT_LOGGED_IN", `${method} needs a login`);
  };

  const asker =
    (what: string) =>
    async <A extends QueryAnswer>(query: Query) => {
      needLogin(what);
      return session.queries.ask<A>(query);
    };

  const joins = newJoins({
    ...callOptions,
    phone,
    ask: asker("ongoingCalls()"),
    invitationOf(record) {
      const handle = handleOf(record);
      handle.changed("accepted");
      return handle.invitation;
    },
    rejoined: (call) => events.emit("rejoined", call),
  });

  const doNotDisturb = doNotDisturbRequests(asker("do not disturb"));

  // A push token may arrive while the login is in progress.
  const pushes = pushRequests(
    (query) => (connection === "connecting" ? session.queries.ask(query) : asker("a push registration")(query)),
    options.device === undefined,
  );

  /**
   * React's StrictMode logs in, logs out and logs in again, all at once. A login that was interrupted in this way
   * settles together with the login that has replaced it. An interrupted login without a successor rejects, but the
   * application need not handle that.
   */
  const login = (signal?: AbortSignal) => {
    const attempt = (): Promise<void> =>
      session.login().catch((error: unknown) => {
        if (!(error instanceof RingfleetError) || error.code !== "LOGGED_OUT") throw error;
        if (connection === "connecting" && !signal?.aborted) return attempt();
        done.catch(() => undefined);
        throw error;
      });
    const done = attempt();
    return done;
  };

  const client: Client = {
    device,
    get user() {
      return session.user();
    },
    get connection() {
      return connection;
    },
    get calls() {
      return phone.calls();
    },
    get endedCall() {
      return phone.endedCall();
    },
    get invitations() {
      return invitations;
    },
    get joinable() {
      return abilities.joinable();
    },
    get pushApps() {
      return session.pushApps();
    },
    login(terms = {}) {
      warnOfUnknownOptions("login", terms, ["signal"]);
      const { signal } = terms;
      const done = login(signal);
      whenAborted(signal, () => {
        if (connection === "connecting") void session.logout();
      });
      return done;
    },
    logout: session.logout,
    reconnect: session.reconnect,
    suspend: session.suspend,
    resume: session.resume,
    call(callee, given = {}) {
      warnOfUnknownOptions("call", given, [...inviteOptions, "open"]);
      const { video, content, channelId, expireMs, noResponseMs, signal, open } = given;
      const terms = { video, content, channelId, expireMs, noResponseMs, opensCall: !!open || undefined };
      const callees = ([] as string[]).concat(callee);
      const users = callees.filter((id) => id !== session.user());
      const call = phone.call(users, !!video, !!open, () =>
        Array.isArray(callee) || open ? inviteAll(callees, terms).invitations : [dial(callee as string, terms)],
      );
      whenAborted(signal, () => void call.hangUp());
      return call;
    },
    expect: (push) => phone.ring(handleOf(expectPush(session, push)).invitation as IncomingInvitation),
    ongoingCalls: joins.list,
    join: joins.join,
    registerPush: pushes.register,
    unregisterPush: pushes.unregister,
    sendMessage: messages.send,
    invite(callee, given = {}) {
      warnOfUnknownOptions("invite", given, inviteOptions);
      const { video, content, channelId, expireMs, noResponseMs, signal } = given;
      return invite(callee, { video, content, channelId, expireMs, noResponseMs, signal });
    },
    inviteGroup(callees, given = {}) {
      warnOfUnknownOptions("inviteGroup", given, [...inviteOptions, "open"]);
      const { open, ...terms } = given;
      return inviteAll(callees, { ...terms, conference: open });
    },
    joinCrossing(joined) {
      const remove = events.on("joined", joined);
      findCrossing();
      return remove;
    },
    setBusy(ms, response = "") {
      session.busy.set(countDown(ms, response));
    },
    async setDoNotDisturb(ms, response = "") {
      await doNotDisturb(countDown(ms, response));
    },
    doNotDisturb: () => doNotDisturb(),
    missedCalls: () => queryMissed(asker("missedCalls()"), missedTimeoutMs),
    markMissedCallsSeen: (calls) => markSeen(asker("markMissedCallsSeen()"), calls, missedTimeoutMs),
    deleteCalls: (ids) => deleteCalls(asker("deleteCalls()"), ids, missedTimeoutMs),
    clearCallLog: (until) => clearCallLog(asker("clearCallLog()"), until, missedTimeoutMs),
    recentCalls: (next) => queryHistory(asker("recentCalls()"), next, missedTimeoutMs),
    async online(...users) {
      users.forEach((id) => {
        checkId("user", id);
      });
      needLogin("online()");
      const { online = [], offline = [] } = await session.online(users);
      return new Map(
        users.map((id): [string, boolean | undefined] => [
          id,
          online.includes(id) || (offline.includes(id) ? false : undefined),
        ]),
      );
    },
    async presence(...users) {
      users.forEach((id) => {
        checkId("user", id);
      });
      needLogin("presence()");
      return presenceDetails(await session.online(users, true));
    },
    on(event, listener) {
      const remove = (events.on as Client["on"])(event, listener);
      // Announce in a later microtask, so that listeners that are added together all get the waiting calls.
      void Promise.resolve().then(() => {
        announce();
        session.invitations.showKept();
      });
      return remove;
    },
  };
  offerTakeBack(client, session);
  onScreen(client, () => {
    hasScreen = true;
    if (session.welcome()) session.clock.wakeAt(session.clock.now());
  });
  return client;
};

const whenAborted = (signal: AbortSignal | undefined, cancel: () => void) => {
  if (!signal) return;
  if (signal.aborted) cancel();
  else signal.addEventListener("abort", cancel);
};

/** See {@link Client}. */
export const Client = function (url: string | readonly string[], options?: ClientOptions) {
  return newClient(url, options);
} as unknown as new (url: string | readonly string[], options?: ClientOptions) => Client;
