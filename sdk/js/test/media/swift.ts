/**
 * The Swift phone (sdk/swift/TestPhone). Linux has no WebRTC framework for Swift, so the framework's fake sends each
 * operation as a line of JSON, and a page performs it on a real connection.
 */

import { run, spawnPhone, type Platform } from "./platform.js";
import type * as tones from "./tones.js";

/** The type `Line` of sdk/swift/Stubs/WebRTC/Backend.swift. Which fields it has depends on its name. */
interface Line {
  name: string;
  connection: number;
  request: number;
  value: string;
  sdp: string;
  on: boolean;
  servers: RTCIceServer[];
  candidate: RTCIceCandidateInit;
  error: string;
}

declare const tone: typeof tones.tone;
declare const listen: typeof tones.listen;
declare function toPhone(line: string): void;
declare function toTest(line: string): void;

/** Runs in the page. Returns the function that performs a line. */
function backend() {
  const connections: ((line: Line) => void)[] = [];

  function open(number: number) {
    const connection = new RTCPeerConnection();
    const stream = tone(440);
    const microphone = stream.getTracks()[0]!;
    const emit = (line: Partial<Line>) => toPhone(JSON.stringify({ ...line, connection: number }));
    connection.onnegotiationneeded = () => emit({ name: "negotiate" });
    connection.onconnectionstatechange = () => emit({ name: "state", value: connection.connectionState });
    connection.onicecandidate = ({ candidate }) => emit({ name: "candidate", candidate: candidate?.toJSON() });
    connection.ontrack = ({ track }) => {
      emit({ name: "track", value: track.kind });
      listen(new MediaStream([track]), (hz) => toTest(`hears ${hz}`));
    };

    const operations: Record<string, (line: Line) => unknown> = {
      configure: ({ servers, value }) =>
        connection.setConfiguration({ iceServers: servers, iceTransportPolicy: value as RTCIceTransportPolicy }),
      addTrack: () => connection.addTrack(microphone, stream),
      createOffer: async () => (await connection.createOffer()).sdp,
      createAnswer: async () => (await connection.createAnswer()).sdp,
      setLocal: ({ value, sdp }) => connection.setLocalDescription({ type: value as RTCSdpType, sdp }),
      setRemote: ({ value, sdp }) => connection.setRemoteDescription({ type: value as RTCSdpType, sdp }),
      addCandidate: ({ candidate }) => connection.addIceCandidate(candidate),
      getStats: async () => {
        const entries: Record<string, unknown> = {};
        (await connection.getStats()).forEach((entry: unknown, id) => (entries[id] = entry));
        return JSON.stringify(entries);
      },
      restartIce: () => connection.restartIce(),
      setMicrophone: ({ on }) => (microphone.enabled = on),
      setActive: ({ on }) => {
        const sender = connection.getSenders()[0]!;
        const parameters = sender.getParameters();
        for (const encoding of parameters.encodings) encoding.active = on;
        return sender.setParameters(parameters);
      },
      close: () => connection.close(),
    };

    let queue = Promise.resolve();
    return (line: Line) => {
      const reply = { name: "reply", request: line.request };
      queue = queue.then(async () => {
        try {
          const result = await operations[line.name]!(line);
          emit({ ...reply, sdp: typeof result === "string" ? result : undefined });
        } catch (error) {
          toTest(`${line.name} has failed: ${String(error)}`);
          emit({ ...reply, error: String(error) });
        }
      });
    };
  }

  return (line: Line) => (connections[line.connection] ??= open(line.connection))(line);
}

const swift: Platform = {
  secure: false, // The SDK's WebSocket for Linux has no TLS.

  build: () => run("sdk/swift/swiftpm", "build", "--product", "TestPhone"),

  async start(site) {
    const page = await site.openPage();
    await page.exposeFunction("toPhone", (line: string) => phone.command(line));
    await page.exposeFunction("toTest", (line: string) => site.output(line));
    const perform = await page.evaluateHandle(backend);
    let queue = Promise.resolve();
    const phone = spawnPhone("scripts/with-swift", [".cache/swift/debug/TestPhone", site.url, site.user], (text) => {
      if (!text.startsWith("{")) {
        site.output(text);
        return;
      }
      queue = queue
        .then(() => perform.evaluate((inPage, line) => inPage(line), JSON.parse(text) as Line))
        .catch((error: unknown) => site.output(String(error)));
    });
    return phone;
  },
};

export default swift;
