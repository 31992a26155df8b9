/** The script of a browser tab: clients of the built package, and a record of their events. */

import { Client, RingfleetError } from "../src/index.js";
import type { InvitationState, ConnectionState, Invitation, InviteOptions, Outcome } from "../src/index.js";

export interface PhoneOptions {
  user: string;
  /** Online, but the application does not listen for invitations. */
  deaf?: boolean;
}

export class Phone {
  private readonly client: Client;
  private readonly calls: Invitation[] = [];
  private readonly told: Outcome[] = [];
  private error = "";

  constructor(url: string, { user, deaf }: PhoneOptions) {
    this.client = new Client(url, {
      user,
      observe: (step) => {
        if (step.type === "connection") this.error = step.error?.code ?? "";
        if (step.type !== "invitation") return;
        if (!this.calls.includes(step.invitation)) this.calls.push(step.invitation);
        if (step.invitation.outcome) this.told.push(step.invitation.outcome);
      },
    });
    if (!deaf) this.client.on("change", () => undefined);
  }

  /** Logs in, and retries timeouts. Returns the code of any other error, "" for none. */
  async login(): Promise<string> {
    for (;;) {
      try {
        await this.client.login();
        return "";
      } catch (error) {
        if (!(error instanceof RingfleetError)) throw error;
        if (error.code !== "TIMEOUT") return error.code;
      }
    }
  }

  logout(): Promise<void> {
    return this.client.logout();
  }

  invite(callee: string, options?: InviteOptions): void {
    this.client.invite(callee, options);
  }

  /** Waits until the last invitation is in the given state. */
  async is(state: InvitationState): Promise<void> {
    await this.until(
      () => this.last?.state === state,
      () => `the invitation is ${this.last?.state}, not ${state}`,
    );
  }

  /**
   * Waits until the connection is in the given state. Returns the code of the error that led to that state, if there is
   * one.
   */
  async connection(state: ConnectionState): Promise<string> {
    await this.until(
      () => this.client.connection === state,
      () => `the client is ${this.client.connection}, not ${state}`,
    );
    return this.error;
  }

  /** Answers or cancels the last invitation. */
  do(what: "accept" | "refuse" | "cancel", response?: string): void {
    const call = this.last;
    if (call?.direction === "outgoing") void call.cancel();
    else if (what !== "cancel") void call?.[what](response);
  }

  /** Waits until the last invitation has ended. Returns the outcomes of all invitations. */
  async endings(): Promise<Outcome[]> {
    await this.until(
      () => this.last?.outcome !== undefined,
      () => `the invitation is ${this.last?.state}, and does not end`,
    );
    return this.told;
  }

  private get last(): Invitation | undefined {
    return this.calls.at(-1);
  }

  private async until(condition: () => boolean, problem: () => string): Promise<void> {
    for (const deadline = Date.now() + 90_000; !condition();) {
      if (Date.now() > deadline) throw new Error(problem());
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

declare global {
  interface Window {
    Phone: typeof Phone;
    /** The phones of this tab, by their URLs. */
    phones: Map<string, Phone>;
  }
}
window.Phone = Phone;
window.phones = new Map();
