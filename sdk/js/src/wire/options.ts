/**
 * Finds misspelled options, which plain JavaScript would ignore.
 *
 * @module
 */

import { invalid } from "./check.js";

type Names<Options> = readonly (keyof NonNullable<Options> & string)[];

/** The warnings that were logged. The limit protects a program whose objects have ever new keys. */
const warnings = new Set<string>();
const maxWarnings = 100;

/** Returns one sentence for each option that has a value and is not among the known options. */
function complaints(method: string, options: unknown, known: readonly string[]): string[] {
  if (!options || typeof options !== "object" || Array.isArray(options)) return [];
  return Object.entries(options)
    .filter(([name, value]) => value !== undefined && !known.includes(name))
    .map(([name]) => `${method} has no option ${JSON.stringify(name)}; its options are ${known.join(", ")}`);
}

/** Logs each unknown option once. It does not throw, because a phone without one option is better than no phone. */
export function warnOfUnknownOptions<Options>(method: string, options: Options, known: Names<Options>): void {
  for (const text of complaints(method, options, known)) {
    if (warnings.has(text) || warnings.size >= maxWarnings) continue;
    warnings.add(text);
    console.warn(`ringfleet: ${text}`);
  }
}

/** Throws for an unknown option. It is for methods in which a lost option would reveal data or remove a protection. */
export function rejectUnknownOptions<Options>(method: string, options: Options, known: Names<Options>): void {
  const [text] = complaints(method, options, known);
  if (text) throw invalid(text);
}
