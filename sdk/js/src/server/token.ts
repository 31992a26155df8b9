/** The tokens with which clients log in. */

import { checkId, checkText, invalid } from "../wire/check.js";
import { rejectUnknownOptions } from "../wire/options.js";
import { limitProfile } from "../wire/profile.js";
import { fromBase64, toBase64Url, utf8 } from "./bytes.js";

/** The key that signs a token, and the token's claims. Give either `privateKey` or `secret`. */
export interface TokenOptions {
  /** An Ed25519, P-256 or RSA key in PEM (PKCS #8). The nodes have its public key in `--token-public-keys-file`. */
  privateKey?: string;
  /** The text of the nodes' `--token-secret-file`, which has at least 32 bytes. */
  secret?: string;
  /** The time for which the token is valid. The default is one hour. */
  expireMs?: number;
  /**
   * The id of the user's sign-in at your back end, which becomes the claim `sid`. With it, `endSession` of the API logs
   * out the devices of this sign-in and stops their pushes. It must stay the same when the token is renewed, and it
   * must be no secret, so do not pass the value of a cookie.
   */
  session?: string;
  /** The nodes' `--token-audience`. The default is "ringfleet". */
  audience?: string;
  /** The nodes' `--token-issuer`, if they have one. */
  issuer?: string;
  /** The id of the key, for nodes that fetch their keys from `--token-jwks-url`. */
  keyId?: string;
  /** The name that the other side of a call sees if the nodes have `--token-profiles`. It is cut to 128 bytes. */
  name?: string;
  /** The URL of the picture that goes with `name`. It is left out if it is longer than 512 bytes. */
  picture?: string;
}

const optionNames = [
  "privateKey",
  "secret",
  "expireMs",
  "session",
  "audience",
  "issuer",
  "keyId",
  "name",
  "picture",
] as const;

/** The nodes' limit for the id of a session, in bytes. */
const maxSession = 256;

/** The parameters of Web Crypto for each algorithm of a JWT. They serve both to import a key and to sign. */
const algorithms = {
  HS256: { name: "HMAC", hash: "SHA-256" },
  EdDSA: { name: "Ed25519" },
  ES256: { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" },
  RS256: { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" },
};

interface Signer {
  alg: keyof typeof algorithms;
  key: CryptoKey;
}

/** Returns a JWT with which `user` can log in. Call it only after your own login has identified the user. */
export async function signToken(user: string, options: TokenOptions): Promise<string> {
  const { expireMs = 3_600_000, audience = "ringfleet", issuer, keyId, session } = options;
  rejectUnknownOptions("signToken", options, optionNames);
  checkId("user", user);
  // The advice of checkText, JSON.stringify, would give all sign-ins without an id the same id "null".
  if (session !== undefined && typeof session !== "string")
    throw invalid("session must be a string: pass the id of the sign-in as a string, or leave it out");
  if (session !== undefined) checkText("session", session, maxSession);
  if (session === "") throw invalid("session must not be empty: leave it out if the user has no session");
  if (!Number.isFinite(expireMs) || expireMs < 1000) throw invalid("expireMs must be a number of at least 1000");
  const { alg, key } = await signerOf(options);
  const claims = {
    sub: user,
    sid: session,
    aud: audience,
    iss: issuer,
    exp: Math.floor((Date.now() + expireMs) / 1000),
    ...limitProfile(options),
  };
  const text = [{ alg, typ: "JWT", kid: keyId }, claims]
    .map((part) => toBase64Url(utf8(JSON.stringify(part))))
    .join(".");
  const signature = await crypto.subtle.sign(algorithms[alg], key, utf8(text));
  return `${text}.${toBase64Url(new Uint8Array(signature))}`;
}

function signerOf({ privateKey, secret }: TokenOptions): Promise<Signer> {
  if (typeof privateKey === "string" && secret === undefined) return importPrivateKey(privateKey);
  if (typeof secret === "string" && privateKey === undefined) return importSecret(secret);
  throw invalid("give either privateKey or secret, as a string");
}

async function importSecret(secret: string): Promise<Signer> {
  if (secret.includes("-----BEGIN")) throw invalid("secret is a PEM key: pass a private key as privateKey");
  const bytes = utf8(secret.trim());
  if (bytes.length < 32) throw invalid("secret must have at least 32 bytes");
  return { alg: "HS256", key: await crypto.subtle.importKey("raw", bytes, algorithms.HS256, false, ["sign"]) };
}

async function importPrivateKey(pem: string): Promise<Signer> {
  const encoded = /-----BEGIN PRIVATE KEY-----([^-]+)-----END/.exec(pem)?.[1];
  const bytes = encoded && fromBase64(encoded);
  if (!bytes) throw invalid('privateKey must be a PEM block "PRIVATE KEY": convert other forms with `openssl pkey`');
  // Web Crypto imports a key only if it is given the key's algorithm.
  for (const alg of ["EdDSA", "ES256", "RS256"] as const) {
    const key = await crypto.subtle.importKey("pkcs8", bytes, algorithms[alg], false, ["sign"]).catch(() => undefined);
    if (key) return { alg, key };
  }
  throw invalid("privateKey must be an Ed25519, P-256 or RSA key");
}
