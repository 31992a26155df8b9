/**
 * The session of one device: its connections, reconnecting, its token, and the table of its invitations.
 *
 * @module
 */

import { newBusyState, turnedAwayOf } from "./availability.js";
import type { TurnedAway } from "./availability.js";
import { jsonBytes, newInvitationTable } from "../invitations/table.js";
import type { InvitationRecord } from "../invitations/table.js";
import { newBundler } from "../wire/bundle.js";
import { invalid } from "../wire/check.js";
import { newClock } from "../platform/clock.js";
import type { TimerFunctions } from "../platform/clock.js";
import type { Profile } from "../wire/profile.js";
import { backoffLimit } from "./backoff.js";
import { emitter } from "../platform/emitter.js";
import { cannotOpen, End, endName, http401, isEndCode, unreachable } from "../wire/endings.js";
import type {
  ClientFrame,
  IceAnswer,
  LegFrame,
  Login,
  Presence,
  ServerFrame,
  TokenState,
  Welcome,
} from "../wire/frames.js";
import { newLiveness } from "./liveness.js";
import { newMessageLimits } from "../wire/message-limits.js";
import { RingfleetError } from "../wire/outcome.js";
import { sendLogoutBeacon, watchPage } from "../platform/page-events.js";
import { isScript } from "../platform/program.js";
import { answers401, names401 } from "../platform/upgrade-status.js";
import { newQueries, timeout } from "./queries.js";
import type { Socket, SocketConstructor } from "../platform/socket.js";

export type ConnectionState = "disconnected" | "connecting" | "connected" | "reconnecting";

export type Frame = ClientFrame | ServerFrame;

/** ICE servers with their time. It is from the wall clock, because credentials also expire while the device sleeps. */
export interface DatedIce {
  readonly answer: IceAnswer;
  readonly at: number;
}

export interface SessionHost {
  readonly urls: readonly string[];
  user: string;
  readonly device: string;
  /** Undefined for the global one. */
  readonly WebSocket: SocketConstructor | undefined;
  readonly timers?: TimerFunctions | undefined;
  readonly profile?: Profile;
  readonly groups?: () => boolean;
  /** Whether a first login that reaches no node, or gets no token, is tried again. Agora's interface does not. */
  readonly retriesLogin: boolean;
  /** Returns the token for a login, undefined for none. `refused` says that a node has rejected the last token. */
  token(refused: boolean): string | undefined | Promise<string | undefined>;
  /** A node has rejected the token of a reconnect. Returns whether {@link SessionHost.token} may have a better one. */
  refused(error: RingfleetError): boolean;
  /**
   * Called when the token expires soon; it should call {@link Session.renew}. By default the session gets a new token
   * and renews it by itself.
   */
  expiring?: (() => void) | undefined;
  /** Called with every frame, without tokens. */
  observe(direction: "sent" | "received", frame: Frame): void;
  listening(): boolean;
  changed(call: InvitationRecord): void;
  /** The connection has changed. If there was a fault, the error describes it. */
  connection(state: ConnectionState, error?: RingfleetError): void;
}

/** A part of a client that has its own frames in addition to invitations, such as calls. */
export interface Extension {
  /** Whether it waits for the node. Then a silent connection is noticed within seconds. */
  active(): boolean;
  /** Whether it keeps the connection open in the background even while it is not active. */
  needsConnection?(): boolean;
  /** The legs that a node must know to end the calls of this device. */
  legs?(): LegFrame[];
  /** The legs for a resuming Login that is about to be sent. They must fit into `room` bytes. */
  loginLegs?(room: number): LegFrame[];
  /** Whether people may still talk, so that rejected tokens must not end the session. */
  hasMedia?(): boolean;
  /** The Logout that the application has asked for is about to be sent. */
  loggingOut?(): void;
  /** The user leaves the page. `ended` follows. */
  leavingPage?(): void;
  /** The times by which the client must be connected again. */
  deadlines?(): number[];
  /** Called with each frame that the session does not handle itself. */
  receive(frame: ServerFrame): void;
  /** Called after each Welcome. A tick follows. */
  welcomed(welcome: Welcome): void;
  /**
   * Called, perhaps repeatedly, while there is no connection. It was lost at `since`. sleptMs is how long the device
   * has slept, with its clock paused, since this method last ran.
   */
  disconnected?(since: number, sleptMs: number): void;
  /** Does the work that is due, and asks the clock for a tick when the remaining work will be due. */
  tick(): void;
  /** The login and all its invitations have ended. */
  ended(error: RingfleetError): void;
}

