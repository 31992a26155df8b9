/** Tokens as an application's server signs them. */

import { createHmac } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const secret = "0123456789abcdef0123456789abcdef";

/** The flags of a node that accepts these tokens. */
export function tokenFlags(): string[] {
  const file = join(mkdtempSync(join(tmpdir(), "ringfleet-js-")), "secret");
  writeFileSync(file, secret, { mode: 0o600 });
  return ["--auth", "jwt", "--token-secret-file", file];
}

/** A token for a user that expires after some seconds, signed with the node's key or with another. */
export function signToken(user: string, seconds: number, key = secret, more = {}): string {
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const claims = { sub: user, aud: "ringfleet", exp: Math.floor(Date.now() / 1000) + seconds, ...more };
  const text = `${part({ alg: "HS256", typ: "JWT" })}.${part(claims)}`;
  return `${text}.${createHmac("sha256", key).update(text).digest("base64url")}`;
}
