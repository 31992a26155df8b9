/**
 * One invitation on one device: the state machine that decides what the device reports, and so what both sides agree
 * on. It behaves exactly like the Go package internal/core/device. test/machine.test.ts replays every step of that
 * package.
 *
 * The functions change only the machine. They do not throw: a call that breaks a rule returns the name of its error and
 * changes nothing.
 *
 * @module
 */

import type { Report, Request, RequestKind, View } from "../wire/frames.js";

/** The states of both sides as numbers. {@link ended} tells which states are final. */
export const enum State {
  Idle,
  /** The caller's side: sent, but not shown by any device of the callee. */
  Sent,
  /** The callee's side: shown to the user. */
  Offered = 1,
  /** The caller's side: a device of the callee shows it. */
  Ringing = 2,
  /** The callee's side: accepted, and the caller's device has not confirmed yet. */
  Accepting = 2,
  CallerAccepted = 3,
  CalleeRefused = 3,
  CallerRefused = 4,
  CalleeAccepted = 4,
  Canceled,
  Failed,
}

/** The names of the states, by number (docs/codes.md). */
export const localStates =
  "IDLE SENT_TO_REMOTE RECEIVED_BY_REMOTE ACCEPTED_BY_REMOTE REFUSED_BY_REMOTE CANCELED FAILURE".split(" ");
export const remoteStates = "IDLE INVITATION_RECEIVED ACCEPT_SENT_TO_LOCAL REFUSED ACCEPTED CANCELED FAILURE".split(
  " ",
);

/** The error of a call that breaks a rule; empty if the call was carried out. */
export type CallError = "" | "NOT_STARTED" | "ALREADY_END" | "ALREADY_ACCEPT" | "ALREADY_SENT" | "NOT_FOUND";

export interface Machine {
  /** Whether this device sent the invitation. */
  readonly caller: boolean;
  /** Empty until the node has answered the Send. */
  id: string;
  state: State;
  code: string;
  reason: string;
  /** What the callee responded. */
  response: string;
  /** Both sides know the outcome: no more reports are needed. */
  settled: boolean;
  /** Caller: the Send is unanswered. */
  sending: boolean;
  /** The user asked to cancel or to refuse. A caller's device confirms no accept from then on. */
  ending: boolean;
  /** Caller: the callee's device whose accept this device has confirmed. From then on it cannot cancel. */
  confirmed: string;
  /** Caller: what that device responded. */
  answer: string;
}

/** A view from the node, with its state as a number. */
export interface Update {
  readonly caller: boolean;
  readonly id: string;
  readonly state: State;
  readonly code: string;
  readonly reason: string;
  readonly response: string;
  readonly confirmDevice: string;
  readonly verdict: boolean;
  readonly settled: boolean;
  /** The callee has no connected device. Machines ignore it. */
  readonly calleeOffline: boolean;
}

/** The name of an enumeration's value without the enumeration's prefix. A value without a name comes as a number. */
export const plain = (name?: string | number): string =>
  name ? String(name).replace(/^.*?(STATE|ERROR|REASON)_/, "") : "";

/** Converts a view. An unknown state is -1. */
export const readView = (view: View, caller: boolean): Update => ({
  caller,
  id: view.invitationId || "",
  state: view.state ? (caller ? localStates : remoteStates).indexOf(plain(view.state)) : 0,
  code: plain(view.code),
  reason: plain(view.reason),
  response: view.response || "",
  confirmDevice: view.confirmDevice || "",
  verdict: !!view.verdict,
  settled: !!view.settled,
  calleeOffline: !!view.calleeOffline,
});

/** What the client has to do after a step. */
export interface Output {
  /** The application gets an event with the new state. */
  event?: boolean;
  /** A report to send once. If it is lost, the node repeats its view. */
  report?: Report | undefined;
  /** A request to send, and to retry until it is answered. */
  request?: RequestKind;
  error?: CallError;
}

export const newMachine = (caller: boolean): Machine => ({
  caller,
  id: "",
  state: State.Idle,
  code: "",
  reason: "",
  response: "",
  settled: false,
  sending: false,
  ending: false,
  confirmed: "",
  answer: "",
});

/** Reports whether a state, of either side, is final. */
export const ended = (m: { readonly state: State }): boolean => m.state > State.Ringing;

const localState = (state: State) => `LOCAL_INVITATION_STATE_${localStates[state]}`;

const done = (caller: boolean, id: string, state: State): Report =>
  caller
    ? { invitationId: id, localDone: { state: localState(state) } }
    : { invitationId: id, remoteDone: { state: `REMOTE_INVITATION_STATE_${remoteStates[state]}` } };

/**
 * The device's report. There is none for an invitation without an id, or for an outgoing one that nobody has answered.
 */
export function reportOf(m: Machine): Report | undefined {
  if (!m.id) return undefined;
  if (ended(m)) return done(m.caller, m.id, m.state);
  if (m.confirmed) return { invitationId: m.id, confirmed: { calleeDevice: m.confirmed } };
  return !m.caller && m.state ? { invitationId: m.id, seen: {} } : undefined;
}

