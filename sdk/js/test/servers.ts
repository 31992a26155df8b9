/** Other programs that tests start as servers. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect as dial } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { codeBelow } from "./manual.js";
import { freePort } from "./node.js";
import { until } from "./phone.js";

export async function stop(child: ChildProcess) {
  if (child.exitCode !== null || child.signalCode) return;
  child.kill("SIGKILL");
  await once(child, "exit");
}

/** Starts a program, and waits until it listens on a port of this machine. */
export async function serve(t: TestContext, port: number, program: string, args: string[], env = process.env) {
  const child = spawn(program, args, { env, stdio: ["ignore", "ignore", "inherit"] });
  await once(child, "spawn"); // for turnserver: apt-get install coturn
  t.after(() => stop(child));
  const listens = () => {
    assert.equal(child.exitCode, null, `${program} has exited`);
    const socket = dial(port, "127.0.0.1");
    return once(socket, "connect").then(
      () => !!socket.destroy(),
      () => false,
    );
  };
  await until(listens);
  return child;
}

/** Starts coturn with the settings of docs/apps/video.md, on an address of this machine. `flags` are for the node. */
export async function startTurn(t: TestContext, folder: string, address = "127.0.0.1") {
  const [port, secret] = [await freePort(), "a-secret-for-tests"];
  const settings = [
    codeBelow("docs/apps/video.md", "Running coturn")[0]!.replace("THE-SECRET", secret),
    ...Array.from(new Set([address, "127.0.0.1"]), (ip) => `listening-ip=${ip}`),
    ...[`listening-port=${port}`, `relay-ip=${address}`, `allowed-peer-ip=${address}`, "allow-loopback-peers"],
    ...["no-tls", "no-dtls", "no-rfc5780", `pidfile=${folder}/pid`, `userdb=${folder}/db`, "log-file=stdout"],
  ];
  writeFileSync(join(folder, "turn.conf"), settings.join("\n") + "\n");
  writeFileSync(join(folder, "turn-secret"), `${secret}\n`);
  const start = () => serve(t, port, "turnserver", ["-c", join(folder, "turn.conf")]);
  let child = await start();
  return {
    flags: ["--ice-servers", `turn:${address}:${port}`, "--turn-secret-file", join(folder, "turn-secret")],
    /** Loses all relays. */
    async restart() {
      await stop(child);
      child = await start();
    },
  };
}
