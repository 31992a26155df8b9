// Reads a Web Push request as JSON from the standard input. Decrypts it with http_ece, verifies its VAPID header with
// Node's crypto, and prints the result as JSON.
import { createECDH, createPublicKey, verify } from "node:crypto";
import { readFileSync } from "node:fs";
import ece from "http_ece";

const input = JSON.parse(readFileSync(0, "utf8"));
const bytes = (text) => Buffer.from(text, "base64");

const privateKey = createECDH("prime256v1");
privateKey.setPrivateKey(bytes(input.privateKey));
const plaintext = ece.decrypt(bytes(input.body), { version: "aes128gcm", privateKey, authSecret: bytes(input.auth) });
const result = { payload: JSON.parse(plaintext) };

if (input.authorization) {
  const [, header, claims, signature, point] = input.authorization.match(/^vapid t=(.+)\.(.+)\.(.+), k=(.+)$/);
  const coordinate = (start) => bytes(point).toString("base64url", start, start + 32);
  const key = createPublicKey({ format: "jwk", key: { kty: "EC", crv: "P-256", x: coordinate(1), y: coordinate(33) } });
  if (!verify("sha256", Buffer.from(`${header}.${claims}`), { key, dsaEncoding: "ieee-p1363" }, bytes(signature))) {
    throw new Error("the VAPID signature is invalid");
  }
  result.claims = JSON.parse(bytes(claims));
  result.key = point;
}

console.log(JSON.stringify(result));