/** Times in milliseconds. */
const enum Time {
  Second = 1_000,
  /** The default of the node's linger. */
  Linger = 300_000,
  /** The default of the node's grace. */
  Grace = 30_000,
  RenewAgain = 2_000,
  Attempt = 10_000,
  /** An attempt that is older than this is replaced when the application asks for a reconnect. */
  StaleAttempt = 1_000,
  /** A script's login fails with the first attempt that reaches no node after this time. */
  ScriptLogin = 15_000,
  Logout = 10_000,
  Presence = 10_000,
  /** If a connection does not open within this time, the client opens another connection in parallel. */
  OpenAnother = 2_000,
  /** A connection that lasted this long resets the backoff. */
  Stable = 10_000,
  /** How long after it was abandoned an attempt may still reach the node, and replace a newer connection. */
  LateAttempt = 60_000,
}

/** The session ends when this many tokens in a row are rejected. */
const maxRefusals = 8;
/** One in this many failed attempts asks for the HTTP status that the platform's WebSocket hides. */
const attemptsPerProbe = 4;

const defaultMaxFrame = 131_072;
/** The maximum size of a Login without its token and its reports. */
const loginBytes = 2_048;
/** The limit for the Login in a beacon, which leaves room for the calls. */
const maxBeaconLogin = 16_000;

interface Waiter<T> {
  resolve(value: T): void;
  reject(error: RingfleetError): void;
}

/** What the events `close` and `error` of a WebSocket may have. */
interface SocketEnd {
  code?: number;
  reason?: string;
  message?: string;
}

const parse = (text: string): ServerFrame => {
  try {
    return Object(JSON.parse(text)) as ServerFrame;
  } catch {
    return {}; // not a ringfleet node: the Login times out
  }
};

/** Returns a frame for observers. A push token is a secret, because whoever has it can take over the registration. */
const withoutPushToken = (frame: ClientFrame): ClientFrame => {
  const { registerPush, unregisterPush } = frame;
  if (registerPush) return { registerPush: { ...registerPush, token: "", auth: undefined } };
  return unregisterPush ? { unregisterPush: { ...unregisterPush, token: undefined } } : frame;
};

export type Session = ReturnType<typeof newSession>;

