/**
 * All invitations of one device. The table sends, retries, reports and keeps what docs/clients/protocol.md requires. It
 * behaves like the Go package client, and leaves every decision about a single invitation to that invitation's state
 * machine.
 *
 * Nothing here reads a clock or a socket: both are in {@link Host}, so that a conversation can be replayed.
 *
 * @module
 */

import type { Clock } from "../platform/clock.js";
import type {
  Address,
  Answer,
  ClientFrame,
  Report,
  Request,
  RequestKind,
  ServerFrame,
  Timers,
  View,
} from "../wire/frames.js";
import {
  cancel,
  ended,
  fail,
  forget,
  fullReportOf,
  localStates,
  newMachine,
  plain,
  readView,
  rejected,
  reply,
  reportOf,
  resumedOf,
  send,
  State,
  update,
} from "./machine.js";
import type { Machine, Output, Update } from "./machine.js";
import type { FailureCode, Outcome, Reason } from "../wire/outcome.js";

/** The session, as seen by its invitations. */
export interface Host extends Pick<Clock, "now" | "wakeAt" | "due"> {
  /** Calls {@link InvitationTable.markSleep} if the device may have slept since the last check. */
  checkSleep(): void;
  /** Sends a frame; false if there is no connection to send it on. */
  send(frame: ClientFrame): boolean;
  /** Whether an offer may be shown now. If not, it is kept for {@link InvitationTable.showKept}. */
  listening(): boolean;
  /** Whether the app lacks the option groups, or the Login of the current connection did. */
  lacksGroups(): boolean;
  /** The application's view of an invitation has changed. */
  changed(call: InvitationRecord): void;
}

/** The state of an invitation as the application sees it: one word for both sides. */
export type InvitationState = "sending" | "ringing" | "accepting" | "ending" | Outcome["outcome"];

export interface InvitationRecord extends Machine {
  readonly peer: string;
  peerName: string;
  peerPicture: string;
  video: boolean;
  /** The invitation never merges with a crossing call: it is for a conference or a group, or from a back end. */
  separate: boolean;
  /** Callee: the invitation rings even during a call. */
  interrupts: boolean;
  /** The media of the call must go through TURN. */
  relayOnly?: boolean;
  /** Caller: called before the invitation fails because its callee is an address. */
  addressed?: (address: Address) => void;
  /** Callee: the members of the group call into which the invitation leads. */
  roster?: View["roster"];
  returned?: { from: string; fromName?: string; reason: string };
  /** Callee: the client has refused by itself, because the user is in a call. */
  busy?: true;
  /** A property other than the state has changed since the last change event. */
  dirty?: boolean;
  /** A push may lack the content. In that case the first view supplies it. */
  content: string;
  readonly channelId: string;
  /** The body of the Send, to repeat it; undefined for a callee. */
  readonly terms?: Omit<Request, "requestId">;
  /** The state in the last change event. */
  shown?: InvitationState;
  /** The callee has no connected device, by the node's last view. Only valid while the state is `sending`. */
  calleeOffline: boolean;
  outcome?: Outcome;
  /** When the current state times out. It is 0 or absent if that is unknown. */
  deadline?: number;
  /** Caller: until when the Send is repeated. */
  sendUntil?: number;
  /** Caller: the device has slept past `sendUntil`. */
  overdue?: boolean;
  readonly beganAt: number;
  endedAt?: number;
  /**
   * The length of a suspected sleep of the device. It is kept until the client knows whether the device has really
   * slept.
   */
  slept: number;
  /** A view is expected. If none arrives, the client queries the invitation. */
  awaited?: boolean;
  /**
   * When the node asked for the invitation because it had lost it, or absent if it never did. For some time after that,
   * NOT_FOUND is not final.
   */
  askedAt?: number;
  /**
   * When to query the invitation, or to repeat the report of a refusal. 0 or absent means never. `checks` counts these
   * attempts.
   */
  checkAt?: number;
  checks: number;
  /** Caller: another callee of the group has answered. */
  late?: boolean | undefined;
  /** Caller: called at once when this device has confirmed an accept. */
  confirm?: (() => void) | undefined;
  /** Called after each step, including steps that the application does not see. */
  stepped?: () => void;
  /**
   * Callee: set while only a push has announced the invitation. The node may not know of it, so nothing about it is
   * sent on the connection: an accept waits for the first view, and a refusal is passed to `decline`. The
   * function `accept` only learns that the user wants the call.
   */
  expected?: { accept(): void; decline(): void } | undefined;
  /** Callee: called when the node offers an expected invitation that still rings. */
  offered?: () => void;
}

