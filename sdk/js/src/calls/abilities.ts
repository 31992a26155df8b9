/**
 * Whether a client takes part in groups and in joins. The app's options decide that, or else the screen that shows the
 * client's calls. It is not public.
 *
 * @module
 */

export interface Abilities {
  readonly groups: () => boolean;
  readonly joinable: () => boolean;
}

/** The client and the element may be in different bundles, so the symbol is global. */
const key = Symbol.for("ringfleet.screen");

/** Says that a screen of this package, which handles groups and joins, shows the calls of the client. */
export function announceScreen(client: object): void {
  (Reflect.get(client, key) as (() => void) | undefined)?.();
}

/** Calls the listener for each {@link announceScreen} of the client. */
export function onScreen(client: object, listener: () => void): void {
  Object.defineProperty(client, key, { value: listener });
}

export function newAbilities(options: { groups?: boolean; joinable?: boolean }, hasScreen: () => boolean): Abilities {
  const joinable = () => options.joinable ?? hasScreen();
  const groups = () => options.groups ?? (hasScreen() && joinable());
  return { groups, joinable: () => groups() || joinable() };
}
