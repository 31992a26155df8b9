/**
 * Declarations that programs for earlier versions use. New programs should not use them.
 *
 * @module
 */

/** @hidden */
export interface DeprecatedInviteOptions {
  /** @deprecated Use `client.inviteGroup`. */
  group?: string;
  /** @deprecated Use `client.inviteGroup`. */
  confirm?: () => void;
}

/** @hidden */
export interface DeprecatedCancelOptions {
  /** @deprecated Use `client.inviteGroup`. */
  late?: boolean;
}
