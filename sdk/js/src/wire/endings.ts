/**
 * The close codes of a connection, and the errors that name their causes.
 *
 * @module
 */

import { connectPath, invalid } from "./check.js";
import { RingfleetError } from "./outcome.js";

/** The close codes of docs/codes.md. For `Final` and higher codes, a client does not reconnect by itself. */
export const enum End {
  Shutdown = 4000,
  Replaced = 4005,
  TokenExpired = 4007,
  Final = 4500,
  RemoteLogin = 4500,
  LoggedOut = 4501,
  Unauthorized = 4502,
}

export const isEndCode = (code: number): boolean => code >= 4000 && code < 5000;

/** The names of the close codes, starting at 4000 and at 4500. */
const names = [
  "SHUTDOWN SLOW_READER IDLE OVERLOADED LOGIN_TIMEOUT REPLACED INTERNAL TOKEN_EXPIRED",
  "REMOTE_LOGIN LOGGED_OUT UNAUTHORIZED BAD_FRAME FRAME_TOO_LARGE RATE_EXCEEDED BAD_VERSION BAD_LOGIN TOO_MANY_DEVICES ORIGIN_REFUSED",
].map((list) => list.split(" "));

/** Returns the name of a close code, or its number if this client does not know the code. */
export const endName = (code: number): string => names[code < 4500 ? 0 : 1]?.[code % 500] ?? `${code}`;

/** The error for a WebSocket that has failed. detail is what the platform says about it; browsers say nothing. */
export function unreachable(url: string, opened: boolean, detail = ""): RingfleetError {
  const path = url.replace(/^\w+:..[^/]*|\?.*/g, "");
  // Without a detail the cause is unknown, but a wrong path is the likely cause.
  const wrongPath = !opened && !path.endsWith(connectPath) && !/ECONN|ENOTFOUND|EAI_|ETIMEDOUT|cert/i.test(detail);
  const what = opened ? `the connection to ${url} was lost` : `no node answers at ${url}`;
  const why = wrongPath ? `a node's path is ${connectPath}, not ${path}` : detail;
  return new RingfleetError("UNREACHABLE", why ? `${what}: ${why}` : what);
}

/** The error for an upgrade that the server in front of the node has answered with 401. */
export const http401 = (url: string): RingfleetError =>
  new RingfleetError("UNAUTHORIZED", `${url} answers with HTTP status 401`, undefined, "HTTP_401");

/** The error for a WebSocket that the platform refuses to create. */
export function cannotOpen(url: string, error: unknown): RingfleetError {
  const insecure = url.startsWith("ws:") && (Object(error) as Partial<Error>).name === "SecurityError";
  return invalid(
    insecure ? `an https page cannot open ${url}: it needs wss://` : `cannot open ${url}: ${String(error)}`,
  );
}
