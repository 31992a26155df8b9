/** A Web Push service on loopback. It decrypts the node's pushes (RFC 8291) and keeps them for the test. */

import { createDecipheriv, createECDH, generateKeyPairSync, hkdfSync, randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { Push, PushRegistration } from "../../src/index.js";

const keys = createECDH("prime256v1");
const publicKey = keys.generateKeys();
const auth = randomBytes(16);

function decrypt(body: Buffer): Push {
  const [salt, sender, text, tag] = [
    body.subarray(0, 16),
    body.subarray(21, 86),
    body.subarray(86, -16),
    body.subarray(-16),
  ];
  const info = Buffer.concat([Buffer.from("WebPush: info\0"), publicKey, sender]);
  const secret = Buffer.from(hkdfSync("sha256", keys.computeSecret(sender), auth, info, 32));
  const derive = (name: string, size: number) =>
    Buffer.from(hkdfSync("sha256", secret, salt, `Content-Encoding: ${name}\0`, size));
  const cipher = createDecipheriv("aes-128-gcm", derive("aes128gcm", 16), derive("nonce", 12)).setAuthTag(tag);
  const padded = Buffer.concat([cipher.update(text), cipher.final()]);
  return JSON.parse(padded.subarray(0, padded.lastIndexOf(2)).toString()) as Push;
}

export type PushService = Awaited<ReturnType<typeof startPushService>>;

/** Starts the service, and writes the node's settings for it into a folder. */
export async function startPushService(folder: string) {
  const inboxes = new Map<string | undefined, Push[]>();
  const server = createServer((request, response) => {
    void buffer(request).then(
      (body) => {
        inboxes.get(request.url)?.push(decrypt(body));
        response.writeHead(201).end();
      },
      () => response.destroy(), // the node has withdrawn the push
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(join(folder, "vapid.pem"), privateKey.export({ type: "pkcs8", format: "pem" }));
  const app = { name: "web", provider: "webpush", "key-file": "vapid.pem", subject: "mailto:ops@example.com" };
  const appsFile = join(folder, "apps.yaml");
  writeFileSync(appsFile, JSON.stringify({ apps: [{ ...app, hosts: [origin] }] }));
  return {
    appsFile,
    close: () => server.close(),
    /** Returns a registration whose pushes are appended to `inbox`. */
    subscribe(inbox: Push[]): PushRegistration {
      const path = `/${inboxes.size}`;
      inboxes.set(path, inbox);
      return {
        app: "web",
        token: origin + path,
        p256dh: publicKey.toString("base64url"),
        auth: auth.toString("base64url"),
      };
    },
  };
}
