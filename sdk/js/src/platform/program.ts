/**
 * Tells a script from an app.
 *
 * @module
 */

/** Whether this is a program of Node.js or a similar runtime, and neither a page nor an app of React Native. */
export function isScript(): boolean {
  const { process, document } = globalThis as { process?: { versions?: { node?: string } }; document?: unknown };
  return !!process?.versions?.node && !document;
}
