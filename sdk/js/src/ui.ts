/**
 * Defines the element `<ringfleet-call>`, a complete call screen (docs/apps/web-element.md).
 *
 * @module
 */

import type { Client } from "./api/client.js";
import { RingfleetCallElement } from "./ui/element.js";
import type { CallTexts } from "./ui/texts.js";
import type { UserPicker } from "./ui/view.js";

export { RingfleetCallElement };
export { defaultTexts } from "./ui/texts.js";
export type { CallTexts, UserPicker };
export type { MediaSources } from "./ui/capture.js";
export type { ScreenState } from "./ui/status.js";

/** The element's props in JSX. They use no types of React, because an app may not have React. */
export interface RingfleetCallProps {
  key?: string | number;
  ref?: { readonly current: RingfleetCallElement | null } | ((element: RingfleetCallElement | null) => void) | null;
  /** React 18 cannot pass objects to an element, so set `client` and `texts` through `ref` there. */
  client?: Client | null;
  texts?: Partial<CallTexts>;
  endedMs?: number;
  pickUser?: UserPicker;
  "no-add"?: true;
  inline?: true;
  muted?: true;
  "no-tone"?: true;
  "no-notification"?: true;
  "no-prompt"?: true;
  "no-missed"?: true;
  id?: string;
  class?: string;
  className?: string;
  style?: object;
  lang?: string;
  dir?: string;
  onstatechange?: (event: Event) => void;
}

declare global {
  interface HTMLElementTagNameMap {
    "ringfleet-call": RingfleetCallElement;
  }
}

declare module "react" {
  // eslint-disable-next-line @typescript-eslint/no-namespace -- React declares its elements in this namespace
  namespace JSX {
    interface IntrinsicElements {
      "ringfleet-call": RingfleetCallProps;
    }
  }
}

// A server has no registry, and a page may load this module twice.
if (typeof customElements !== "undefined" && !customElements.get("ringfleet-call"))
  customElements.define("ringfleet-call", RingfleetCallElement);
