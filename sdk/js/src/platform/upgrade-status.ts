/**
 * Finds out whether the server in front of a node has answered a WebSocket's upgrade with 401.
 *
 * @module
 */

/** The package ws and React Native name the status in the text of their error. */
export const names401 = (detail: string): boolean => /response\b.*[ ']401\b/.test(detail);

const probeTimeoutMs = 2_000;

/** Browsers hide the status, so this function repeats the request without an upgrade. It never rejects. */
export async function answers401(socketUrl: string): Promise<boolean> {
  if (typeof AbortController !== "function") return false;
  const request = new AbortController();
  const timer = setTimeout(() => request.abort(), probeTimeoutMs);
  try {
    const options = { credentials: "include", cache: "no-store", signal: request.signal } as const;
    return (await fetch(socketUrl.replace(/^ws/, "http"), options)).status === 401;
  } catch {
    return false;
  } finally {
    clearTimeout(timer);
  }
}
