/** The adapter through which the conformance suite drives this SDK (sdk/conformance/README.md). */

import { createInterface } from "node:readline";
import { WebSocket } from "ws";
import { RingfleetError } from "../../src/index.js";
import { Device } from "./device.js";
import { emit } from "./lines.js";
import type { Command, Emit, Fields } from "./lines.js";
import { Script } from "./script.js";
import { Tunneled } from "./tunneled.js";

const devices = new Map<string | undefined, Device>();
/** Undefined in a process with real clients. */
let script: Script | undefined;

function describe(error: unknown): Fields {
  if (!(error instanceof RingfleetError)) return { code: "ADAPTER", message: String(error) };
  return { code: error.code, message: error.message, cause: error.cause };
}

/** Carries out a command that concerns a client, and resolves to the fields of its result. */
async function handle(command: Command): Promise<Fields | undefined> {
  const { client } = command;
  if (command.do === "create") {
    const emitForClient: Emit = (event, fields) => emit(event, { client, ...fields });
    const real = command.tunnel ? Tunneled : WebSocket;
    devices.set(client, new Device(command, emitForClient, script?.webSocket(emitForClient) ?? real));
    return undefined;
  }
  const device = devices.get(client);
  if (!device) throw new Error(`there is no client ${client}`);
  return device.handle(command);
}

async function serve() {
  emit("ready", { lacks: ["status"] });
  for await (const line of createInterface({ input: process.stdin })) {
    const command = JSON.parse(line) as Command;
    const { n } = command;
    if (command.do === "reset") {
      // The earlier clients stay silent, because nothing fires their timers or sockets any more.
      devices.clear();
      script = new Script();
    } else if (command.scripted) script ??= new Script();
    if (script) script.client = command.client ?? script.client;
    if (command.do === "reset" || (await script?.handle(command))) emit("result", { n });
    else
      handle(command).then(
        (fields) => emit("result", { n, ...fields }),
        (error: unknown) => emit("result", { n, error: describe(error) }),
      );
    if (!script) continue;
    await script.advance(0);
    emit("idle", { n });
  }
  process.exit(0); // connections and timers would keep the process alive
}

void serve();