export function newSession(host: SessionHost) {
  let state: ConnectionState = "disconnected";
  /** The open connection. The Login was sent on it. */
  let socket: Socket | undefined;
  /** The sockets of the current attempt while none has opened, and the function that adds one. */
  let opening: Socket[] = [];
  let openAnother: (() => void) | undefined;
  /** The number of the current connection. Events of earlier connections are ignored. */
  let attempts = 0;
  /** The Welcome that came on this connection. */
  let welcome: Welcome | undefined;
  /** The Welcome that came last in this session. */
  let lastWelcome: Welcome | undefined;
  /** The address and the token that the last connection used, for the logout of a page. */
  let lastUrl = "";
  let lastToken: string | undefined;
  let urlIndex = Math.floor(Math.random() * host.urls.length);

  let login: Waiter<void> | undefined;
  let loggedIn = Promise.resolve();
  /** Set while only pushed calls have asked for the login. Each function reports whether its call still needs it. */
  let loginReasons: Set<() => boolean> | undefined;
  let logout: (() => void) | undefined;
  let loggingOut = loggedIn;
  let logoutSent = false;
  let renewal: ((state: TokenState) => void) | undefined;
  let unwatchPage: (() => void) | undefined;
  /** The user has left the page. No connection is opened until the browser shows it again. */
  let pageLeft = false;
  /** An app waits for its login without a limit. A program that calls `suspend` or `resume` is an app, too. */
  let isApp = !isScript();
  /** The message of the last failure that was logged for this login. */
  let loggedFailure = "";
  /** Whether the last Login has said that the app knows groups. */
  let announcedGroups = false;
  /** The application has called `suspend`. */
  let inBackground = false;
  /** The connection is closed, because nothing needs it in the background. */
  let suspended = false;
  /** A node has rejected a token, and has accepted none since. This outlasts the session. */
  let tokenRefused = false;
  /** Whether the next Login resumes the session of lastWelcome. */
  let resumable = false;
  /** The wall clock has jumped, and the probe that distinguishes sleep from a clock change is still unanswered. */
  let maybeSlept = false;
  /** The node has said that the Login of this connection waits in its queue. */
  let queued = false;
  /** The last Login has said that the client is active. */
  let claimedActive = false;
  /** A leg in the last Login has changed since. */
  let loginOutdated = false;
  /** A Hurry was sent on this connection. */
  let hurried = false;
  /** The milliseconds of possible sleep that the extensions have not been told of. */
  let slept = 0;
  const extensions: Extension[] = [];

  let failures = 0;
  /** Tokens that were rejected since the last Welcome. */
  let refusals = 0;
  /** Logins that were sent since the last Welcome. */
  let missedWelcomes = 0;
  // Times on the clock of now(); 0: never.
  let loginBeganAt = 0;
  let welcomedAt = 0;
  let lostAt = 0;
  let openAnotherAt = 0;
  let gaveUpAt = 0;
  let retryAt = 0;
  let renewAt = 0;
  let attemptUntil = 0;
  let logoutUntil = 0;
  let forgetAt = 0;
  let iceOfRing: DatedIce | undefined;

  const clock = newClock(() => tick(), host.timers);
  const { now, wakeAt, due: isDue } = clock;

  const bundler = newBundler((callMessage) => sendNow({ callMessage }));

  const sendNow = (frame: ClientFrame, secret?: ClientFrame): void => {
    bundler.flush();
    host.observe("sent", frame);
    if (socket) socket.send(JSON.stringify(secret || frame));
  };

  const send = (frame: ClientFrame) => {
    const { callMessage } = frame;
    if (callMessage?.seq && welcome?.takesBundles) bundler.add(callMessage, welcome.maxMessageBytes ?? 0);
    else if (welcome) sendNow(withoutPushToken(frame), frame);
    return !!welcome;
  };

  const events = emitter<{ turnedAway: [TurnedAway] }>();

  const invitations = newInvitationTable({
    lacksGroups: () => !host.groups?.() || (!!welcome && !welcome.maxMembers),
    ...clock,
    send,
    checkSleep: () => checkSleep(),
    listening: () => !logout && !maybeSlept && host.listening(),
    changed(call) {
      host.changed(call);
      sendLogout();
      checkLiveness();
    },
  });

  /** Asks for a tick, which checks whether the client is now waiting for the node. */
  const checkLiveness = () => {
    if (suspended && needsConnection()) wake();
    if (state !== "disconnected" && !liveness.active()) wakeAt(now());
  };

  const queries = newQueries(clock, send, () => tick());

  const busy = newBusyState(send);

  const active = () => invitations.active() || queries.active() || !!logout || extensions.some((e) => e.active());

  const needsConnection = () => !!login || active() || extensions.some((e) => e.needsConnection?.());

  /** Returns the times until the node gives up the invitations and calls of this disconnected device. */
  const timesLeft = () => {
    const deadlines = extensions.flatMap((e) => e.deadlines?.() ?? []);
    if (lastWelcome && Array.from(invitations.live).some((c) => c.id && !c.expected))
      deadlines.push(lostAt + (lastWelcome.timers?.graceMs || Time.Grace));
    return deadlines.map((time) => time - now()).filter((ms) => ms > 0);
  };

  const liveness = newLiveness(clock, {
    active,
    send,
    silent(probed) {
      connectionLost(0, timeout());
      if (probed) reconnect();
    },
    alive() {
      if (!maybeSlept) return;
      maybeSlept = false;
      slept = 0;
      invitations.ignoreSleep();
      invitations.showKept();
    },
  });

  const setState = (next: ConnectionState, error?: RingfleetError) => {
    if (state !== next) host.connection((state = next), error);
  };

  /** Closes the connection. */
  const closeConnection = () => {
    bundler.flush();
    const old = socket ? [socket] : opening;
    if (socket && !welcome) gaveUpAt = now();
    attempts++;
    socket = welcome = iceOfRing = undefined;
    opening = [];
    attemptUntil = openAnotherAt = renewAt = 0;
    maybeSlept = queued = hurried = false;
    liveness.closed();
    if (renewal) renewal({}); // the next Login brings the new token
    renewal = undefined;
    old.forEach((s) => {
      s.close();
    });
  };

  const newToken = () => Promise.resolve().then(() => host.token(tokenRefused));

  const webSocket = () => host.WebSocket || (globalThis as { WebSocket?: SocketConstructor }).WebSocket;

  /**
   * Makes one attempt to connect. A machine that has vanished does not answer at all, so the attempt opens further
   * sockets: to the other URLs, and for an active client to the same URLs again, because a load balancer may choose
   * another node. The earlier sockets stay open, because the network may only be slow. The client logs in on the socket
   * that opens first.
   */
  const connect = () => {
    const attempt = ++attempts;
    let tried = 0;
    const ifCurrent =
      <T>(f: (event: T) => void) =>
      (event: T) => {
        if (attempt === attempts) f(event);
      };
    const notOpened = (url: string, token: string | undefined, detail = "") => {
      const report = ifCurrent((is401: boolean) => {
        connectionLost(is401 ? End.Unauthorized : 0, is401 ? http401(url) : unreachable(url, false, detail));
      });
      const usesCookie = !token && webSocket() === globalThis.WebSocket;
      // In an outage most attempts go without the further request. In a call it would only delay the next attempt.
      const isTime = refusals > 0 || failures % attemptsPerProbe === (login ? 0 : attemptsPerProbe - 1);
      if (names401(detail) || !usesCookie || !isTime || timesLeft().length) report(names401(detail));
      else {
        openAnotherAt = 0;
        void answers401(url).then(report);
      }
    };
    const open = (token: string | undefined) => {
      const url = host.urls[urlIndex++ % host.urls.length]!;
      const [nextIndex, began] = [urlIndex, now()];
      let s: Socket;
      try {
        s = new (webSocket()!)(url, "ringfleet.v1.json");
      } catch (error) {
        connectionLost(0, cannotOpen(url, error));
        return;
      }
      opening.push(s);
      if (++tried < host.urls.length || active() || timesLeft().length)
        openAnotherAt = wakeAt(began + Time.OpenAnother);
      s.onopen = ifCurrent(() => {
        if (socket) return;
        if (login && !loginIsWanted()) {
          endSession(0, new RingfleetError("LOGGED_OUT", "the pushed call has ended before the login"));
          return;
        }
        socket = s;
        urlIndex = nextIndex;
        [lastUrl, lastToken] = [url, token];
        liveness.opened(now() - began);
        openAnotherAt = 0;
        opening.splice(0).forEach((other) => {
          if (other !== s) other.close();
        });
        const frame = withLegs(loginFrame(token), token);
        announcedGroups = !!frame.groups;
        claimedActive = !!frame.active;
        loginOutdated = false;
        sendNow({ login: frame }, { login: { ...frame, token } });
      });
      s.onmessage = ifCurrent((event: { data: string }) => {
        if (socket === s) receive(parse(event.data));
      });
      const closed = ifCurrent(({ code = 0, reason = "", message }: SocketEnd = {}) => {
        opening = opening.filter((other) => other !== s);
        if (socket ? socket !== s : opening.length) return;
        if (isEndCode(code))
          connectionLost(code, new RingfleetError(endName(code), `the node ended the connection: ${reason}`));
        else if (socket === s) connectionLost(0, unreachable(url, true, message || reason));
        else notOpened(url, token, message || reason);
      });
      s.onclose = closed;
      s.onerror = (event?: SocketEnd) => {
        // After a failed connect, some platforms fire no close event. React Native fires it right after this event, and
        // only the close event names the cause.
        if (socket === s) return;
        if (event?.message) closed(event);
        else void Promise.resolve(event).then(closed);
      };
    };
    const fail = ifCurrent((error: unknown) => {
      connectionLost(0, new RingfleetError("TOKEN", `no token: ${String(error)}`));
    });
    attemptUntil = wakeAt(now() + Time.Attempt);
    newToken()
      .then(
        ifCurrent((token) => {
          openAnother = () => {
            open(token);
          };
          openAnother();
        }),
      )
      .catch(fail);
  };

  /**
   * Returns the Login without its token. From the first Welcome on it names the user, so that no token can change that.
   */
  const loginFrame = (token = "", maxBytes = maxFrameBytes()): Login => {
    checkSleep();
    const setting = busy.forLogin();
    const frame = { minVersion: 1, maxVersion: 1, user: user() || undefined, device: host.device, heartbeat: true };
    const extras = { ...host.profile, ...(host.groups?.() && { groups: true }), ...(setting && { busy: setting }) };
    const inCall = extensions.some((e) => e.deadlines?.().length);
    const place = { waits: true, ...(inCall && { inCall }), ...(active() && { active: true }) };
    const first = { ...frame, ...extras, ...place, obeysRelayOnly: true, takesBundles: true, takesIce: true };
    if (!lastWelcome || !resumable) return first;
    const room = maxBytes - token.length - jsonBytes(extras) - loginBytes;
    const { stamp } = lastWelcome;
    return {
      ...first,
      resume: true,
      stamp,
      missedWelcomes: missedWelcomes++ || undefined,
      ...invitations.words(lingerTime(), room),
    };
  };

  /** Adds the legs to a resuming Login. They get only the room that the reports have left. */
  const withLegs = (frame: Login, token?: string): Login => {
    if (!frame.resume) return frame;
    const room = maxFrameBytes() - jsonBytes({ login: { ...frame, token } });
    const legs = extensions.flatMap((e) => e.loginLegs?.(room) ?? []);
    return legs.length ? { ...frame, legs } : frame;
  };

  const maxFrameBytes = () => lastWelcome?.maxFrameBytes || defaultMaxFrame;

  const user = () => lastWelcome?.user || host.user;

  const lingerTime = () => (lastWelcome && lastWelcome.timers && lastWelcome.timers.lingerMs) || Time.Linger;

  /** A connection, or an attempt to open one, has ended. */
  const connectionLost = (code: End | 0, error: RingfleetError) => {
    const before = welcome;
    const after = (code !== End.Replaced && error.retryAfterMs) || 0; // with REPLACED the time is meant for another program
    closeConnection();
    countSleep();
    if (code === End.Unauthorized || code === End.TokenExpired) tokenRefused = true;
    const byNode = isEndCode(code);
    const lateAttempt = before && gaveUpAt > 0 && now() < gaveUpAt + Time.LateAttempt;
    const over =
      byNode && (code >= End.Final || (code === End.Replaced && !lateAttempt)) && !triesAnotherToken(code, error);
    const left = before && logoutSent && !invitations.undecided() && !invitations.unsettled();
    const loginFails = login && !byNode && !mayRetry(error);
    if (over || left || loginFails) {
      endSession(code, error);
      return;
    }
    logoutSent = false; // send it again
    if (before) {
      lostAt = now();
      forgetAt = wakeAt(now() + lingerTime());
      if (now() >= welcomedAt + Time.Stable) failures = 0;
    }
    const urgent = timesLeft();
    const backoff = backoffLimit(failures++, urgent);
    const elsewhere = code === End.Shutdown && after;
    const [fixed, spread] = elsewhere ? [0, after] : [after, backoff];
    // The first retry in a call needs no timer, because React Native fires none while an Android app is paused.
    if (before && failures === 1 && urgent.length && !fixed) connect();
    else retryAt = wakeAt(now() + fixed + Math.random() * spread);
    // Usually another node accepts the client at once; if not, the next error is reported.
    if (!login && !(before && elsewhere)) setState("reconnecting", error);
    else if (login && host.retriesLogin) reportAttempt(error);
  };

  /** The log is for a developer who has no listener. It leaves out a failure that only repeats the last one. */
  const reportAttempt = (error: RingfleetError) => {
    if (error.message !== loggedFailure) console.warn(`ringfleet: the login is being retried: ${error.message}`);
    loggedFailure = error.message;
    host.connection(state, error);
  };

  /** Resumes the session on a new connection. The app hears of that only if the next attempt fails. */
  const replaceConnection = () =>
    connectionLost(End.Shutdown, new RingfleetError("SHUTDOWN", "the client replaces its connection", 1));

  const loginIsWanted = () => !loginReasons || Array.from(loginReasons).some((needed) => needed());

  const awaitsRetry = () => !!login && host.retriesLogin && !attemptUntil && !pageLeft;

  /** The app's login is not retried in the background, because it might end a call on the user's other device. */
  const loginPaused = () => awaitsRetry() && inBackground && !loginReasons;

  const hurryLogin = () => {
    if (!awaitsRetry()) return;
    retryAt = failures = 0;
    connect();
  };

  /** A URL that the platform refuses to open stays wrong, and a script with a wrong URL must end. */
  const mayRetry = ({ code }: RingfleetError) => {
    const hasTime = isApp || now() < loginBeganAt + Time.ScriptLogin;
    return host.retriesLogin && code !== "INVALID_ARGUMENT" && hasTime && loginIsWanted();
  };

  /** Whether the session continues after this disconnect, because the application's next token may be valid. */
  const triesAnotherToken = (code: End | 0, error: RingfleetError) => {
    if (code !== End.Unauthorized || error.cause === "TOKEN_OTHER_USER" || login || logout) return false;
    // A 401 may come from a proxy's passing fault, or from a cookie that the application is about to renew.
    const mayPass = error.cause === "HTTP_401";
    const sparesCall = mayPass && timesLeft().length > 0;
    const isSpared = sparesCall || extensions.some((e) => e.hasMedia?.());
    return (isSpared || ++refusals < maxRefusals) && (mayPass || host.refused(error));
  };

  /** Ends the session for good. */
  const endSession = (code: End | 0, error: RingfleetError) => {
    const [entering, leaving] = [login, logout];
    closeConnection();
    lastWelcome = lastToken = login = logout = undefined;
    logoutSent = pageLeft = suspended = false;
    retryAt = logoutUntil = forgetAt = failures = refusals = 0;
    unwatchPage?.();
    busy.clear();
    invitations.endAll(
      leaving || code === End.RemoteLogin || code === End.LoggedOut ? "CALLER_LOGGED_OUT" : "CALLER_GONE",
    );
    queries.failAll(error);
    extensions.forEach((e) => e.ended(error));
    clock.stop();
    setState("disconnected", leaving ? undefined : error);
    if (entering) entering.reject(error);
    if (leaving) leaving();
  };

  const finishLogout = () => {
    endSession(End.LoggedOut, new RingfleetError("LOGGED_OUT", "logout() was called"));
  };

  /** Sends the Logout, once the outcome of every confirmed accept is known. */
  const sendLogout = () => {
    if (!logout || logoutSent || !welcome || invitations.undecided()) return;
    logoutSent = true;
    extensions.forEach((e) => e.loggingOut?.());
    send({ logout: {} });
  };

  const receiveWelcome = (w: Welcome) => {
    if (lastWelcome?.user && w.user && w.user !== lastWelcome.user) {
      const text = `the token is for ${JSON.stringify(w.user)}, but this session is for ${JSON.stringify(lastWelcome.user)}`;
      endSession(End.Unauthorized, new RingfleetError("UNAUTHORIZED", text, undefined, "TOKEN_OTHER_USER"));
      return;
    }
    const first = !welcome;
    lastWelcome = w;
    resumable = true;
    missedWelcomes = refusals = 0;
    if (first) {
      welcome = w;
      tokenRefused = false;
      welcomedAt = now();
      attemptUntil = forgetAt = 0;
      liveness.welcomed(w);
      queries.welcomed();
      busy.flush();
      setState("connected");
      if (login) login.resolve();
      login = undefined;
    }
    if (first) invitations.welcomed();
    extensions.forEach((e) => e.welcomed(w));
    sendLogout();
    tick();
  };

  /** Sends a new token, and returns the node's answer. */
  const renew = (token: string) => {
    sendNow({ renew: { token: "" } }, { renew: { token } });
    return new Promise<TokenState>((resolve) => {
      renewal = (answer) => {
        if (!answer.refused) lastToken = token;
        resolve(answer);
      };
    });
  };

  const fetchAndRenew = () => {
    const attempt = attempts;
    void newToken()
      .then((token) => (token && attempt === attempts ? renew(token) : {}))
      .catch(() => ({ retryAfterMs: Time.RenewAgain }))
      .then(({ retryAfterMs }: TokenState) => {
        if (retryAfterMs && attempt === attempts) renewAt = wakeAt(now() + retryAfterMs);
      });
  };

  /** Tells the node if the client has become active since its Login, or if a leg in that Login has changed. */
  const hurryInQueue = () => {
    if (!queued || welcome || hurried) return;
    const becameActive = !claimedActive && active();
    if (!becameActive && !loginOutdated) return;
    hurried = true;
    sendNow({ hurry: {} });
  };

  const receive = (frame: ServerFrame) => {
    const { ending, token } = frame;
    const answer =
      frame.presence ??
      frame.missed ??
      frame.history ??
      frame.ongoingCalls ??
      frame.ice ??
      frame.doNotDisturb ??
      frame.addState ??
      frame.pushAnswer;
    // The application already knows of a call that has rung here, or that this client has refused as busy.
    const turnedAway = frame.remote && !invitations.has(frame.remote.invitationId) && turnedAwayOf(frame.remote);
    host.observe("received", frame);
    checkSleep();
    if (!ending) liveness.heard(frame); // an Ending may have waited in a buffer, so it is no sign of life
    if (turnedAway) events.emit("turnedAway", turnedAway);
    if (frame.welcome) receiveWelcome(frame.welcome);
    else if (frame.queued && !welcome) {
      queued = true;
      attemptUntil = wakeAt(now() + Time.Attempt);
      hurryInQueue();
    } else if (ending) {
      const { code = 0, message = "", retryAfterMs, cause } = ending;
      connectionLost(code, new RingfleetError(endName(code), message, retryAfterMs, cause));
    } else if (token) {
      const renewed = renewal;
      renewal = undefined;
      if (renewed && !token.retryAfterMs) tokenRefused = !!token.refused;
      if (renewed) renewed(token);
      else (host.expiring || fetchAndRenew)();
    } else if (frame.ice && !frame.ice.requestId) iceOfRing = { answer: frame.ice, at: Date.now() };
    else if (answer) queries.receive(answer);
    else {
      invitations.receive(frame);
      extensions.forEach((e) => e.receive(frame));
    }
    liveness.check();
    checkSuspension();
  };

  const markSleep = (ms: number) => {
    slept += ms;
    invitations.markSleep(ms);
  };

  /** Counts the time that the device has slept as time without a connection. */
  const countSleep = () => {
    markSleep(clock.gap());
    invitations.disconnected(liveness.heardAt(), lingerTime());
    const since = Math.min(now(), liveness.noticedBy(lastWelcome)); // earlier if the program was suspended
    extensions.forEach((e) => e.disconnected?.(since, slept));
    slept = 0;
  };

  /**
   * Looks for a jump of the wall clock. If the connection still works, any sleep was too short to matter
   * (docs/clients/protocol.md).
   */
  const checkSleep = () => {
    const gap = clock.gap();
    if (!gap) return;
    markSleep(gap);
    if (welcome) {
      maybeSlept = true;
      liveness.probe();
    } else {
      countSleep();
      if (retryAt) retryAt = wakeAt(now());
    }
  };

  const tick = () => {
    checkSleep();
    if (invitations.live.size) wakeAt(now() + Time.Second); // to notice sleep
    // Only a Login can tell the node that the app has got a screen for groups.
    if (welcome && !logout && host.groups?.() && !announcedGroups) replaceConnection();
    if (isDue(attemptUntil)) connectionLost(0, timeout());
    hurryInQueue();
    if (isDue(openAnotherAt)) {
      openAnotherAt = 0;
      openAnother!();
    }
    if (isDue(retryAt)) {
      retryAt = 0;
      if (!loginPaused()) connect();
    }
    if (isDue(renewAt)) {
      renewAt = 0;
      fetchAndRenew();
    }
    if (isDue(forgetAt)) {
      forgetAt = 0;
      invitations.endAll();
    }
    if (isDue(logoutUntil)) {
      if (invitations.undecided()) logoutUntil = wakeAt(now() + Time.Second);
      else finishLogout();
    }
    liveness.check();
    queries.tick(welcome);
    invitations.tick(!!welcome);
    extensions.forEach((e) => e.tick());
    checkSuspension();
  };

  /**
   * In the background, keeps a connection only while something needs it (docs/clients/protocol.md, "In the
   * background").
   */
  const checkSuspension = () => {
    if (!inBackground || state === "disconnected" || pageLeft) return;
    if (needsConnection()) {
      wake();
      wakeAt(now() + Time.Second); // the need may end without a frame
    } else if (!suspended) {
      closeConnection();
      countSleep();
      suspended = true;
      retryAt = forgetAt = failures = 0;
      host.connection((state = "reconnecting"), new RingfleetError("SUSPENDED", "suspend() was called"));
    }
  };

  const wake = () => {
    if (!suspended) return;
    suspended = false;
    forgetAt = wakeAt(now() + lingerTime());
    host.connection(state);
    connect();
  };

  /** Makes sure that there is a working connection, without the usual waits. */
  const reconnect = () => {
    if (state === "disconnected" || pageLeft || suspended) return;
    if (login) {
      if (!loginPaused()) hurryLogin();
      return;
    }
    checkSleep();
    if (welcome) {
      if (!liveness.probing()) liveness.probe();
    } else if (retryAt || now() > attemptUntil - Time.Attempt + Time.StaleAttempt) {
      closeConnection();
      retryAt = failures = 0;
      connect();
    }
  };

  /**
   * Firefox closes the socket when a navigation begins, so the Logout needs a beacon there. The page cannot log out
   * earlier, because the navigation may turn out to be a download. The close event may still be queued.
   */
  const sendLastLogout = () => {
    const { readyState = 1 } = (socket ?? {}) as { readyState?: number };
    if ((readyState === 1 && send({ logout: {} })) || !lastWelcome || !resumable) return;
    const legs = extensions.flatMap((e) => e.legs?.() ?? []).map((leg) => ({ leg }));
    const sends = invitations.resumedSends().map((request) => ({ send: request }));
    const frame = { ...loginFrame(lastToken, maxBeaconLogin), token: lastToken };
    sendLogoutBeacon(lastUrl, [{ login: frame }, ...legs, ...sends]);
  };

  /** Logs out, because the next page may log in as the same user, and because this one must stop ringing others. */
  const leavePage = () => {
    extensions.forEach((e) => (logout ? e.loggingOut?.() : e.leavingPage?.()));
    if (!invitations.undecided()) sendLastLogout();
    if (logout) {
      finishLogout();
      return;
    }
    closeConnection();
    pageLeft = true;
    resumable = suspended = false;
    retryAt = forgetAt = 0;
    invitations.endAll("CALLER_LOGGED_OUT");
    const error = new RingfleetError("HIDDEN", "the page was left");
    extensions.forEach((e) => e.ended(error));
    if (!login) setState("reconnecting", error);
  };

  const returnToPage = () => {
    if (!pageLeft) return;
    pageLeft = false;
    connect();
  };

  const newLogin = () => {
    if (!webSocket())
      return Promise.reject(invalid("no global WebSocket: set the option WebSocket, for example to the class from ws"));
    setState("connecting");
    [loginBeganAt, loggedFailure] = [now(), ""];
    unwatchPage = watchPage({ resumed: reconnect, left: leavePage, returned: returnToPage });
    loggedIn = new Promise((resolve, reject) => {
      login = { resolve, reject };
      connect();
    });
    return loggedIn;
  };

  const enterSession = (): Promise<void> => {
    loginReasons = undefined;
    if (logout) return loggingOut.then(enterSession);
    if (state === "disconnected") return newLogin();
    hurryLogin();
    reconnect();
    return loggedIn;
  };

  const session = {
    invitations,
    queries,
    busy,
    events,
    reconnect,
    clock,
    send,
    checkLiveness,
    /** The servers that have come with the last ring on this connection. */
    iceOfRing: () => iceOfRing,
    limits: newMessageLimits(now, () => lastWelcome?.maxMessageBytes),

    extend(extension: Extension) {
      extensions.push(extension);
    },

    /** A leg in the last Login has changed. If that Login still waits, the node must ignore its legs. */
    outdateLogin() {
      loginOutdated = true;
      hurryInQueue();
    },

    /** The Welcome of the connection; undefined while there is none. */
    welcome: () => welcome,

    state: () => state,

    /** The user of the last login, as the node knows it. */
    user,

    pushApps: () => lastWelcome?.pushApps ?? [],

    timers: () => (lastWelcome && lastWelcome.timers) || {},

    /** Returns for how long a Send or an Add with this time limit is repeated. */
    sendTime: (noResponseMs?: number) => noResponseMs || lastWelcome?.timers?.noResponseMs || 30_000,

    /** Whether the app has the option groups. */
    hasGroups: () => !!host.groups?.(),

    /** Whether invitations can be sent. */
    open: () => (state === "connected" || state === "reconnecting") && !logout,

    login: enterSession,

    /** Starts a session for a pushed call if there is none. No Login is sent if `needed` is false by then. */
    loginFor(needed: () => boolean) {
      if (state === "disconnected") {
        loginReasons = new Set();
        newLogin().catch(() => undefined); // the event `connection` reports a failure
      }
      if (loginPaused()) hurryLogin();
      if (login) loginReasons?.add(needed);
    },

    suspend() {
      isApp = inBackground = true;
      checkSuspension();
    },

    resume() {
      isApp = true;
      inBackground = false;
      wake();
      reconnect();
    },

    logout(): Promise<void> {
      // A pushed call must not log in again.
      if (state === "disconnected") invitations.endAll("CALLER_LOGGED_OUT");
      if (state === "disconnected" || logout) return loggingOut;
      loggingOut = new Promise((resolve) => {
        logout = resolve;
      });
      if (login) finishLogout();
      else {
        logoutUntil = wakeAt(now() + Time.Logout);
        sendLogout();
        wake();
        wakeAt(now());
      }
      return loggingOut;
    },

    /** Sends a new token, if the current one expires. */
    renew: (token: string) => (welcome && welcome.tokenRemainingMs ? renew(token) : Promise.resolve<TokenState>({})),

    online: (users: readonly string[], withActivity?: true) =>
      queries.ask<Presence>({
        frame: (requestId) => ({ queryPresence: { requestId, users, withActivity } }),
        unsupported: ({ maxPresenceUsers }) => !maxPresenceUsers && "this node cannot tell who is online",
        timeoutMs: Time.Presence,
        patient: false,
      }),
  };
  return session;
}
