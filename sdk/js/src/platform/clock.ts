/**
 * The time of a session: a monotonic clock, one timer for all deadlines, and the detection of sleep.
 *
 * @module
 */

const monotonic = typeof performance === "object" ? performance : Date;

/** The wall clock may gain this many milliseconds between two readings without counting as sleep. */
const maxDrift = 2_000;

export interface Clock {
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

export function newClock(tick: () => void): Clock {
  let timer: ReturnType<typeof setTimeout> | undefined;
  let timerAt = Infinity;

  const now = () => monotonic.now() + 1;
  let offset = Date.now() - now();

  const stop = () => {
    clearTimeout(timer);
    timerAt = Infinity;
  };

  const wakeAt = (time: number) => {
    if (time >= timerAt) return time;
    stop();
    timerAt = time;
    timer = setTimeout(
      () => {
        timerAt = Infinity;
        tick();
      },
      Math.max(Math.ceil(time - now()), 0),
    );
    return time;
  };

  return {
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
