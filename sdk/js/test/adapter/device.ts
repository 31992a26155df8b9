/** One client, and the commands of its app. */

import { Client } from "../../src/index.js";
import type { Call, Invitation, MissedCall, SocketConstructor } from "../../src/index.js";
import type { Command, Emit, Fields } from "./lines.js";
import { Refs } from "./refs.js";

let lastAsk = 0;

export class Device {
  private readonly client: Client;
  private readonly refs: Refs;
  /** The token function's calls that wait for the runner, by their numbers. */
  private readonly asks = new Map<number, (answer: Command) => void>();
  private missed: MissedCall[] = [];

  constructor(
    { urls = [], user, device, name, picture, tokens, listen, messages, joinCrossing, ...options }: Command,
    private readonly emit: Emit,
    WebSocket: SocketConstructor,
  ) {
    const { callWaiting, joinable, groups } = options;
    const auth = tokens && { token: () => this.askForToken(false), freshToken: () => this.askForToken(true) };
    const client = new Client(urls, {
      user,
      device: device || undefined,
      name,
      picture,
      ...auth,
      callWaiting,
      joinable,
      groups,
      WebSocket,
    });
    this.client = client;
    this.refs = new Refs(emit);
    client.on("connection", (state, error) =>
      emit("connection", error?.code === "SUSPENDED" ? { state: "suspended" } : { state, code: error?.code }),
    );
    client.on("turnedAway", ({ peer }) => emit("turnedAway", { caller: peer }));
    if (messages) client.on("message", (text, from) => emit("message", { from, text }));
    if (joinCrossing)
      client.joinCrossing((call, own) => {
        emit("joined", { ref: `in:${call.id}`, own: this.refs.refOf(own) });
        this.refs.addInvitation(`in:${call.id}`, call);
      });
    this.listen(listen);
  }

