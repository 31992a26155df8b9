/**
 * Registers the device for pushes, and receives them on Android. On iOS they arrive as calls on the screen.
 *
 * @module
 */

import type { Client } from "../api/client.js";
import type { Push } from "../push/links.js";
import type { NativeModules } from "./modules.js";

/** The names of the apps in the nodes' push settings. A system without a name gets no pushes. */
export interface PushApps {
  ios?: string;
  android?: string;
  /** Whether the iOS app is a debug build. */
  sandbox?: boolean;
}

const task = "ringfleet-push";

/** Returns the function that ends the pushes, and removes the registration. */
export function startPushes(
  client: Client,
  { Platform, Calls, Notifications, TaskManager }: NativeModules,
  apps: PushApps,
  receive: (push: Push) => Promise<unknown>,
  onError: (error: unknown) => void,
): () => Promise<void> {
  const android = Platform.OS === "android";
  const app = android ? apps.android : apps.ios;
  if (!app) return () => Promise.resolve();
  let registered: string | undefined;
  let stopped = false;

  const register = () => {
    const token = Calls.getVoIPPushToken()?.token;
    const loggedIn = client.connection === "connected" || client.connection === "reconnecting";
    if (!loggedIn) registered = undefined;
    if (!loggedIn || !token || token === registered) return;
    registered = token;
    client.registerPush({ app, token, sandbox: !android && apps.sandbox }).catch((error: unknown) => {
      registered = undefined; // the next connection tries again
      onError(error);
    });
  };

  const unlisten = client.on("connection", (state) => {
    if (state !== "reconnecting") register();
  });
  const subscription = Calls.addVoIPPushTokenUpdatedListener(register);
  Calls.registerVoIPPush();
  register();
  if (android) {
    TaskManager.defineTask(task, async ({ data: message }) => {
      const { data } = Object(message) as { data?: Push };
      if (data && !stopped) await receive(data).catch(onError);
    });
    Notifications.registerTaskAsync(task).catch(onError);
  }

  return async () => {
    stopped = true;
    unlisten();
    subscription.remove();
    const token = Calls.getVoIPPushToken()?.token;
    await client.unregisterPush(token ? { app, token } : undefined);
  };
}
