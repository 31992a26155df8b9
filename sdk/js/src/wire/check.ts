/**
 * Validates the arguments that an application passes. The errors name the argument and say what to write instead.
 *
 * @module
 */

import { RingfleetError } from "./outcome.js";

export const maxText = 8192;
export const maxChannel = 64;
export const connectPath = "/v1/connect";

export const invalid = (message: string): RingfleetError => new RingfleetError("INVALID_ARGUMENT", message);

/** Describes a value of the wrong type. */
const describe = (value: unknown) => {
  if (typeof value === "string") return `the string ${JSON.stringify(value)}`;
  if (typeof value === "number") return `the number ${value}`;
  if (Array.isArray(value)) return "an array";
  return value === null || value === undefined
    ? String(value)
    : `${typeof value === "object" ? "an" : "a"} ${typeof value}`;
};

/** Whether a character is half of a surrogate pair, which UTF-8 cannot express. */
const isHalf = (char: string) => char.length === 1 && char >= "\ud800" && char <= "\udfff";

const bytesOf = (char: string) => (char.length > 1 ? 4 : char < "\x80" ? 1 : char < "\u0800" ? 2 : 3);

/** Throws unless text is a string of at most max bytes of UTF-8, without U+0000. */
export const checkText = (name: string, text: unknown, max: number): void => {
  if (typeof text !== "string")
    throw invalid(`${name} must be a string, not ${describe(text)}: convert it with JSON.stringify`);
  let bytes = 0;
  for (const char of text) {
    if (isHalf(char)) throw invalid(`${name} has half of a character: did slice() cut through an emoji?`);
    if (char === "\0") throw invalid(`${name} must not have the character U+0000`);
    if ((bytes += bytesOf(char)) > max) throw invalid(`${name} has more than ${max} bytes of UTF-8`);
  }
};

/**
 * Returns as much of a text as {@link checkText} accepts, with invalid characters replaced by U+FFFD. A value that is
 * not a string becomes empty.
 */
export const repairText = (text: unknown, max: number): string => {
  let repaired = "";
  let bytes = 0;
  for (const char of typeof text === "string" ? text : "") {
    const valid = isHalf(char) || char === "\0" ? "\ufffd" : char;
    if ((bytes += bytesOf(valid)) > max) break;
    repaired += valid;
  }
  return repaired;
};

/** Whether id has the form of a user id (docs/spec.md §1). */
export const isId = (id: string): boolean => /^[ -~]{1,255}$/.test(id);

/** Throws unless id has the form of a user id (docs/spec.md §1). */
export const checkId = (name: string, id: unknown): void => {
  if (typeof id !== "string") throw invalid(`${name} must be a string, not ${describe(id)}`);
  if (!isId(id)) throw invalid(`${name} must have 1 to 255 characters of printable ASCII, not ${JSON.stringify(id)}`);
};

/** Throws unless id has the form of a device id (docs/spec.md §1). */
export const checkDevice = (id: unknown): void => {
  if (typeof id !== "string") throw invalid(`device must be a string, not ${describe(id)}`);
  if (!/^[\w !#$%&()+\-:;<=.>?@[\]^{}|~,]{1,64}$/.test(id))
    throw invalid(`device must have 1 to 64 letters, digits or .-_@ and the like, not ${JSON.stringify(id)}`);
};

/** Throws unless ms is a number. */
export const checkDuration = (name: string, ms: unknown): void => {
  if (typeof ms !== "number" || Number.isNaN(ms))
    throw invalid(`${name} must be a number of milliseconds, not ${describe(ms)}`);
};

/** Throws unless ms is absent, or a valid time limit for an invitation. */
export const checkTimer = (name: string, ms: number | undefined): void => {
  if (ms !== undefined && !(ms >= 1000 && ms <= 600_000 && ms % 1 === 0))
    throw invalid(`${name} must be a whole number from 1000 to 600000, not ${describe(ms)}`);
};

/**
 * Returns the addresses to connect to. An address without a path gets a node's default path. Any other path is kept,
 * because a proxy may need it.
 */
export const checkUrls = (urls: string | readonly string[]): string[] => {
  const addresses = ([] as unknown[]).concat(urls).map((text) => {
    const [, secure, host, path, query] = /^(?:ws|http)(s?):\/\/([^/?#]+)([^?#]*)([^#]*)/.exec(String(text)) ?? [];
    if (!host) throw invalid(`the address of a node is like wss://ring.example.com, not ${JSON.stringify(text)}`);
    return `ws${secure}://${host}${path && path !== "/" ? path : connectPath}${query}`;
  });
  if (!addresses.length) throw invalid("a client needs the address of a node");
  return addresses;
};
