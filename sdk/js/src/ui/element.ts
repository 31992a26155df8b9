/**
 * The properties, methods and life cycle of `<ringfleet-call>`.
 *
 * @module
 */

import type { Client } from "../api/client.js";
import { announceScreen } from "../calls/abilities.js";
import type { Call, CallOptions } from "../calls/call.js";
import { RingfleetError } from "../wire/outcome.js";
import type { MediaSources } from "./capture.js";
import { dial } from "./dial.js";
import type { ScreenState } from "./status.js";
import { Switchboard } from "./switchboard.js";
import type { Screen } from "./switchboard.js";
import { defaultTexts, translator } from "./texts.js";
import type { CallTexts } from "./texts.js";
import { newView } from "./view.js";
import type { UserPicker } from "./view.js";

/** A server that renders pages has no HTMLElement. */
const Base = (typeof HTMLElement === "undefined" ? Object : HTMLElement) as typeof HTMLElement;

/** How often a call is drawn without an event, for its clock and for the states that depend on time. */
const tickMs = 500;

const invalid = (message: string) => new RingfleetError("INVALID_ARGUMENT", `<ringfleet-call>: ${message}`);

/** Shows all calls of a client, with their audio and video. It fires `statechange` when `state` has changed. */
export class RingfleetCallElement extends Base {
  static readonly observedAttributes = [
    "muted",
    "no-tone",
    "no-add",
    "no-notification",
    "no-prompt",
    "no-missed",
    "inline",
  ];

  /** Replaces `navigator.mediaDevices` for later calls, for example to blur the background. */
  declare mediaDevices: MediaSources | undefined;
  /** How long the end of a call is shown. The default is 5,000. With Infinity it stays until the user closes it. */
  declare endedMs: number | undefined;
  /** Replaces the field for a user id that "Add somebody" and "Transfer" open, for example with a list of contacts. */
  declare pickUser: UserPicker | undefined;

  private ownClient: Client | undefined;
  private ownTexts: Partial<CallTexts> = {};
  private ownState: ScreenState = "idle";
  private board: Switchboard | undefined;
  private scheduled = false;
  private tick: ReturnType<typeof setTimeout> | undefined;
  private readonly draw = newView(this, () => this.schedule());
  private readonly screen: Screen = {
    changed: () => this.schedule(),
    media: () => this.mediaDevices ?? navigator.mediaDevices,
    endedMs: () => this.endedMs ?? 5_000,
  };

  constructor() {
    super();
    // A property that was set before the element was defined hides its setter.
    for (const name of ["client", "texts"]) {
      const early = Object.getOwnPropertyDescriptor(this, name);
      if (early && Reflect.deleteProperty(this, name)) Reflect.set(this, name, early.value);
    }
  }

  /**
   * The app logs the client in and out. Replacing the client, or removing the element, hangs up its calls. The element
   * turns on the client's options `groups` and `joinable`, unless the app has set them to false.
   */
  get client(): Client | undefined {
    return this.ownClient;
  }

  set client(client: Client | null | undefined) {
    if (client && typeof client.call !== "function") throw invalid('client must be a Client from "ringfleet"');
    this.ownClient = client ?? undefined;
    if (client) announceScreen(client);
    this.attach();
  }

  /** Replacements for some or all of `defaultTexts`. */
  get texts(): Partial<CallTexts> {
    return this.ownTexts;
  }

  set texts(texts: Partial<CallTexts> | null | undefined) {
    for (const [key, text] of Object.entries<unknown>(texts ?? {})) {
      if (!(key in defaultTexts)) throw invalid(`texts.${key} does not exist; defaultTexts has all keys`);
      if (typeof (text ?? "") !== "string") throw invalid(`texts.${key} must be a string`);
    }
    this.ownTexts = { ...texts };
    this.schedule();
  }

  get state(): ScreenState {
    return this.ownState;
  }

  /** The call on the screen, also while its end is shown. */
  get call(): Call | undefined {
    return this.board?.front?.call;
  }

  /**
   * Calls a user or a team like `client.call`, and opens the devices. A call in progress is put on hold. It ignores
   * spaces around an id, and returns the call in progress if the user is already in it. For an id that cannot be called
   * it shows a message, and throws.
   */
  dial(user: string | readonly string[], options?: CallOptions): Call {
    return dial(this.boardFor("dial"), user, options);
  }

  /** Opens the menu "Devices", also outside of a call. Call it during a click, because it asks for the microphone. */
  showDevices(): void {
    this.boardFor("showDevices").showDevices(this.screen.media());
  }

  /** @internal */
  connectedCallback(): void {
    this.attach();
  }

  /** @internal */
  disconnectedCallback(): void {
    this.attach();
  }

  /** @internal */
  attributeChangedCallback(): void {
    this.schedule();
  }

  private boardFor(method: string): Switchboard {
    if (!this.board) throw invalid(`${method} needs the property client, and an element that is in the document`);
    return this.board;
  }

  private attach() {
    const client = this.isConnected ? this.ownClient : undefined;
    if (client === this.board?.client) return;
    this.board?.detach(this.screen);
    this.board = client && Switchboard.attach(client, this.screen);
    this.schedule();
  }

  private schedule() {
    if (!this.scheduled) queueMicrotask(() => this.render());
    this.scheduled = true;
  }

  private render() {
    this.scheduled = false;
    clearTimeout(this.tick);
    // An attribute that is set before the first client would differ from the HTML that React hydrates.
    if (!this.board && !this.hasAttribute("state")) return;
    const before = this.ownState;
    const state = (this.ownState = this.draw(this.board, translator(this.ownTexts)));
    if (state !== "idle" || this.hasAttribute("prompt")) this.tick = setTimeout(() => this.schedule(), tickMs);
    if (state !== before) this.dispatchEvent(new Event("statechange"));
  }
}
