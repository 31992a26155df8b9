/**
 * Some apps use the private fields of Agora's invitations, because the browser's console shows those names.
 *
 * @module
 */

/** Makes `_content` and the like aliases of an invitation's public properties. */
export function addPrivateNames(invitation: object): void {
  for (const name of ["content", "channelId", "response"])
    Object.defineProperty(invitation, `_${name}`, {
      get: (): unknown => Reflect.get(invitation, name),
      set: (value: unknown) => void Reflect.set(invitation, name, value),
    });
}
