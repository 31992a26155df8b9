/**
 * Finds out whether a connection still works: it pings a node that is silent (docs/clients/protocol.md, "Keep-alive").
 *
 * @module
 */

import type { Clock } from "../platform/clock.js";
import type { ClientFrame, ServerFrame, Welcome } from "../wire/frames.js";

export interface LivenessHost {
  /** Whether the client waits for the node. Then it has to notice a silent connection within the accept window. */
  active(): boolean;
  send(frame: ClientFrame): void;
  /** The node has not answered a probe or an ordinary ping in time. */
  silent(probed: boolean): void;
  /** The node has answered a probe. */
  alive(): void;
}

/** Times in milliseconds. */
const enum Time {
  Second = 1_000,
  /** How long an idle client waits for the answer to a ping. It is also the maximum for an active client. */
  Pong = 10_000,
  /** An active client pings after this much silence. It then waits for ActivePong plus four round trips. */
  ActiveSilence = 2_000,
  ActivePong = 3_000,
  /** A probe waits for this time plus two round trips. */
  Probe = 500,
  /** A connection that lasted this long resets the doubling of the wait. */
  SilenceMemory = 60_000,
  /** A timer that is this late means that the program was paused: the answer may be waiting to be read. */
  LateTimer = 250,
  /**
   * Silence is the time without a frame after which a client pings a node that sends no heartbeats. HeartbeatSlack is
   * how much later than promised a heartbeat may arrive.
   */
  Silence = 30_000,
  HeartbeatSlack = 5_000,
}

export function newLiveness({ now, wakeAt, due }: Clock, host: LivenessHost) {
  /** The Welcome of the connection; undefined while there is none. */
  let welcome: Welcome | undefined;
  /** The longest recent round trip: it rises at once, and falls by an eighth with each ping. */
  let roundTrip = 0;
  /** How many connections in a row were given up because they were silent. */
  let silences = 0;
  /** The wait for the answer to the ping was extended, because the timer was late. */
  let extended = false;
  /** The number of the unanswered probe, or 0. Ordinary pings have the number 1. */
  let probing = 0;
  let lastProbe = 1;
  // Times on the clock; 0: never.
  let welcomedAt = 0;
  let heardAt = 0;
  let pingedAt = 0;
  let pongUntil = 0;
  let activeAt = 0;

  /** The doubling keeps a client on a bad line, or on a busy node, from reconnecting again and again. */
  const pongTimeout = () =>
    activeAt ? Math.min((Time.ActivePong + 4 * roundTrip) * 2 ** silences, Time.Pong) : Time.Pong;

  /** The silence after which an idle client pings. */
  const idleTime = (w?: Welcome) => (w?.heartbeat ? (w.pingIntervalMs || 0) + Time.HeartbeatSlack : Time.Silence);

  const ping = (number: number, timeout: number) => {
    pingedAt = now();
    pongUntil = wakeAt(pingedAt + timeout);
    extended = false;
    host.send({ ping: { number } });
  };

  return {
    /** When the last frame came. */
    heardAt: () => heardAt,

    /** The latest time by which a running client has noticed the loss of the connection that had this Welcome. */
    noticedBy: (w?: Welcome) => heardAt + idleTime(w) + Time.Pong,

    /** Whether the last check found the client active. */
    active: () => activeAt > 0,

    probing: () => probing > 0,

    /** Called when a WebSocket has opened. `after` is how many milliseconds that took. */
    opened(after: number) {
      roundTrip = after / 2; // one for TCP, and one for the upgrade
    },

    welcomed(w: Welcome) {
      welcome = w;
      welcomedAt = now();
    },

    closed() {
      welcome = undefined;
      pingedAt = activeAt = probing = 0;
    },

    /**
     * Any frame answers a ping. Only its own Pong answers a probe, because other frames may have waited in a buffer.
     */
    heard({ pong }: ServerFrame) {
      heardAt = now();
      if (probing && Number(pong?.number) !== probing) return;
      if (pingedAt) roundTrip = Math.max(heardAt - pingedAt, (roundTrip * 7) / 8);
      pingedAt = 0;
      if (!probing) return;
      probing = 0;
      host.alive();
    },

    /** Checks the connection now, with a short timeout. It is called when there is a reason to doubt the connection. */
    probe() {
      probing = ++lastProbe;
      ping(probing, Time.Probe + 2 * roundTrip);
    },

    /** Does the work that is due, and requests a tick for the time when the remaining work will be due. */
    check() {
      if (!welcome) return;
      if (now() >= welcomedAt + Time.SilenceMemory) silences = 0;
      const before = activeAt;
      activeAt = host.active() ? activeAt || now() : 0;
      if (!pingedAt) {
        const idle = idleTime(welcome);
        if (due(activeAt ? Math.max(heardAt, activeAt) + Time.ActiveSilence : heardAt + idle)) ping(1, pongTimeout());
        return;
      }
      if (activeAt && !before) pongUntil = Math.min(pongUntil, now() + pongTimeout()); // that ping was sent while idle
      if (!due(pongUntil)) return;
      if (now() > pongUntil + Time.LateTimer && !extended) {
        extended = true;
        pongUntil = wakeAt(now() + Time.Second);
      } else {
        if (!probing) silences++;
        host.silent(probing > 0);
      }
    },
  };
}
