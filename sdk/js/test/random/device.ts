/** A device in the random test: what its user can do, and the checks that hold at every moment. */

import { WebSocket } from "ws";
import { Client } from "../../src/index.js";
import type { Call, IncomingCall, Push, PushRegistration, Step } from "../../src/index.js";
import { signToken } from "../tokens.js";
import { nameOf } from "./story.js";
import type { Story } from "./story.js";

export interface DeviceOptions {
  readonly url: string;
  readonly user: string;
  readonly label: string;
  readonly callWaiting: boolean;
  /** Whether the app keeps its device id across starts. */
  readonly keepsId: boolean;
  subscribe(inbox: Push[]): PushRegistration;
}

/** One run of the app. */
interface App {
  readonly client: Client;
  readonly sockets: WebSocket[];
}

const isEngaged = ({ state }: Call) => state === "accepting" || state === "active";

export class Device {
  readonly inbox: Push[] = [];
  private readonly registration: PushRegistration;
  private app: App | undefined;
  /** The calls that the user has dialled or accepted, with the users and the media that the user has agreed to. */
  private readonly chosen = new Map<Call, { peers: string[]; video: boolean }>();
  /** The invitations that the user's dial may accept, because they have crossed it. */
  private readonly crossed = new Map<string, { peers: string[]; video: boolean }>();
  /** The other device's calls that a login would end, unless the user has asked for that login. */
  private spared: Call[] = [];
  sibling: Device | undefined;

  constructor(
    readonly options: DeviceOptions,
    private readonly story: Story,
  ) {
    this.registration = options.subscribe(this.inbox);
  }

  get client(): Client | undefined {
    return this.app?.client;
  }

  get calls(): readonly Call[] {
    return this.client?.calls ?? [];
  }

  note(text: string): void {
    this.story.note(`${this.options.user}/${this.options.label} ${text}`);
  }

  private fail(text: string) {
    this.note(`FAULT: ${text}`);
    this.story.faults.add(`${this.options.user}: ${text}`);
  }

  /** Starts the app unless it runs. After a crash the old client has no timers and no sockets. */
  private start(): Client {
    if (this.app) return this.app.client;
    const { url, user, label, callWaiting, keepsId } = this.options;
    const sockets: WebSocket[] = [];
    const runs = () => this.app?.sockets === sockets;
    const client = new Client(url, {
      token: signToken(user, 3600, undefined, { name: nameOf(user) }),
      device: keepsId ? label : undefined,
      callWaiting,
      timers: { setTimeout: (f, ms) => setTimeout(() => runs() && f(), ms), clearTimeout },
      WebSocket: class extends WebSocket {
        constructor(address: string, protocol: string) {
          if (!runs()) throw new Error("the app has crashed");
          super(address, protocol);
          sockets.push(this);
        }
      },
      observe: (step) => runs() && this.observe(step),
    });
    const announced = new WeakSet<Call>();
    client.on("call", (call) => {
      if (announced.has(call)) this.fail(`${call.id} is announced twice`);
      announced.add(call);
      if (call.peerName !== nameOf(call.peer)) this.fail(`${call.id} rings with the name "${call.peerName}"`);
    });
    client.on("change", () => runs() && this.check());
    this.app = { client, sockets };
    return client;
  }

  private observe(step: Step) {
    if (step.type === "connection") this.note(`${step.state} ${step.error?.code ?? ""}`);
    else if (step.type === "invitation") {
      const { id, direction, peer, outcome } = step.invitation;
      this.note(`${id} ${direction} ${peer}: ${outcome ? JSON.stringify(outcome) : step.state}`);
      this.story.saw(this.options.user, step.invitation);
      const dial = this.calls.find((call) => !call.outcome && this.chosen.get(call)?.peers.includes(peer));
      if (dial?.direction === "outgoing" && direction === "incoming") this.crossed.set(id, this.chosen.get(dial)!);
    } else if (process.env.VERBOSE) this.note(`${step.type} ${JSON.stringify(step.frame)}`);
    const login = step.type === "sent" && step.frame.login;
    const running = (call: Call) => call.state === "active" && this.sibling!.calls.includes(call);
    if (login && !login.resume && this.spared.some(running)) this.fail("a push logs out the device that is in a call");
  }

  private check() {
    const engaged = this.calls.filter(isEngaged);
    if (engaged.length > 1 && !this.options.callWaiting) this.fail(`is in ${engaged.length} calls`);
    for (const call of engaged) {
      const choice = this.chosen.get(call) ?? this.crossed.get(call.id);
      if (!choice?.peers.includes(call.peer)) this.fail(`is in ${call.id} without having chosen it`);
      else if (call.video && !choice.video) this.fail(`has video in ${call.id} without having chosen it`);
      if (call.content === "conference" && !this.story.of(call.id).acceptedByHand)
        this.fail(`a dial has joined the conference ${call.id}`);
    }
  }

  /** The user opens the app. */
  async open(): Promise<void> {
    const client = this.start();
    this.spared = [];
    client.resume();
    await client.login();
    await client.registerPush(this.registration);
  }

  dial(peers: string[], video: boolean): void {
    const call = this.start().call(peers.length > 1 ? peers : peers[0]!, { video });
    this.spared = [];
    if (!this.chosen.has(call)) this.chosen.set(call, { peers, video });
  }

  accept(call: IncomingCall): void {
    this.spared = [];
    this.chosen.set(call, { peers: [call.peer], video: call.video });
    this.story.of(call.id).acceptedByHand = true;
    void call.accept();
  }

  hangUp(call: Call): void {
    if (call.direction === "incoming" && !call.outcome) this.story.of(call.id).declined = true;
    void call.hangUp();
  }

  /** The system starts the app in the background for a push. */
  receive(push: Push): void {
    const client = this.start();
    if (client.connection === "disconnected" && !this.calls.length && this.sibling?.client?.connection === "connected")
      this.spared = this.sibling.calls.filter(({ state }) => state === "active");
    client.expect(push);
  }

  cut(): void {
    for (const socket of this.app?.sockets.splice(0) ?? []) socket.terminate();
  }

  crash(): void {
    this.cut();
    this.app = undefined;
  }

  async signOut(): Promise<void> {
    const { client } = this;
    await client?.unregisterPush(this.registration);
    await client?.logout();
  }
}
