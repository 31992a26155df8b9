/**
 * A note from a page to the next page in the same tab. Other platforms, and pages without storage, have none.
 *
 * @module
 */

/** The nodes have ended a call long before its note is this old. */
const maxAgeMs = 60_000;

const keyOf = (user: string) => `ringfleet:calls:${user}`;

export function leaveNote(user: string, items: readonly object[]): void {
  try {
    if (items.length) sessionStorage.setItem(keyOf(user), JSON.stringify({ at: Date.now(), items }));
  } catch {
    // The next page can still find the calls with ongoingCalls().
  }
}

/** Returns the items of a recent note. It deletes the note, because a duplicated tab gets a copy of the storage. */
export function takeNote<T extends object>(user: string): T[] {
  try {
    const text = sessionStorage.getItem(keyOf(user));
    sessionStorage.removeItem(keyOf(user));
    const { at, items } = JSON.parse(text ?? "") as { at: number; items: T[] };
    return Math.abs(Date.now() - at) < maxAgeMs ? items.filter(Boolean) : [];
  } catch {
    return [];
  }
}