interface Pending {
  readonly kind: RequestKind;
  readonly call: InvitationRecord;
  body: Request;
  /** A Send that answers a Retell: the application does not wait for it. */
  readonly recovery: boolean;
  /** It was sent, on any connection. */
  sent: boolean;
  /** The number of transmissions that no node has answered with "try again". */
  unanswered: number;
  /** The client has canceled this Send, because its time was over. */
  timedOut?: true;
  sentAt: number;
  next: number;
  /** The interval between `next` and the following retry. */
  wait: number;
}

/** Times in milliseconds. */
const enum Time {
  Second = 1_000,
  /** The longest time limit of a state. */
  MaxTimer = 600_000,
  /** The minimum time between two transmissions of a Send. */
  MinResend = 250,
  MinRetry = 1_000,
  MaxRetry = 8_000,
  /** For this long after a Welcome the interval between retries does not double. */
  FastRetry = 6_000,
  /** How long the client waits for a view before it queries the invitation. */
  Query = 2_000,
  Refusal = 4_000,
  /** The default of the node's grace. */
  Grace = 30_000,
  /** For this long after its time is over, a Send that may ring is repeated although the node rejects it. */
  Abandon = 30_000,
  /** How long NOT_FOUND is not final after the node asked for the invitation. */
  Recovery = 5_000,
  /**
   * If the node last asked for the invitation longer ago than this, a NOT_FOUND starts another recovery period. The
   * value is Recovery plus MaxRetry.
   */
  NextRecovery = 13_000,
  /**
   * A client that received nothing for this long before it gave up its connection is assumed to have been suspended.
   */
  Suspended = 60_000,
}

/** Protects against a faulty node. The node enforces the limits of a user. */
const maxLive = 100_000;
/** The number of settled invitations whose final report is kept. */
const maxSettled = 256;
const maxLoginWords = 1_000;

/** Whether the other side's outcome may depend on the report about an invitation. */
const urgent = (c: InvitationRecord) =>
  c.caller ? !!c.confirmed : c.state === State.Accepting || c.state === State.CalleeAccepted;

const stateOf = (c: InvitationRecord): InvitationState => {
  if (c.outcome) return c.outcome.outcome;
  if (c.ending) return "ending";
  if (c.caller ? c.confirmed : c.state === State.Accepting) return "accepting";
  return c.caller && c.state < State.Ringing ? "sending" : "ringing";
};

export const outcomeOf = (c: Machine, answer?: Answer): Outcome => {
  const reason = (c.reason || undefined) as Reason;
  if (c.state === State.Canceled) return { outcome: "canceled", reason };
  if (c.state === State.Failed) {
    const { retryAfterMs, cause, message } = answer || {};
    return { outcome: "failed", code: c.code as FailureCode, reason, retryAfterMs, cause, message };
  }
  const accepted = c.state === (c.caller ? State.CallerAccepted : State.CalleeAccepted);
  return { outcome: accepted ? "accepted" : "refused", response: c.response, ...(c.reason && { reason }) } as Outcome;
};

/** Cancels an invitation that no node has. */
const withdraw = (c: InvitationRecord): Output =>
  update(c, readView({ state: localStates[State.Canceled], reason: "CALLER_CANCELED", settled: true }, true));

/** Copies the names and flags of a view. A view that lacks one of them does not clear it. */
const learnDetails = (c: InvitationRecord, view: View) => {
  c.roster ??= view.roster;
  const { returnedFrom: from, returnedFromName: fromName, returnReason: reason = "" } = view.roster ?? {};
  if (from) c.returned ??= { from, ...(fromName && { fromName }), reason };
  const details = {
    peerName: c.caller ? view.calleeName : view.callerName,
    peerPicture: c.caller ? view.calleePicture : view.callerPicture,
    video: view.video,
    separate: view.separate || !!view.roster,
    interrupts: view.interrupts,
    relayOnly: view.relayOnly,
  };
  for (const [name, value] of Object.entries(details))
    if (value && value !== c[name as keyof typeof details]) Object.assign(c, { [name]: value, dirty: true });
};

