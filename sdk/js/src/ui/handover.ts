/**
 * Follows a user from one tab or device to the next: finds a call that waits for a join, and notices a newer login.
 *
 * @module
 */

import type { Client } from "../api/client.js";
import type { OngoingCall } from "../calls/joins.js";
import type { Names } from "./names.js";

/** No event reports that a call has stopped waiting, so the node is asked again while there is an offer. */
const askAgainMs = 3_000;

export class Handover {
  /** A call of the user that has lost its device. */
  offer: OngoingCall | undefined;
  /** Whether a login elsewhere has ended this client's session. */
  displaced = false;
  /** Whether the last `proceed` has failed. */
  failed = false;
  dismissed = false;
  private inSession = false;
  /** Counts the searches, so that a late answer to an earlier search is ignored. */
  private search = 0;
  private readonly unlisten: () => void;

  constructor(
    private readonly client: Client,
    readonly names: Names,
    private readonly changed: () => void,
  ) {
    this.unlisten = client.on("connection", (state, error) => {
      if (state === "connected" && !this.inSession) this.begin();
      if (state !== "disconnected") return;
      this.withdraw();
      this.inSession = this.dismissed = this.failed = false;
      if (!error) this.displaced = false;
      if (error?.code === "REMOTE_LOGIN") this.displaced = true;
    });
    if (client.connection === "connected") this.begin();
  }

  /** Joins the call of the offer, or else logs in again. It never rejects. */
  async proceed(): Promise<void> {
    try {
      await (this.offer ? this.client.join(this.offer.id) : this.client.login());
    } catch {
      this.failed = true;
    }
    this.changed();
  }

  dismiss(): void {
    this.dismissed = true;
    this.withdraw();
    this.changed();
  }

  withdraw(): void {
    this.offer = undefined;
    this.search++;
  }

  close(): void {
    this.unlisten();
    this.withdraw();
  }

  private begin() {
    this.inSession = true;
    this.displaced = this.dismissed = this.failed = false;
    if (this.client.joinable) void this.find(++this.search);
  }

  private async find(search: number) {
    for (let round = 0; search === this.search; round++) {
      const calls = await this.client.ongoingCalls().catch(() => undefined);
      if (search !== this.search) return;
      // An open call that the user has left is listed without a device.
      this.offer = calls?.find(({ device, connected }) => device && !connected);
      this.changed();
      // The node of the previous device may not know of this login yet.
      const tooEarly = round === 0 && calls?.length !== 0;
      if (!this.offer && !tooEarly) return;
      await new Promise((resolve) => setTimeout(resolve, askAgainMs));
    }
  }
}
