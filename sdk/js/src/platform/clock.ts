/**
 * The time of a session: a monotonic clock, one timer for all deadlines, and the detection of sleep.
 *
 * @module
 */

/** The global is read at each use, because the fake timers of Vitest and Jest replace it. */
const monotonic = () => (typeof performance === "object" ? performance : Date).now();

/** The wall clock may gain this many milliseconds between two readings without counting as sleep. */
const maxDrift = 2_000;

/** A longer timer would fire at once. */
const maxTimerMs = 0x7fffffff;

/** Replacements for the global functions of these names. */
export interface TimerFunctions {
  setTimeout(callback: () => void, ms: number): unknown;
  clearTimeout(timer: unknown): void;
}

/** Calls a function after some milliseconds. Returns a function that cancels the timer. */
export type After = (ms: number, callback: () => void) => () => void;

const isHidden = () => !!(globalThis as { document?: { hidden?: boolean } }).document?.hidden;

/** Calls a function in a task that does not belong to a timer. Returns a function that cancels the call. */
function inNewTask(callback: () => void) {
  const { port1, port2 } = new MessageChannel();
  const cancel = () => {
    port1.onmessage = null;
    port1.close();
  };
  port1.onmessage = () => {
    cancel();
    callback();
  };
  port2.postMessage(0);
  return cancel;
}

/**
 * In a hidden tab, Chromium fires a timer only once a minute if it continues a chain of timers that have set each other.
 * Other timers are at most a second late. So a hidden tab sets each timer in a new task, which ends the chain.
 */
export const afterWith =
  (timers: TimerFunctions = globalThis): After =>
  (ms, callback) => {
    let cancel: () => void;
    const start = () => {
      const timer = timers.setTimeout(callback, ms);
      cancel = () => timers.clearTimeout(timer);
    };
    if (isHidden() && typeof MessageChannel === "function") cancel = inNewTask(start);
    else start();
    return () => cancel();
  };

/** Resolves when the promise does, or after a time. */
export const atMost = (after: After, ms: number, promise: Promise<unknown>): Promise<void> =>
  new Promise((resolve) => {
    const cancel = after(ms, resolve);
    void promise.then(() => {
      cancel();
      resolve();
    });
  });

export interface Clock {
  /** Starts a separate timer, which `stop` does not cancel. */
  readonly after: After;
  /** Milliseconds on a monotonic clock; never 0. On most systems it stops while the device sleeps. */
  readonly now: () => number;
  /** Requests a tick at or before the given time. Returns that time. */
  readonly wakeAt: (time: number) => number;
  /** Reports whether a time has been reached. If not, it requests a tick for that time. The time 0 is never reached. */
  readonly due: (time: number) => boolean;
  /**
   * Returns how much further than the monotonic clock the wall clock has advanced since the last call, or 0. Either the
   * device has slept for that long, or somebody has set the clock.
   */
  readonly gap: () => number;
  /** Cancels the tick, so that a program can exit. */
  readonly stop: () => void;
}

export function newClock(tick: () => void, timers?: TimerFunctions): Clock {
  const after = afterWith(timers);
  let cancel: (() => void) | undefined;
  let timerAt = Infinity;
  let setWhileHidden = false;

  const now = () => monotonic() + 1;
  let offset = Date.now() - now();

  const stop = () => {
    cancel?.();
    timerAt = Infinity;
  };

  const wakeAt = (time: number) => {
    // A timer that was set while the tab was visible may be part of a chain; see afterWith.
    const mayBeThrottled = isHidden() && !setWhileHidden;
    if (time >= timerAt && !mayBeThrottled) return time;
    cancel?.();
    timerAt = Math.min(time, timerAt);
    setWhileHidden = isHidden();
    cancel = after(Math.min(Math.max(Math.ceil(timerAt - now()), 0), maxTimerMs), () => {
      timerAt = Infinity;
      tick();
    });
    return time;
  };

  return {
    after,
    now,
    wakeAt,
    stop,
    due(time) {
      if (time > now()) wakeAt(time);
      return time > 0 && time <= now();
    },
    gap() {
      const before = offset;
      offset = Date.now() - now();
      return offset - before > maxDrift ? offset - before : 0;
    },
  };
}
