/** The script of the page of sound-rig.ts. */

import { Client } from "../src/index.js";
import type { Call } from "../src/index.js";
import { connect } from "../src/webrtc.js";

export interface TalkOptions {
  /** Replaces the microphone with a tone of this level, which `window.volume` changes. */
  tone?: number;
}

declare global {
  interface Window {
    talk: typeof talk;
    /** Returns the port that leads to a port through the test's link. */
    detour(port: number): Promise<number>;
    warnings: Set<string>;
    /** The reports with some trouble, which explain a warning. */
    troubles: string[];
  }
}

function toneStream(gain: number) {
  const context = new AudioContext();
  const [tone, volume] = [new OscillatorNode(context), new GainNode(context, { gain })];
  const output = context.createMediaStreamDestination();
  tone.connect(volume).connect(output);
  tone.start();
  Object.assign(window, { volume: volume.gain });
  return output.stream;
}

/** A connection whose packets all take the test's link. */
class Detoured extends RTCPeerConnection {
  /** Whether this side stops sending in its pauses. */
  dtx = false;

  override async setRemoteDescription({ type, sdp = "" }: RTCSessionDescriptionInit) {
    const candidates = sdp.match(/candidate:.*/g) ?? [];
    if (this.dtx) sdp = sdp.replace("useinbandfec=1", "$&;usedtx=1");
    await super.setRemoteDescription({ type, sdp: sdp.replace(/a=(candidate:|end-of-candidates).*\r\n/g, "") });
    for (const candidate of candidates) await this.addIceCandidate({ candidate, sdpMLineIndex: 0 });
  }

  override async addIceCandidate(init?: RTCIceCandidateInit | null) {
    const [, prefix, port] = /(.* 1 udp \d+ 127\.0\.0\.1) (\d+)/i.exec(init?.candidate ?? "") ?? [];
    if (port) await super.addIceCandidate({ ...init, candidate: `${prefix} ${await window.detour(+port)} typ host` });
  }
}

async function talk(url: string, id: number, { tone }: TalkOptions) {
  const device = await navigator.mediaDevices.getUserMedia({ audio: true });
  const stream = tone === undefined ? device : toneStream(tone);
  const microphone = stream.getTracks()[0]!;
  const start = (name: string, call: Call, track: MediaStreamTrack) => {
    const connection = new Detoured();
    connection.dtx = name === "callee";
    connection.addTrack(track, stream);
    connection.ontrack = ({ streams }) => {
      // Both sides have the same microphone, so at full volume the browser would cancel the speech as an echo.
      document.body.append(Object.assign(new Audio(), { srcObject: streams[0], autoplay: true, volume: 0.001 }));
    };
    call.on("change", () => call.qualityReason && window.warnings.add(call.qualityReason));
    const reportStats = call.reportStats.bind(call);
    call.reportStats = (stats, user) => {
      if (stats.concealed || stats.outgoingLoss || stats.roundTripMs! > 300)
        window.troubles.push(`${Math.round(performance.now() / 1000)} s, ${name}: ${JSON.stringify(stats)}`);
      reportStats(stats, user);
    };
    connect(call, connection);
    Object.assign(window, { [name]: call, microphone });
  };
  const [ann, ben] = [new Client(url, { user: `ann-${id}` }), new Client(url, { user: `ben-${id}` })];
  ben.on("call", (call) => {
    start("callee", call, microphone.clone());
    void call.accept();
  });
  await Promise.all([ann.login(), ben.login()]);
  start("caller", ann.call(`ben-${id}`), microphone);
}

window.troubles = [];
window.talk = talk;
window.warnings = new Set();
