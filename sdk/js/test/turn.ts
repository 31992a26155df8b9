/** Just enough of a TURN client (RFC 8656) to send a packet through a relay. It shares no code with the relay. */

import { createHash, createHmac, randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";

const cookie = Buffer.from([0x21, 0x12, 0xa4, 0x42]);
const methods = { allocate: 0x3, createPermission: 0x8, sendIndication: 0x16 };
const types = {
  username: 0x6,
  integrity: 0x8,
  error: 0x9,
  peer: 0x12,
  data: 0x13,
  realm: 0x14,
  nonce: 0x15,
  transport: 0x19,
};

const uint16 = (n: number) => Buffer.from([n >> 8, n & 255]);
const attribute = (type: number, value: Buffer) =>
  Buffer.concat([uint16(type), uint16(value.length), value, Buffer.alloc(-value.length & 3)]);

function peer(ip: string, port: number) {
  const masked = ip.split(".").map((byte, i) => Number(byte) ^ cookie[i]!);
  return attribute(types.peer, Buffer.from([0, 1, ...uint16(port ^ 0x2112), ...masked]));
}

function encode(method: number, attributes: Buffer[], key?: Buffer) {
  const body = Buffer.concat(attributes);
  const message = Buffer.concat([uint16(method), uint16(body.length + (key ? 24 : 0)), cookie, randomBytes(12), body]);
  if (!key) return message;
  return Buffer.concat([message, attribute(types.integrity, createHmac("sha1", key).update(message).digest())]);
}

function find(message: Buffer, type: number) {
  for (let at = 20; at < message.length; at += 4 + ((message.readUInt16BE(at + 2) + 3) & ~3)) {
    if (message.readUInt16BE(at) === type) return message.subarray(at + 4, at + 4 + message.readUInt16BE(at + 2));
  }
  return undefined;
}

/** Asks for an allocation with a credential that lasts some seconds. Each result is an error code, or 0. */
export async function allocate(server: string, secret: string, seconds = 600) {
  const socket = createSocket("udp4");
  const exchange = async (message: Buffer) => {
    socket.send(message, 3478, server);
    return (await once(socket, "message", { signal: AbortSignal.timeout(60_000) }))[0] as Buffer;
  };
  const udp = attribute(types.transport, Buffer.from([17, 0, 0, 0]));
  const challenge = await exchange(encode(methods.allocate, [udp]));
  const user = `${Math.floor(Date.now() / 1000) + seconds}:0123456789abcdef`;
  const password = createHmac("sha1", secret).update(user).digest("base64");
  const key = createHash("md5")
    .update([user, find(challenge, types.realm), password].join(":"))
    .digest();
  const login = [types.realm, types.nonce].map((type) => attribute(type, find(challenge, type)!));
  login.push(attribute(types.username, Buffer.from(user)));
  const request = async (method: number, subject: Buffer) => {
    const error = find(await exchange(encode(method, [subject, ...login], key)), types.error);
    return error ? error[2]! * 100 + error[3]! : 0;
  };
  return {
    result: await request(methods.allocate, udp),
    /** Asks for permission, and sends the text even if it is refused. */
    async send(ip: string, port: number, text: string) {
      const result = await request(methods.createPermission, peer(ip, port));
      socket.send(
        encode(methods.sendIndication, [peer(ip, port), attribute(types.data, Buffer.from(text))]),
        3478,
        server,
      );
      return result;
    },
  };
}
