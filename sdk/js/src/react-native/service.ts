/**
 * Android's foreground service for a call. It keeps the microphone working in the background, and runs a headless task,
 * without which React Native fires no timers while the activity is paused.
 *
 * @module
 */

import { afterWith, atMost } from "../platform/clock.js";
import type { NativeModules, ServiceOptions } from "./modules.js";

/** The reason why the calls need the service. */
export type Need = "nothing" | "timers" | "microphone";

/** How long the task may take to begin. The module does not report that Android has refused the service. */
const startMs = 10_000;

/** Returns a function that starts or stops the service as `need` demands. */
export function serviceUpdates(
  { AppState, Platform, BackgroundActions: service }: NativeModules,
  need: () => Need,
  title: string,
  onError: (error: unknown) => void,
): () => Promise<void> {
  let running: Need = "nothing";
  /** Whether the task of the last start has begun. */
  let began = false;
  let hasReportedRefusal = false;
  let queue = Promise.resolve();

  /** Waits until the task runs, because Android crashes an app that stops a service before it is in the foreground. */
  const start = async (foregroundServiceType: ServiceOptions["foregroundServiceType"]) => {
    began = false;
    let begin: () => void;
    const beginning = new Promise<void>((resolve) => (begin = resolve)).then(() => (began = true));
    // The task never returns, because the module would then stop whichever service runs at that time.
    await service.start(() => new Promise(() => begin()), {
      taskName: "ringfleet",
      taskTitle: title,
      taskDesc: "",
      taskIcon: { name: "ic_launcher", type: "mipmap" },
      foregroundServiceType,
    });
    await atMost(afterWith(), startMs, beginning);
  };

  const update = async () => {
    let next = need();
    // Android also crashes an app that asks for the microphone's type in the background.
    if (next === "microphone" && AppState.currentState !== "active") next = "timers";
    if (next === "nothing") hasReportedRefusal = false;
    const isCovered = next === running || (next === "timers" && running === "microphone");
    if (isCovered && began) return;
    if (running !== "nothing") await service.stop();
    running = "nothing";
    if (next !== "nothing") await start(next === "timers" ? ["phoneCall"] : ["phoneCall", "microphone"]);
    running = next;
  };

  /** The call goes on without the service. Each update tries again, because Android may allow it after an answer. */
  const refused = (error: unknown) => {
    if (!hasReportedRefusal) onError(error);
    hasReportedRefusal = true;
  };

  return () => (Platform.OS === "android" ? (queue = queue.then(update).catch(refused)) : queue);
}
