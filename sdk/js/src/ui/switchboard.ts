/**
 * The calls of one client: which call is on the screen, and which calls wait or are on hold.
 *
 * @module
 */

import type { Client } from "../api/client.js";
import type { Call } from "../calls/call.js";
import { isGroup, isSeated } from "../calls/members.js";
import { rivalryOf } from "../calls/rivals.js";
import { RingfleetError } from "../wire/outcome.js";
import type { MediaSources } from "./capture.js";
import { Handover } from "./handover.js";
import { Line } from "./line.js";
import { Names } from "./names.js";

export interface Screen {
  changed(): void;
  media(): MediaSources | undefined;
  endedMs(): number;
}

const boards = new WeakMap<Client, Switchboard>();
const maxTimerMs = 2 ** 31 - 1;

/** A switchboard belongs to the client, so a call continues when a framework moves or replaces the element. */
export class Switchboard {
  /** The calls that are not over, the oldest first. */
  lines: Line[] = [];
  /** The call that has ended last, while the user is told why. */
  ended: Line | undefined;
  readonly handover: Handover;
  readonly names = new Names();
  /** The only call that may get the user's media. All other answered calls are on hold. */
  private selected: Line | undefined;
  private endedTimer: ReturnType<typeof setTimeout> | undefined;
  private readonly known = new WeakSet<Call>();
  private readonly screens = new Set<Screen>();
  private readonly unlisten: (() => void)[];

  private constructor(readonly client: Client) {
    this.handover = new Handover(client, this.names, () => this.update());
    // Invitations become calls only while the event `call` has a listener.
    this.unlisten = [
      () => this.handover.close(),
      client.on("connection", (_, error) => {
        const end = this.ended?.call.end;
        if (error?.code === "REMOTE_LOGIN" && end?.reason === "LOGGED_OUT" && end.by === "self")
          this.ended!.displaced = true;
      }),
      client.on("call", (call) => this.update(call)),
      client.on("change", () => this.update()),
      client.on("rejoined", (call) => this.update(call)),
    ];
  }

  static attach(client: Client, screen: Screen): Switchboard {
    const board = boards.get(client) ?? new Switchboard(client);
    boards.set(client, board);
    board.screens.add(screen);
    queueMicrotask(() => board.update());
    return board;
  }

  /** Unless another screen attaches at once, the user's calls end. Calls that only ring continue to ring. */
  detach(screen: Screen): void {
    this.screens.delete(screen);
    queueMicrotask(() => {
      if (this.screens.size || boards.get(this.client) !== this) return;
      boards.delete(this.client);
      clearTimeout(this.endedTimer);
      for (const unlisten of this.unlisten) unlisten();
      for (const line of this.lines) {
        if (line.devices) void line.call.hangUp();
        else line.release();
      }
    });
  }

  /** The call that fills the screen. */
  get front(): Line | undefined {
    return this.selected ?? this.lines[0] ?? this.ended;
  }

  resume(line: Line): void {
    this.selected = line;
    line.call.hold(false);
    this.update();
  }

  /** Holds a call, and asks a user in a second call. */
  consult(line: Line, user: string): void {
    const { call } = line;
    line.show(undefined);
    const isPresent = call.members.some((member) => member.user === user && member.state !== "left");
    try {
      if (isPresent) throw new RingfleetError("FORBIDDEN", "the user is in the call", undefined, "ALREADY_MEMBER");
      this.update(this.client.call(user, { video: call.video && !call.cameraOff }));
    } catch (error) {
      line.failedAdd = { user, error, transfer: true };
    }
  }

  /**
   * Returns the calls that the user can connect: one is `line`, and the other is on the screen. The user must have
   * dialled the second call during the first. Nothing about that is stored, so it also holds after a reload.
   */
  pairWith(line: Line): { first: Line; second: Line } | undefined {
    const { front } = this;
    if (!front || front === line) return undefined;
    const [first, second] = line.call.talkMs >= front.call.talkMs ? [line, front] : [front, line];
    const { state, direction } = second.call;
    const isAsked = state === "active" && direction === "outgoing" && !isGroup(second.call);
    const canTransfer = first.call.canAdd && first.call.members.some(isSeated);
    return canTransfer && isAsked ? { first, second } : undefined;
  }

  /** Takes back the transfer of the call whose end is shown. It never rejects. */
  async takeBack(line: Line): Promise<void> {
    if (!line.takeBack?.offered) return;
    const finished = line.takeBack.start();
    this.update();
    await finished;
    const [screen] = this.screens;
    if (screen && this.ended === line) this.showEnd(line, screen.endedMs());
    this.update();
  }

  dismiss(): void {
    this.ended = undefined;
    this.update();
  }

  /** Follows the client's calls. `more` has calls that may have ended before they were listed. */
  update(...more: Call[]): void {
    const [screen] = this.screens;
    if (!screen) return;
    for (const call of [...this.client.calls, ...more]) {
      if (this.known.has(call) || this.ended?.takeBack?.defers(call)) continue;
      this.known.add(call);
      this.addLine(call);
    }
    for (const line of this.lines) {
      this.names.noteCall(line.call);
      if (line.over) this.showEnd(line, screen.endedMs());
      else if (!line.rings && !line.devices) {
        if (!line.call.held) this.selected = line;
        rivalryOf(line.call).holdable = true;
        this.handover.withdraw();
        void line.openDevices(screen.media());
        line.connect();
      }
    }
    this.lines = this.lines.filter((line) => !line.over);
    // The hold comes before the next selection, because an answer in the background can cancel the selected call.
    for (const { call } of this.lines)
      if (call !== this.selected?.call && ["accepting", "active"].includes(call.state) && !call.held) call.hold(true);
    if (!this.selected || this.selected.over) this.selected = this.lines.filter((line) => line.devices).pop();
    for (const each of this.screens) each.changed();
  }

  /** A call that the user has taken back is accepted at once, unless that would end or hold another call. */
  private addLine(call: Call): void {
    const { ended } = this;
    const line = new Line(call, this.names, () => this.update());
    const isAlone = this.lines.every(({ over }) => over);
    this.lines.push(line);
    this.ended = undefined;
    if (isAlone && ended?.takeBack?.expects(call)) line.acceptLike(ended);
  }

  /** A transfer stays on the screen for longer than `ms`, so that the user can take it back. */
  private showEnd(line: Line, ms: number) {
    this.ended = line;
    clearTimeout(this.endedTimer);
    const expire = (): void => {
      const remainingMs = this.ended?.takeBack?.remainingMs;
      if (remainingMs) this.endedTimer = setTimeout(expire, remainingMs);
      else this.dismiss();
    };
    this.endedTimer = setTimeout(expire, Math.min(ms, maxTimerMs));
  }
}
