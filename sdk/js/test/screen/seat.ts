/** Runs in each page of the search: a microphone with a tone, an ear, and a reader of the screen. */

import type { Call, Client, ClientOptions } from "../../src/index.js";
import type { RingfleetCallElement } from "../../src/ui.js";
import type { connect } from "../../src/webrtc.js";

declare const element: RingfleetCallElement;
declare const ringfleet: { Client: typeof Client };
declare const ringfleetWebRTC: { connect: typeof connect };

const scripts = ["ringfleet", "ui", "webrtc"].map(
  (name) => `<script src="node_modules/ringfleet/dist/${name}.js"></script>`,
);
export const seatPage = `<ringfleet-call id="element"></ringfleet-call>${scripts.join("")}`;

export interface SeatOptions {
  url: string;
  name: string;
  client: ClientOptions;
  /** The page has its own screen, and uses `connect` with one track for all its calls. */
  ownScreen: boolean;
  /** The tone of each person's microphone, in Hz. */
  pitches: Record<string, number>;
}

export interface SeenCall {
  /** The key lasts while the page does, and the id from the ring on. */
  key: string;
  id: string;
  state: string;
  rings: boolean;
  isFront: boolean;
  talkMs: number;
  /** The ids of the members who are in the call, and of those who ring for it. */
  seated: string[];
  invited: string[];
  /** Whether this user has added one of those who ring. */
  adds: boolean;
  /** Whether it is a call of two that this user has dialled, and whether it is a transfer that has come back. */
  dialled: boolean;
  returned: boolean;
}

/** What a person sees and hears. */
export interface Sight {
  state: string;
  /** The statuses and the notices. */
  texts: string[];
  names: string[];
  buttons: string[];
  /** The people whom the screen shows as connected, each with its remark about their sound. */
  connected: Record<string, string>;
  /** The screen's remark about the person's own sound. */
  ownRemark: string;
  hears: string[];
  hearsRing: boolean;
  calls: SeenCall[];
}

export interface Seat {
  look(): Sight;
  /** Returns false if the screen has no such button. `user` is typed into the form that the button needs. */
  press(label: string, user?: string): Promise<boolean>;
  setMicrophone(works: boolean): void;
  /** Resolves after a round trip to the node. */
  sync(): Promise<unknown>;
}

