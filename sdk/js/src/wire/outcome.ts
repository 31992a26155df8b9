/**
 * How invitations end and what errors say, in the words of docs/codes.md.
 *
 * @module
 */

/** The detailed cause of an outcome, where the callee's answer is not the cause. */
export type Reason =
  | "CALLER_CANCELED"
  | "CALLER_LOGGED_OUT"
  | "CALLER_GONE"
  | "CALLEE_OFFLINE"
  | "NO_RESPONSE"
  | "EXPIRED"
  | "CALLER_OFFLINE"
  | "ACCEPT_NOT_CONFIRMED"
  | "CALLEE_LOST"
  | "ANSWERED_ELSEWHERE"
  | "REJECTED_ELSEWHERE"
  | "OUTCOME_FORGOTTEN"
  | "CALLEE_BUSY";

/** Why an invitation failed. The last six codes mean that it was not sent, so nothing has rung. */
export type FailureCode =
  | "REMOTE_OFFLINE"
  | "REMOTE_NO_RESPONSE"
  | "EXPIRE"
  | "LOCAL_OFFLINE"
  | "ACCEPT_FAILURE"
  | "NOT_LOGGED_IN"
  | "INVALID_ARGUMENT"
  | "ALREADY_END"
  | "LIMIT_EXCEEDED"
  | "FORBIDDEN"
  | "UNAVAILABLE";

/** An invitation was accepted on both sides: the call may begin. */
export interface Accepted {
  readonly outcome: "accepted";
  /** What the callee responded; empty if nothing. */
  readonly response: string;
}

export interface Refused {
  readonly outcome: "refused";
  readonly response: string;
  /** "CALLEE_BUSY" if nothing has rung because the callee is busy. */
  readonly reason?: Reason;
}

/** The caller has canceled, or another device of the callee has answered. */
export interface Canceled {
  readonly outcome: "canceled";
  readonly reason: Reason;
}

export interface Failed {
  readonly outcome: "failed";
  readonly code: FailureCode;
  /** Undefined if there is no detail beyond the code. */
  readonly reason?: Reason | undefined;
  /** The time until another invitation may be sent, if the node limits it. */
  readonly retryAfterMs?: number | undefined;
  /** The rule that the node applied, like "SEND_RATE", and a text about it. */
  readonly cause?: string | undefined;
  readonly message?: string | undefined;
}

/** How an invitation has ended. Each invitation ends once. It is accepted either on both sides or on neither. */
export type Outcome = Accepted | Refused | Canceled | Failed;

/** The error of a client's methods. The message says what to do. */
export class RingfleetError extends Error {
  /**
   * A name from docs/codes.md, like "UNAUTHORIZED", or one of "UNREACHABLE", "TIMEOUT", "TOKEN" (there was no token),
   * "HIDDEN" (the user left the page) and "CANCELED" (the app canceled a transfer).
   */
  readonly code: string;
  /** The time to wait before another attempt, if the node names one. */
  readonly retryAfterMs: number | undefined;
  /** The rule that the node applied, like "TOKEN_EXPIRED"; undefined if there is no detail beyond the code. */
  override readonly cause: string | undefined;

  constructor(code: string, message: string, retryAfterMs?: number, cause?: string) {
    super(message);
    this.name = "RingfleetError";
    this.code = code;
    this.retryAfterMs = retryAfterMs;
    this.cause = cause;
  }
}
