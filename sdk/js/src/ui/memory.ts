/**
 * Keeps what the screen knows for the next page. A browser may deny its storage, and then nothing is kept.
 *
 * @module
 */

import type { Call } from "../calls/call.js";

/** A shelf keeps only this many of the newest values. */
const maxValues = 8;

export interface Shelf<T> {
  get(key: string): T | undefined;
  /** Undefined removes the value. */
  set(key: string, value: T | undefined): void;
}

/**
 * Only this tab reads `sessionStorage`. All tabs of the site read `localStorage`. The storage is a function, because
 * even naming it throws in a browser that denies it.
 */
export function newShelf<T>(storage: () => Storage, name: string): Shelf<T> {
  const item = `ringfleet:${name}`;
  const read = () => {
    try {
      return new Map(JSON.parse(storage().getItem(item) ?? "[]") as [string, T][]);
    } catch {
      return new Map<string, T>();
    }
  };
  return {
    get: (key) => read().get(key),
    set(key, value) {
      const values = read();
      if (JSON.stringify(values.get(key)) === JSON.stringify(value)) return;
      values.delete(key);
      if (value !== undefined) values.set(key, value);
      try {
        storage().setItem(item, JSON.stringify(Array.from(values).slice(-maxValues)));
      } catch {
        // The value lasts until the page is left.
      }
    },
  };
}

/** The direction is part of the key because one page may have both sides of a call. */
export const keyOf = (call: Call): string => `${call.direction}:${call.id}`;
