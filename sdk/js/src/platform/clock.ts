/**
 * The time of a session: a monotonic clock, one timer for all deadlines, and the detection of sleep.
 *
 * @module
 */

const monotonic = typeof performance === "object" ? performance : Date;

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

export const afterWith =
  (timers: TimerFunctions = globalThis): After =>
  (ms, callback) => {
    const timer = timers.setTimeout(callback, ms);
    return () => timers.clearTimeout(timer);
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

  const now = () => monotonic.now() + 1;
  let offset = Date.now() - now();

  const stop = () => {
    cancel?.();
    timerAt = Infinity;
  };

  const wakeAt = (time: number) => {
    if (time >= timerAt) return time;
    stop();
    timerAt = time;
    cancel = after(Math.min(Math.max(Math.ceil(time - now()), 0), maxTimerMs), () => {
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