  /** Carries out a command, and resolves to the fields of its result. */
  async handle(command: Command): Promise<Fields | undefined> {
    const { client, refs } = this;
    const { ref = "", callees = [], response, text = "", ms = 0, app = "", token = "", content, channelId } = command;
    const [expireMs, noResponseMs] = [command.expireMs || undefined, command.noResponseMs || undefined];
    const options = { content, channelId, expireMs, noResponseMs, video: command.video };
    switch (command.do) {
      case "listen":
        this.listen(command.listen);
        break;
      case "token":
        this.asks.get(command.ask ?? 0)?.(command);
        break;
      case "login":
        await client.login();
        return { user: client.user };
      case "logout":
        await client.logout();
        break;
      case "suspend":
      case "resume":
        client[command.do]();
        break;
      case "networkChanged":
        client.reconnect();
        break;
      case "invite":
        refs.addInvitation(ref, client.invite(command.callee ?? "", options));
        break;
      case "inviteGroup":
        refs.addGroup(ref, client.inviteGroup(callees, { ...options, open: command.open }));
        break;
      case "call": {
        const call = client.call(callees.length === 1 ? callees[0]! : callees, { ...options, open: command.open });
        const same = refs.refOf(call);
        refs.addCall(ref, call);
        return { same };
      }
      case "expect": {
        const call = client.expect(command.push ?? {});
        refs.addCall(`in:${call.id}`, call);
        return { ref: `in:${call.id}` };
      }
      case "accept":
        // The promise rejects at once if the response is invalid. Otherwise it waits for the outcome.
        await Promise.race([refs.get(ref, "accept").accept(response), new Promise((resolve) => setImmediate(resolve))]);
        break;
      case "refuse":
        void refs.get(ref, "refuse").refuse(response);
        break;
      case "cancel":
        void refs.get(ref, "cancel").cancel();
        break;
      case "hangUp":
        void refs.get(ref, "hangUp").hangUp(text);
        break;
      case "add":
        return {
          ...(await refs.get(ref, "send").add(command.callee ?? "", { ...options, consulted: command.consulted })),
        };
      case "transfer":
        await refs.get(ref, "transfer").transfer(command.callee ?? "", options);
        break;
      case "takeBack":
        await refs.get(ref, "takeBack").takeBack();
        break;
      case "returned": {
        const { from, reason } = refs.get(ref, "transfer").returned ?? {};
        return { from, reason };
      }
      case "iceConfiguration": {
        const { iceTransportPolicy } = await refs.get(ref, "iceConfiguration").iceConfiguration();
        return { relayOnly: iceTransportPolicy === "relay" };
      }
      case "cancelAdd":
        refs.get(ref, "cancelAdd").cancelAdd(command.callee ?? "");
        break;
      case "send":
        return { delivered: await refs.get(ref, "send").send(text, { to: command.user || undefined }) };
      case "reportMedia":
        refs.get(ref, "reportMedia").reportMedia(!!command.on, command.user || undefined);
        break;
      case "hold":
      case "mute":
      case "setCameraOff":
        refs.get(ref, "hold")[command.do](!!command.on);
        break;
      case "reportMicrophone":
        refs.get(ref, "reportMicrophone").reportMicrophone(command.state ?? "ok");
        break;
      case "reportMicrophoneSilence":
        refs.get(ref, "reportMicrophoneSilence").reportMicrophoneSilence(command.silence);
        break;
      case "reportStats":
        refs.get(ref, "reportStats").reportStats(command, command.user || undefined);
        break;
      case "members":
        return { members: refs.get(ref, "send").members };
      case "ongoingCalls":
        return { calls: await client.ongoingCalls() };
      case "join":
        refs.addCall(ref, await client.join(command.id ?? ""));
        break;
      case "sendMessage":
        return { delivered: await client.sendMessage(command.user ?? "", text) };
      case "presence": {
        const word = (flag?: boolean) => (flag === undefined ? "unknown" : flag ? "yes" : "no");
        const presence: Record<string, object> = {};
        for (const [user, { online, inCall, doNotDisturb }] of await client.presence(...(command.users ?? []))) {
          presence[user] = { online: word(online), inCall: word(inCall), doNotDisturb: word(doNotDisturb) };
        }
        return { presence };
      }
      case "online": {
        const online = await client.online(...(command.users ?? []));
        return { online: Object.fromEntries(Array.from(online, ([user, is]) => [user, is ?? null])) };
      }
      case "setBusy":
        client.setBusy(ms, response);
        break;
      case "setDoNotDisturb":
        await client.setDoNotDisturb(ms, response);
        break;
      case "doNotDisturb":
        return { remainingMs: 0, ...(await client.doNotDisturb()) };
      case "missedCalls":
        this.missed = await client.missedCalls();
        return { calls: this.missed.map((call) => ({ ...call, caller: call.peer })) };
      case "markMissedCallsSeen":
        await client.markMissedCallsSeen(this.missed);
        break;
      case "deleteCalls":
        await client.deleteCalls([command.id ?? ""]);
        break;
      case "clearCallLog":
        await client.clearCallLog(this.missed[0]!.endedAt);
        break;
      case "recentCalls": {
        const { calls, next } = await client.recentCalls(command.next || undefined);
        return { calls, next };
      }
      case "registerPush":
        await client.registerPush({ app, token, sandbox: command.sandbox });
        break;
      case "unregisterPush":
        await client.unregisterPush(app ? { app, token } : undefined);
        break;
      default:
        throw new Error(`the adapter has no command ${command.do}`);
    }
    return undefined;
  }

  private listen(what: string | undefined) {
    const announce = ({ id, callUuid, peer, content, channelId, peerName, peerPicture, video }: Call | Invitation) => {
      const ref = `in:${id}`;
      this.emit("incoming", { ref, id, callUuid, peer, content, channelId, peerName, peerPicture, video });
      return ref;
    };
    if (what === "call") this.client.on("call", (call) => this.refs.addCall(announce(call), call));
    if (what === "invitation") this.client.on("invitation", (i) => this.refs.addInvitation(announce(i), i));
  }

  private askForToken(refused: boolean) {
    return new Promise<string>((resolve, reject) => {
      const ask = ++lastAsk;
      this.asks.set(ask, ({ token = "", error }) => {
        this.asks.delete(ask);
        if (error) reject(new Error(error));
        else resolve(token);
      });
      this.emit("token", { ask, refused });
    });
  }
}