export async function takeSeat({ url, name, client: login, ownScreen, pitches }: SeatOptions): Promise<Seat> {
  const context = new AudioContext({ latencyHint: "playback" });
  const voice = new GainNode(context, { gain: 0.2 });
  const oscillator = new OscillatorNode(context, { frequency: pitches[name]! });
  oscillator.connect(voice);
  oscillator.start();
  const openMicrophone = () => {
    const output = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
    voice.connect(output);
    return output.stream;
  };

  const rings: BaseAudioContext[] = [];
  window.AudioBufferSourceNode = class extends AudioBufferSourceNode {
    override start() {
      rings.push(this.context);
      super.start();
    }
  };

  const client = new ringfleet.Client(url, { ...login, name, ...(ownScreen && { groups: true }) });
  const root = ownScreen ? document.body.appendChild(document.createElement("div")) : element.shadowRoot!;
  const shown = <E extends HTMLElement>(selector: string, parent: ParentNode = root) =>
    Array.from(parent.querySelectorAll<E>(selector)).filter((each) => each.checkVisibility());
  const textsOf = (selector: string, parent?: ParentNode) => shown(selector, parent).map((each) => each.textContent);
  const labelOf = (button: HTMLElement) => button.getAttribute("aria-label") ?? button.textContent;
  const isSeated = ({ state }: { state: string }) => state === "connected" || state === "reconnecting";

  const analyser = new AnalyserNode(context, { smoothingTimeConstant: 0 });
  const sources = new Map<MediaStream, AudioNode>();
  const listen = () => {
    const players = Array.from(root.querySelectorAll("audio")).filter(({ paused, muted }) => !paused && !muted);
    const streams = players.flatMap(({ srcObject }) => (srcObject as MediaStream | null) ?? []);
    for (const [stream, source] of sources)
      if (!streams.includes(stream) && sources.delete(stream)) source.disconnect();
    for (const stream of streams.filter((each) => !sources.has(each))) {
      sources.set(stream, context.createMediaStreamSource(stream));
      sources.get(stream)!.connect(analyser);
    }
    if (!sources.size) return [];
    const levels = new Float32Array(analyser.frequencyBinCount);
    analyser.getFloatFrequencyData(levels);
    const isLoud = (hz: number) => levels[Math.round((hz * analyser.fftSize) / context.sampleRate)]! > -45;
    return Object.keys(pitches).filter((person) => isLoud(pitches[person]!));
  };

  const elementScreen = () => {
    element.endedMs = Infinity;
    element.mediaDevices = { getUserMedia: () => Promise.resolve(openMicrophone()) };
    element.client = client;
    const buttons = () => shown("button");
    const click = async (label: string) => {
      const button = buttons().find((each) => labelOf(each) === label);
      button?.click();
      await new Promise((resolve) => setTimeout(resolve));
      return !!button;
    };
    const connected = () => {
      const members = shown("[part~=member]");
      const tiles = members.length ? members.filter((tile) => !textsOf(".status", tile).length) : shown(".tile");
      if (!members.length && element.state !== "connected") return [];
      return tiles.map((tile) => [textsOf(".name", tile).join(), textsOf(".badge", tile).join()] as const);
    };
    const forms: Record<string, string> = { Ring: "Add somebody", "Transfer now": "Transfer", "Ask first": "Transfer" };
    return {
      front: () => element.call,
      read() {
        const labels = buttons().map(labelOf);
        const warnings = textsOf(".notice").filter((text) => /microphone/i.test(text));
        return {
          state: element.state,
          texts: textsOf("#status, .banner p > span, .notice p, .prompt p"),
          names: textsOf(".name, .banner bdi"),
          buttons: labels.concat(Object.keys(forms).filter((label) => labels.includes(forms[label]!))),
          connected: Object.fromEntries(connected()),
          ownRemark: labels.includes("Unmute") ? "Muted" : warnings.join(),
        };
      },
      async press(label: string, user?: string) {
        if (label === "Call") return !!element.dial(user!);
        if (user) {
          if (!(await click(forms[label]!))) return false;
          shown<HTMLInputElement>("input")[0]!.value = user;
        }
        return click(label);
      },
    };
  };

  /** It shows what the call's properties say. Without call waiting, its accept ends its other call. */
  const appScreen = () => {
    element.remove();
    const microphone = openMicrophone();
    const newConnection = () => {
      const connection = new RTCPeerConnection();
      connection.addTrack(microphone.getTracks()[0]!, microphone);
      connection.ontrack = ({ track }) =>
        root.append(Object.assign(new Audio(), { autoplay: true, srcObject: new MediaStream([track]) }));
      const close = connection.close.bind(connection);
      connection.close = () => {
        const tracks = connection.getReceivers().map(({ track }) => track);
        for (const player of Array.from(root.querySelectorAll("audio")))
          if (tracks.includes((player.srcObject as MediaStream).getTracks()[0]!)) player.remove();
        close();
      };
      return connection;
    };
    const talk = (call: Call) => ringfleetWebRTC.connect(call, newConnection, { keepTracks: true });
    client.on("call", () => undefined);
    const isRing = (call: Call) => call.direction === "incoming" && call.state === "ringing";
    const front = () => client.calls.find((call) => !isRing(call));
    const actions = () => {
      const [call, ring] = [front(), client.calls.find(isRing)];
      const all: Record<string, () => unknown> = {};
      if (ring?.direction === "incoming") {
        all.Decline = () => ring.hangUp();
        all[call ? "End and accept" : "Accept"] = () => {
          talk(ring);
          void ring.accept();
        };
      }
      if (call) all["Hang up"] = () => call.hangUp();
      if (call?.state === "active") {
        all[call.muted ? "Unmute" : "Mute"] = () => call.mute(!call.muted);
        all[call.held ? "Resume" : "Hold"] = () => call.hold(!call.held);
      }
      return all;
    };
    return {
      front,
      read() {
        const call = front();
        const members = call?.state === "active" && !call.held ? call.members.filter(isSeated) : [];
        const present = members.filter(({ held }) => !held);
        return {
          state: "own screen",
          texts: [],
          names: [],
          buttons: Object.keys(actions()),
          connected: Object.fromEntries(present.map((m) => [m.name, m.muted ? "Muted" : (m.microphoneSilence ?? "")])),
          ownRemark: call?.muted ? "Muted" : (call?.microphoneSilence ?? ""),
        };
      },
      press(label: string, user?: string) {
        const mayDial = label === "Call" && !client.calls.length;
        const action = mayDial ? () => talk(client.call(user!)) : actions()[label];
        action?.();
        return Promise.resolve(!!action);
      },
    };
  };

  const screen = ownScreen ? appScreen() : elementScreen();
  await client.login();
  const describe = (call: Call): SeenCall => ({
    key: `${performance.timeOrigin} ${call.key}`,
    id: call.id,
    state: call.state,
    rings: call.direction === "incoming" && call.state === "ringing",
    isFront: call === screen.front(),
    talkMs: call.talkMs,
    seated: call.members.filter(isSeated).map(({ user }) => user),
    invited: call.members.filter(({ state }) => state === "ringing").map(({ user }) => user),
    adds: call.members.some(({ cancelable }) => cancelable),
    dialled: call.direction === "outgoing" && !call.groupId,
    returned: !!call.returned,
  });
  return {
    look: () => ({
      ...screen.read(),
      hears: listen(),
      hearsRing: rings.some(({ state }) => state === "running"),
      calls: client.calls.map(describe),
    }),
    press: (label, user) => screen.press(label, user),
    setMicrophone: (works) => void (voice.gain.value = works ? 0.2 : 0),
    sync: () => client.ongoingCalls().catch(() => undefined),
  };
}
