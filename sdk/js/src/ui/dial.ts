/**
 * Dials what a person has typed.
 *
 * @module
 */

import type { Call, CallOptions } from "../calls/call.js";
import { isSeated } from "../calls/members.js";
import { isId } from "../wire/check.js";
import type { Card } from "./cards.js";
import type { FailedDial, Switchboard } from "./switchboard.js";
import type { Translate } from "./texts.js";

type Callee = string | readonly string[];

/** A value of a wrong type stays as it is, because `client.call` has the error for it. */
function trim<T>(callee: T): T {
  if (Array.isArray(callee)) return callee.map(trim) as T;
  return typeof callee === "string" ? (callee.trim() as T) : callee;
}

function talksTo({ state, address, members }: Call, user: Callee) {
  const isMember = members.some((member) => member.user === user && isSeated(member));
  const isAddress = !!address && address === user;
  return state === "active" && (isMember || isAddress);
}

function failureOf(callee: Callee, self: string): FailedDial | undefined {
  const users = [callee].flat().filter((user) => typeof user === "string");
  const invalid = users.find((user) => !isId(user));
  if (invalid !== undefined) return { user: invalid, text: invalid ? "dialInvalid" : "dialEmpty" };
  return callee === self ? { user: self, text: "dialSelf" } : undefined;
}

/** Throws like `client.call`. If the callee is the cause, the screen says so, too. */
export function dial(board: Switchboard, typed: Callee, options?: CallOptions): Call {
  const callee = trim(typed);
  const { client } = board;
  try {
    const call = client.calls.find((each) => talksTo(each, callee)) ?? client.call(callee, options);
    board.failedDial = undefined;
    board.update(call);
    return call;
  } catch (error) {
    board.failedDial = failureOf(callee, client.user);
    board.update();
    throw error;
  }
}

/** Says why the last user could not be dialled. */
export function dialCard(board: Switchboard, t: Translate): Card | undefined {
  if (!board.failedDial) return undefined;
  const dismiss = () => {
    board.failedDial = undefined;
    board.update();
  };
  return { texts: [t(board.failedDial.text, board.failedDial.user)], dismiss };
}