/**
 * The report for a node that may have lost the invitation. It has the remaining time, 0 if unknown, and the response of
 * an unconfirmed accept.
 */
export function fullReportOf(m: Machine, remaining: number | undefined, response: string): Report | undefined {
  const report = reportOf(m);
  const remainingMs = remaining || undefined;
  if (!report) return m.caller && m.id ? { invitationId: m.id, sent: { remainingMs } } : undefined;
  if (report.seen) {
    report.seen.remainingMs = remainingMs;
    if (m.state === State.Accepting) report.seen.accepting = { response: response || undefined };
  }
  return report;
}

/** The field `resumed` of a repeated Send, for a node that may have lost the invitation. */
export const resumedOf = (m: Machine, remaining: number | undefined): NonNullable<Request["resumed"]> =>
  m.state
    ? {
        state: localState(m.state),
        remainingMs: remaining || undefined,
        confirmedDevice: m.confirmed || undefined,
      }
    : {};

/** Ends an invitation on this side only. */
export function fail(m: Machine, code: string, reason: string): Output {
  m.state = State.Failed;
  m.code = code;
  m.reason = reason;
  m.sending = false;
  m.settled = true;
  return { event: true };
}

/** The linger is over, or the node does not know the invitation. */
export function forget(m: Machine): Output {
  if (ended(m)) m.settled = true;
  else if (m.caller || m.state) return fail(m, "EXPIRE", "OUTCOME_FORGOTTEN");
  return {};
}

/** The node answered a request about the invitation with an error. */
export function rejected(m: Machine, error: string): Output {
  if (ended(m)) return {};
  const unsent = m.caller && !m.state;
  if (error === (unsent ? "ALREADY_END" : "NOT_FOUND")) return forget(m);
  if (unsent) m.sending = m.ending = false;
  return {};
}

/** The caller's user sends. */
export function send(m: Machine): Output {
  if (ended(m)) return { error: "ALREADY_END" };
  if (m.state || m.sending) return { error: "ALREADY_SENT" };
  m.sending = true;
  return { request: "send" };
}

/** The caller's user cancels. If the invitation has no id yet, the Cancel waits for the answer to the Send. */
export function cancel(m: Machine): Output {
  if (ended(m) || m.confirmed) return { error: "ALREADY_END" };
  if (!m.state && !m.sending) return { error: "NOT_STARTED" };
  m.ending = true;
  return m.state ? { request: "cancel" } : {};
}

/**
 * The callee's user accepts or refuses. A refused invitation keeps its state until the node decides which side was
 * first.
 */
export function reply(m: Machine, accept: boolean): Output {
  if (!m.state) return { error: "NOT_FOUND" };
  if (ended(m) || m.ending) return { error: "ALREADY_END" };
  if (m.state === State.Accepting) return { error: "ALREADY_ACCEPT" };
  if (accept) m.state = State.Accepting;
  else m.ending = true;
  return { request: accept ? "accept" : "refuse" };
}

/** The node sent the state of the invitation. */
export function update(m: Machine, u: Update): Output {
  if (ended(m)) {
    m.settled = m.settled || u.settled;
    return m.settled ? {} : { report: reportOf(m) };
  }
  return m.caller ? updateLocal(m, u) : updateRemote(m, u);
}

function updateLocal(m: Machine, u: Update): Output {
  const out: Output = !m.state && m.ending && !ended(u) ? { request: "cancel" } : {};
  m.id = u.id;
  m.sending = false;
  if (ended(u)) {
    // After a confirm only the report of the callee's device decides.
    if (m.confirmed && !u.verdict) return { report: reportOf(m) };
    return end(m, u, u.response || (u.state === State.CallerAccepted ? m.answer : ""));
  }
  if (u.state > m.state) {
    m.state = u.state;
    out.event = u.state === State.Ringing;
  }
  if (u.confirmDevice && !m.ending) {
    if (!m.confirmed) {
      m.confirmed = u.confirmDevice;
      m.answer = u.response;
    }
    out.report = reportOf(m);
  }
  return out;
}

function updateRemote(m: Machine, u: Update): Output {
  m.id = u.id;
  const offered = u.state <= State.Offered;
  if (!m.state) {
    if (offered) {
      m.state = State.Offered;
      return { event: true, report: reportOf(m) };
    }
    // This program never showed the invitation. An earlier program may have accepted it, but its report is lost, so
    // that case is a failure.
    m.settled = u.settled;
    const accepted = u.state === State.Accepting || u.state === State.CalleeAccepted;
    return u.settled ? {} : { report: done(false, u.id, accepted ? State.Failed : u.state) };
  }
  if (u.state === State.Accepting) return {};
  // A view "accepted" also changes nothing if this device has not asked to accept.
  if (offered || (u.state === State.CalleeAccepted && m.state === State.Offered)) return { report: reportOf(m) };
  return end(m, u, m.response);
}

function end(m: Machine, u: Update, response: string): Output {
  m.state = u.state;
  m.code = u.code;
  m.reason = u.reason;
  m.response = response;
  m.settled = u.settled;
  return { event: true, report: reportOf(m) };
}