export type InvitationTable = ReturnType<typeof newInvitationTable>;

export function newInvitationTable(host: Host) {
  const { now, due } = host;
  const live = new Set<InvitationRecord>();
  /** Live and ended invitations by their ids. The most recently ended invitations come last. */
  const known = new Map<string, InvitationRecord>();
  /** Offers that wait for a listener, by their ids, with the time of their arrival. They are not reported. */
  const kept = new Map<string, { readonly view: View; readonly at: number }>();
  /** Requests without an answer, the oldest first. */
  let pending: Pending[] = [];
  let lastRequestId = Math.floor(Math.random() * 1e15);
  let fastRetryUntil = 0;
  let queryAt = 0;
  /** Invitations whose reports must still be sent. They are sent in batches. */
  let unreported: InvitationRecord[] = [];
  let reportAt = 0;

  const newCall = (
    caller: boolean,
    peer = "",
    content = "",
    channelId = "",
    terms?: InvitationRecord["terms"],
  ): InvitationRecord => ({
    ...newMachine(caller),
    peer,
    content,
    channelId,
    terms,
    peerName: "",
    peerPicture: "",
    video: !!terms?.video,
    separate: !!(terms?.conference || terms?.open),
    interrupts: false,
    calleeOffline: false,
    beganAt: now(),
    slept: 0,
    checks: 0,
  });

  const all = () => new Set([...live, ...known.values()]);

  const sendReport = (word?: Report) => word && host.send({ word });

  /** The time until the current state times out: 0 if it is unknown, and 1 if it has passed. */
  const remaining = (c: InvitationRecord) =>
    c.deadline && Math.min(Math.max(Math.ceil(c.deadline - now()), 1), Time.MaxTimer);

  const fullReport = (c: InvitationRecord) => (c.expected ? undefined : fullReportOf(c, remaining(c), c.response));

  const requestOf = (c: InvitationRecord, kind: RequestKind) => pending.find((p) => p.call === c && p.kind === kind);

  const request = (kind: RequestKind, call: InvitationRecord, fields: Omit<Request, "requestId">, recovery = false) => {
    const p: Pending = {
      kind,
      call,
      body: { requestId: `${++lastRequestId}`, ...fields },
      recovery,
      sent: false,
      unanswered: 0,
      sentAt: 0,
      next: 0,
      wait: Time.MinRetry,
    };
    pending.push(p);
    return p;
  };

  const transmit = (p: Pending) => {
    if (p.body.open && host.lacksGroups()) {
      const message = "a group call needs the client's option groups";
      if (!ended(p.call)) applyOutput(p.call, fail(p.call, "FORBIDDEN", ""), { cause: "GROUPS_UNSUPPORTED", message });
      return;
    }
    p.sentAt = now();
    p.next = p.sentAt + p.wait;
    if (p.sentAt >= fastRetryUntil) p.wait = Math.min(2 * p.wait, Time.MaxRetry);
    if (host.send({ [p.kind]: p.body })) {
      p.sent = true;
      p.unanswered++;
    }
    host.wakeAt(p.next);
  };

  /** Whether a node may have received the Send p, although it has not answered OK. */
  const maybeReceived = (p: Pending) => p.recovery || p.unanswered > 0;

  /**
   * If a Send has no state, a node restarts its full time limit. So an overdue Send states that its time has run out.
   */
  const resumed = (c: InvitationRecord) =>
    c.overdue && !c.state ? resumedOf({ ...c, state: State.Sent }, 1) : resumedOf(c, remaining(c));

  const resend = (p: Pending, soon = false) => {
    if (soon) p.wait = Time.MinRetry;
    if (p.kind === "send" && maybeReceived(p)) p.body = { ...p.body, resumed: resumed(p.call) };
    transmit(p);
  };

  /** Carries out the output of a state machine. */
  const applyOutput = (c: InvitationRecord, out: Output, answer?: Answer) => {
    if (c.id) known.set(c.id, c);
    if (out.report && !c.settled) {
      // A node that repeats an offer may have lost the accept, or the time when the ringing began.
      const repeated = !c.caller && !ended(c) && !out.event && !requestOf(c, "accept");
      sendReport(repeated ? fullReport(c) : out.report);
    }
    if (out.request && !requestOf(c, out.request))
      transmit(
        request(out.request, c, {
          invitationId: c.id,
          response: c.response || undefined, // a caller has none before the end
          answeredElsewhere: c.late,
          busy: c.busy,
        }),
      );
    if (c.confirmed && c.confirm) c.confirm();
    if (ended(c) && live.delete(c)) {
      c.endedAt = now();
      pending = pending.filter((p) => p.call !== c);
      if (c.id) keep(c);
      if (c.state === State.CalleeRefused && !c.caller) {
        c.checks = 0;
        scheduleCheck(c, Time.Refusal);
      }
      c.outcome = outcomeOf(c, answer);
    }
    show(c);
    c.stepped?.();
  };

  /** Keeps an ended invitation, so that its report can be repeated, and a late offer does not ring. */
  const keep = (c: InvitationRecord) => {
    known.delete(c.id);
    known.set(c.id, c);
    if (known.size - live.size <= maxSettled) return;
    const over = Array.from(known.values()).filter(
      (old) => ended(old) && (old.settled || now() - old.endedAt! > Time.MaxTimer),
    );
    over.slice(0, -maxSettled).forEach((old) => known.delete(old.id));
  };

  const show = (c: InvitationRecord) => {
    const state = stateOf(c);
    if (c.shown !== state || c.dirty) {
      c.dirty = false;
      c.shown = state;
      host.changed(c);
    }
  };

  const scheduleCheck = (c: InvitationRecord, after: number) => {
    c.checkAt = now() + after * 2 ** c.checks;
    c.checks = Math.min(c.checks + 1, 3);
    host.wakeAt(c.checkAt);
  };

  const scheduleQuery = (c: InvitationRecord) => {
    if (live.has(c) && !c.expected) {
      c.awaited = true;
      queryAt = queryAt || now() + Time.Query;
      host.wakeAt(queryAt);
    }
  };

  const query = (c: InvitationRecord) => {
    c.awaited = false;
    if (c.id && !requestOf(c, "query")) transmit(request("query", c, { invitationId: c.id }));
  };

  const recovering = (c: InvitationRecord) => now() < c.askedAt! + Time.Recovery; // false if askedAt is absent

  /** Whether to ignore NOT_FOUND as the answer to a Query. The first NOT_FOUND is not final. */
  const ignoreNotFound = (c: InvitationRecord) => {
    if (!c.askedAt || now() > c.askedAt + Time.NextRecovery) c.askedAt = now();
    return recovering(c);
  };

  /** Reports an invitation to a node that has lost it. */
  const restore = (c: InvitationRecord) => {
    if (!c.caller || ended(c)) {
      sendReport(fullReport(c));
      return;
    }
    const p = requestOf(c, "send");
    if (p) resend(p, true);
    else transmit(request("send", c, { ...c.terms, resumed: resumed(c) }, true));
    if (c.confirmed) sendReport(reportOf(c));
  };

  const applyUpdate = (c: InvitationRecord, u: Update, view: View = {}) => {
    if (u.state < 0) return; // a state of a newer version
    const { remainingMs = 0 } = view;
    if (!ended(c)) learnDetails(c, view);
    c.awaited = false;
    const out = update(c, u);
    if (c.calleeOffline !== u.calleeOffline && c.shown === "sending") c.dirty = true;
    c.calleeOffline = u.calleeOffline;
    if (u.state === c.state) {
      const deadline = now() + remainingMs;
      // A repeated offer does not prolong the ringing.
      if (remainingMs) c.deadline = !c.caller && c.deadline ? Math.min(c.deadline, deadline) : deadline;
      else if (c.deadline! > now()) c.deadline = 0;
    }
    applyOutput(c, out);
    if (c.caller && c.state === State.Sent) scheduleCheck(c, Time.Query);
  };

  const unansweredSends = () => pending.filter((p) => p.kind === "send" && !p.recovery);

  /** Ends an invitation for which the node has sent no offer. */
  const endExpected = (
    c: InvitationRecord,
    state: State,
    reason: string,
    code = state === State.Failed ? "EXPIRE" : "",
  ) => {
    if (!c.expected) return;
    c.expected = undefined;
    Object.assign(c, { state, code, reason, settled: true });
    applyOutput(c, {});
  };

  /** The node sent the first view of an invitation that a push has announced. */
  const receiveExpected = (c: InvitationRecord, u: Update, view: View) => {
    if (c.ending) return; // the link is refusing it, and the node repeats the view
    if (u.state > State.Offered) {
      sendReport(update(newMachine(false), u).report); // as for an invitation that was never shown
      if (ended(u) && u.state !== State.CalleeAccepted) endExpected(c, u.state, u.reason, u.code);
      else endExpected(c, State.Failed, "OUTCOME_FORGOTTEN"); // an earlier program of this device has accepted
      return;
    }
    c.expected = undefined;
    c.deadline = 0;
    if (c.content !== (view.content ?? "")) c.dirty = true;
    learnDetails(c, view);
    c.content = view.content ?? "";
    if (c.state === State.Accepting) applyOutput(c, { request: "accept" });
    else applyUpdate(c, u, view);
    if (c.shown === "ringing") c.offered?.();
  };

  /** The node sent the state of an invitation. An offer that is `wanted` is shown even if nobody listens. */
  const receiveView = (view: View, caller: boolean, wanted = false) => {
    const u = readView(view, caller);
    let c = known.get(u.id);
    if (u.state < 0 || !u.id || (c && c.caller !== caller)) return; // of a newer or faulty node
    if (c?.expected) receiveExpected(c, u, view);
    else if (c) {
      if (!c.settled) applyUpdate(c, u, view);
      else if (!u.settled) sendReport(reportOf(c));
    } else if (caller) {
      // An unanswered Send may have created this invitation. If there is no such Send, an earlier program sent it.
      const sends = unansweredSends();
      sends.forEach((p) => {
        if (now() - p.sentAt >= Time.MinResend) resend(p);
      });
      if (!sends.length && ended(u) && !u.settled) sendReport(reportOf({ ...newMachine(true), ...u }));
    } else if (u.state <= State.Offered && !u.settled && !wanted && !host.listening()) {
      if (kept.size < maxLive) kept.set(u.id, { view, at: now() });
    } else if (u.state > State.Offered || live.size < maxLive) {
      kept.delete(u.id);
      if (u.settled) return;
      c = newCall(false, view.caller, view.content, view.channelId);
      learnDetails(c, view);
      if (u.state > State.Offered) {
        // The invitation was never shown here, and must not be shown after this report.
        const word = update(c, u).report;
        sendReport(word);
        c.state = State.Failed;
        if (u.state !== State.CalleeAccepted && ended(u)) c.state = u.state;
        c.settled = true;
        keep(c);
      } else {
        live.add(c);
        applyUpdate(c, u, view);
      }
    }
  };

  /** Shows the offer with this id, if it is kept and has not expired. */
  const showKeptOffer = (id: string) => {
    const offer = kept.get(id);
    if (!offer) return;
    kept.delete(id);
    const { view, at } = offer;
    const remainingMs = view.remainingMs && view.remainingMs - (now() - at);
    if (!view.remainingMs || remainingMs! > 0) receiveView({ ...view, remainingMs }, false, true);
  };

  /** Ends a canceled invitation whose Send was just answered with "try again", unless it may still ring. */
  const abandon = (p: Pending) => {
    const c = p.call;
    if (!maybeReceived(p)) applyOutput(c, p.timedOut ? fail(c, "UNAVAILABLE", "") : withdraw(c));
    else if (now() >= c.sendUntil! + Time.Abandon) applyOutput(c, forget(c));
  };

  const receiveAnswer = (a: Answer) => {
    const p = pending.find(({ body }) => body.requestId === a.requestId);
    if (!p) return;
    const c = p.call;
    const { kind } = p;
    const view = a.local || a.remote;
    const u = view && readView(view, !!a.local);
    let error = plain(a.error);
    const first = kind === "send" && !p.recovery;
    const lost = error === "NOT_FOUND" || error === "ALREADY_END";
    const busy = error === "UNAVAILABLE" || (error === "LIMIT_EXCEEDED" && !first);
    const unknownYet = lost && kind === "query" && ignoreNotFound(c);
    if (busy || (error === "NOT_FOUND" && !unknownYet && kind !== "send" && recovering(c))) {
      p.unanswered = Math.max(p.unanswered - 1, 0);
      const wait = kind === "send" ? p.wait : p.wait / 2; // it was doubled when p was sent
      p.next = now() + Math.max(a.retryAfterMs || 0, wait / 2) + (Math.random() * wait) / 2;
      host.wakeAt(p.next);
      if (first && c.ending) abandon(p);
      return;
    }
    pending = pending.filter((other) => other !== p);
    if (first) {
      if (!error && !a.invitationId) error = "ALREADY_END";
      if (u && u.id && u.caller && (ended(u) || (!error && u.state > 0))) applyUpdate(c, u, view);
      else if (!error) applyUpdate(c, readView({ invitationId: a.invitationId, state: localStates[State.Sent] }, true));
      if (error) {
        if (a.address?.callees?.length && !c.ending) c.addressed?.(a.address);
        // The node has allowed a call to an address, so its rejection does not override a hang-up.
        const out = a.address && c.ending ? withdraw(c) : rejected(c, error);
        applyOutput(c, ended(c) ? out : fail(c, error, ""), a);
      }
    } else if (p.recovery) {
      if (u && u.caller && u.id === c.id && u.state) receiveView(view, true);
      else scheduleQuery(c);
    } else if (unknownYet) {
      if (error === "NOT_FOUND") restore(c);
      scheduleQuery(c);
    } else {
      if (u && u.id === c.id && u.caller === c.caller) applyUpdate(c, u, view);
      if (error && live.has(c)) applyOutput(c, kind === "query" && lost ? forget(c) : rejected(c, error));
      if (lost) scheduleQuery(c);
    }
  };

  /** The node asks for one invitation. */
  const receiveRetell = (id: string, caller: boolean) => {
    const c = known.get(id);
    if (!c) {
      if (caller) unansweredSends().forEach((p) => resend(p));
    } else if (c.caller === caller) {
      restore(c);
      pending.forEach((p) => {
        if (p.call === c && p.kind !== "send" && p.kind !== "query") resend(p, true);
      });
      c.askedAt = now();
      scheduleQuery(c);
    }
  };

  const sendReports = (count: number) => {
    unreported.splice(0, count).forEach((c) => {
      const word = fullReport(c);
      if (word && !word.sent) sendReport(word);
    });
    reportAt = unreported.length && now() + Time.Second;
    if (reportAt) host.wakeAt(reportAt);
  };

  /** Ends an invitation whose Send no node has received. Returns false if a node may have received it. */
  const endUnsent = (c: InvitationRecord, out: () => Output) => {
    const p = requestOf(c, "send");
    if (!p || maybeReceived(p)) return false;
    applyOutput(c, out());
    return true;
  };

  const invitations = {
    /** The live invitations, in the order in which they began. */
    live,

    /**
     * Sends an invitation. The frame goes out in a later microtask, or when `after` resolves. An invitation that is
     * canceled before that never rings.
     */
    invite(
      callee: string,
      content: string,
      channelId: string,
      timers: Timers | undefined,
      sendFor: number,
      error = "",
      more?: Pick<Request, "group" | "video" | "conference" | "open" | "key" | "grant" | "followsAddress">,
      after: Promise<unknown> = Promise.resolve(),
    ) {
      host.checkSleep(); // a sleep that came before this call must not count for it
      const terms = {
        key: randomKey(),
        callee,
        content: content || undefined,
        channelId: channelId || undefined,
        timers,
        ...more,
      };
      const c = newCall(true, callee, content, channelId, terms);
      if (live.size >= maxLive) error = "LIMIT_EXCEEDED";
      live.add(c);
      send(c);
      c.sendUntil = now() + sendFor;
      host.wakeAt(c.sendUntil);
      const p = request("send", c, terms);
      void after.then(() => {
        if (error) applyOutput(c, fail(c, error, ""));
        else if (!ended(c) && !p.sent) transmit(p);
      });
      show(c);
      return c;
    },

    /** Returns an accepted invitation that stands for one which another leg has answered. The table does not keep it. */
    answeredEarlier: (caller: boolean, id: string, peer: string, channelId: string): InvitationRecord => ({
      ...newCall(caller, peer, "", channelId),
      id,
      state: caller ? State.CallerAccepted : State.CalleeAccepted,
      settled: true,
      shown: "accepted",
      outcome: { outcome: "accepted", response: "" },
    }),

    has: (id = "") => known.has(id),

    /** Returns the invitation with this id, if it is known. A kept offer is shown now, because the app wants it. */
    find(id: string) {
      if (kept.has(id)) host.checkSleep();
      showKeptOffer(id);
      const c = known.get(id);
      if (c && ended(c) && !c.outcome) {
        c.outcome = outcomeOf(c); // it had ended before it could ring
        show(c);
      }
      return c;
    },

    /** Shows an incoming invitation that a push has announced; see {@link InvitationRecord.expected}. */
    expect(id: string, view: View, expected: InvitationRecord["expected"]) {
      host.checkSleep(); // a sleep that came before the push must not count for it
      const c = { ...newCall(false, view.caller, view.content, view.channelId), id, state: State.Offered, expected };
      learnDetails(c, view);
      live.add(c);
      applyOutput(c, {});
      return c as InvitationRecord;
    },

    endExpected,

    cancel(c: InvitationRecord, late?: boolean) {
      c.late = c.late || late;
      const out = cancel(c);
      if (!out.error && !endUnsent(c, () => withdraw(c))) applyOutput(c, out);
      return out.error;
    },

    reply(c: InvitationRecord, accept: boolean, response: string) {
      const { expected } = c;
      if (expected && !accept) c.state = State.Offered; // an accept that still waits is withdrawn
      const out = reply(c, accept);
      if (out.error) return out.error;
      c.response = response;
      if (accept && !expected) c.deadline = 0; // the node's answer has the accept's deadline
      applyOutput(c, expected ? {} : out);
      if (accept) expected?.accept();
      else expected?.decline();
      return undefined;
    },

    remaining: (c: InvitationRecord) => (ended(c) || !c.deadline ? 0 : Math.max(c.deadline - now(), 0)),

    /** Whether a call is live, or has ended within the grace and the node may still lack its final report. */
    active: () =>
      live.size > 0 || Array.from(known.values()).some((c) => !c.settled && now() < c.endedAt! + Time.Grace),

    /** Whether this device has confirmed an accept, so that a logout has to wait for the outcome. */
    undecided: () => Array.from(live).some((c) => c.confirmed),

    /** Whether an accepted invitation is not settled yet: the node may have lost the report. */
    unsettled: () =>
      Array.from(known.values()).some((c) => !c.caller && c.state === State.CalleeAccepted && !c.settled),

    /** Returns the reports that fit into `room` bytes of a Login. The other reports are sent after the Welcome. */
    words(linger: number, room: number) {
      const words: Report[] = [];
      const unsettled = Array.from(known.values()).filter(
        (c) => !c.settled && !(ended(c) && now() - c.endedAt! > linger),
      );
      unreported = [];
      // The reports that decide an outcome come first, because the other reports have to wait for the Welcome.
      [...unsettled.filter(urgent), ...unsettled.filter((c) => !urgent(c))].forEach((c) => {
        const word = fullReport(c);
        if (!word) return;
        const size = jsonBytes(word) + 1;
        if (words.length < maxLoginWords && size <= room) {
          words.push(word);
          room -= size;
        } else unreported.push(c);
      });
      return { words, moreWords: unreported.length > 0 || undefined };
    },

    /** Returns the Sends with which any node can take over the live outgoing invitations. */
    resumedSends: (): Request[] =>
      Array.from(live)
        .filter((c) => c.caller && c.id)
        .map((c) => ({ ...c.terms, requestId: `${++lastRequestId}`, resumed: resumed(c) })),

    /** Shows the waiting offers that have not expired, if offers can be shown now. */
    showKept() {
      if (kept.size) host.checkSleep();
      if (host.listening()) kept.forEach((_, id) => showKeptOffer(id));
    },

    /** Records that the device may have slept for `ms` while the monotonic clock was paused. */
    markSleep(ms: number) {
      all().forEach((c) => (c.slept += ms));
    },

    /** The connection has outlasted what looked like sleep, so the node's views are current. */
    ignoreSleep() {
      all().forEach((c) => (c.slept = 0));
    },

    /**
     * Called while there is no connection. The last frame arrived at heardAt. It applies the marked sleep, and ends the
     * invitations that expired during it, so that they neither ring here nor are resent to ring elsewhere.
     */
    disconnected(heardAt: number, linger: number) {
      kept.clear(); // the node resends the offers that still ring
      all().forEach((c) => {
        const { slept } = c;
        const away = now() - Math.max(heardAt, c.beganAt) + slept;
        const earlier = (time?: number) => time && Math.max(time - slept, 1);
        c.slept = 0;
        c.deadline = earlier(c.deadline);
        c.sendUntil = earlier(c.sendUntil);
        if (c.endedAt) c.endedAt -= slept;
        if (ended(c) || c.expected || !(slept || away > Time.Suspended)) return;
        c.overdue = c.caller && c.sendUntil! <= now();
        if (!c.caller && c.state === State.Offered && c.deadline && c.deadline <= now())
          applyOutput(c, fail(c, "EXPIRE", "EXPIRED"));
        else if (away > linger) applyOutput(c, forget(c));
      });
    },

    /** Called for the first Welcome on a connection. */
    welcomed() {
      sendReports(100);
      fastRetryUntil = now() + Time.FastRetry;
      pending = pending.filter((p) => !p.recovery);
      pending.forEach((p) => resend(p, true));
      live.forEach((c) => scheduleQuery(c));
      invitations.tick(true);
    },

    receive(frame: ServerFrame) {
      if (frame.answer) receiveAnswer(frame.answer);
      else if (frame.local) receiveView(frame.local, true);
      else if (frame.remote) receiveView(frame.remote, false);
      else if (frame.retell) receiveRetell(frame.retell.invitationId || "", frame.retell.side === "SIDE_CALLER");
    },

    /** Does the work that is due, and schedules a tick for the time when the remaining work will be due. */
    tick(connected: boolean) {
      unansweredSends().forEach((p) => {
        const c = p.call;
        if (c.ending || !due(c.sendUntil!)) return;
        p.timedOut = true;
        if (!endUnsent(c, () => fail(c, "UNAVAILABLE", ""))) invitations.cancel(c);
      });
      if (!connected) return;
      pending.forEach((p) => {
        if (due(p.next)) resend(p);
      });
      if (due(reportAt)) sendReports(50);
      if (due(queryAt)) {
        queryAt = 0;
        live.forEach((c) => {
          if (c.awaited) query(c);
        });
      }
      known.forEach((c) => {
        if (!due(c.checkAt!)) return;
        c.checkAt = 0;
        if (c.caller) {
          if (c.state === State.Sent) query(c);
        } else if (ended(c) && !c.settled) {
          sendReport(fullReport(c));
          scheduleCheck(c, Time.Refusal);
        }
      });
    },

    /**
     * Ends all live invitations on this side, because the node can no longer end them. The invitations that this device
     * has sent are canceled with `reason`. If no reason is given, the session may continue, and all outcomes are
     * unknown. An invitation that only a push has announced ends only with a logout, because it may ring before there
     * is a session.
     */
    endAll(reason?: string) {
      live.forEach((c) => {
        if (c.expected && reason !== "CALLER_LOGGED_OUT") return;
        c.expected = undefined;
        const canceled = reason && c.caller && !c.confirmed;
        const offered = !c.caller && c.state === State.Offered;
        applyOutput(
          c,
          canceled
            ? update(
                c,
                readView({ invitationId: c.id, state: localStates[State.Canceled], reason, settled: true }, true),
              )
            : forget(c),
        );
        if (reason && offered) known.delete(c.id); // it may ring again after another login
      });
      pending = [];
      kept.clear();
    },
  };
  return invitations;
}

/** An upper bound for the size of a value in JSON. A UTF-16 unit takes up to 3 bytes. */
export const jsonBytes = (value: object): number => JSON.stringify(value).replace(/[^ -~]/g, "...").length;

/** Returns 128 random bits. It falls back to Math.random, because old versions of React Native have no crypto. */
export function randomKey(): string {
  const { crypto } = globalThis as { crypto?: Partial<Crypto> };
  const bytes = new Uint8Array(16);
  if (crypto && crypto.getRandomValues) crypto.getRandomValues(bytes);
  else bytes.forEach((_, i) => (bytes[i] = Math.random() * 256));
  return Array.from(bytes, (b) => (b + 256).toString(16).slice(1)).join("");
}

/** A random number of 32 bits that is not 0. */
export const randomId = (): number => parseInt(randomKey().slice(0, 8), 16) || 1;
