/**
 * The calls of one client: which call is on the screen, and which calls wait or are on hold.
 *
 * @module
 */

import type { Client } from "../api/client.js";
import type { Call } from "../calls/call.js";
import { isGroup, isSeated } from "../calls/members.js";
import { rivalryOf } from "../calls/rivals.js";
import { takeBackWith } from "../calls/take-back.js";
import { RingfleetError } from "../wire/outcome.js";
import type { MediaSources } from "./capture.js";
import { Devices } from "./devices.js";
import { Handover } from "./handover.js";
import { Line } from "./line.js";
import { newShelf } from "./memory.js";
import { MissedCalls } from "./missed.js";
import { Names } from "./names.js";
import { MuteReminder } from "./reminder.js";
import { nameOf, statusOf } from "./status.js";
import { TakeBack } from "./take-back.js";
import type { Transfer } from "./take-back.js";
import type { TextKey } from "./texts.js";

export interface Screen {
  changed(): void;
  media(): MediaSources | undefined;
  endedMs(): number;
}

/** The devices that the user chooses outside of a call. */
export interface Setup {
  readonly devices: Devices;
  readonly reminder: MuteReminder;
  close(): void;
}

/** The last transfer of each user, while it may ring. */
const transfers = newShelf<{ transfer: Transfer; device: string }>(() => sessionStorage, "transfers");
const boards = new WeakMap<Client, Switchboard>();
const maxTimerMs = 2 ** 31 - 1;

/** The user whom a person has tried to dial, and the text that says why that is impossible. */
export interface FailedDial {
  user: string;
  text: TextKey;
}

/** Whether `first` can be transferred to the user whom this user has dialled in `second`. */
function canConnect({ call: first }: Line, { call: second }: Line) {
  const isAsked = second.state === "active" && second.direction === "outgoing" && !isGroup(second);
  return isAsked && first.canAdd && first.members.some(isSeated);
}

/** A switchboard belongs to the client, so a call continues when a framework moves or replaces the element. */
export class Switchboard {
  /** The calls that are not over, the oldest first. */
  lines: Line[] = [];
  /** The call that has ended last, while the user is told why. */
  ended: Line | undefined;
  /** The transfer that the previous page in this tab has made. */
  earlierTransfer: TakeBack | undefined;
  setup: Setup | undefined;
  /** It is shown until the user dismisses it or dials again, or until another call begins. */
  failedDial: FailedDial | undefined;
  readonly missed = new MissedCalls();
  readonly handover: Handover;
  readonly names = new Names();
  /** The only call that may get the user's media. All other answered calls are on hold. */
  private selected: Line | undefined;
  /** The user whose missed calls and earlier transfer are shown. It is empty before a login and after a logout. */
  private user = "";
  /** The user who has logged in last. A logout keeps it, because the screen still says how that user's call has ended. */
  private lastUser = "";
  private endedTimer: ReturnType<typeof setTimeout> | undefined;
  private readonly known = new WeakSet<Call>();
  private readonly screens = new Set<Screen>();
  private readonly unlisten: (() => void)[];

  private constructor(readonly client: Client) {
    this.handover = new Handover(client, this.names, () => this.update());
    // Invitations become calls only while the event `call` has a listener.
    this.unlisten = [
      () => this.handover.close(),
      () => this.setup?.close(),
      client.on("connection", (state, error) => {
        if (state === "disconnected" && !error) this.recall("");
        const end = this.ended?.call.end;
        if (error?.code === "REMOTE_LOGIN" && end?.reason === "LOGGED_OUT" && end.by === "self")
          this.ended!.displaced = true;
      }),
      client.on("call", (call) => this.update(call)),
      client.on("turnedAway", ({ id, peer, peerName }) => this.miss(id, peer, this.names.of(peer, peerName))),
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
   * dialled the second call during the first. A transfer that has returned is a group, and may be the newer call.
   * Nothing about that is stored, so it also holds after a reload.
   */
  pairWith(line: Line): { first: Line; second: Line } | undefined {
    const { front } = this;
    if (!front || front === line) return undefined;
    const [older, newer] = line.call.talkMs >= front.call.talkMs ? [line, front] : [front, line];
    const mayHaveReturned = isGroup(newer.call) && newer.call.direction === "incoming";
    const [first, second] = mayHaveReturned ? [newer, older] : [older, newer];
    return canConnect(first, second) ? { first, second } : undefined;
  }

  /** Takes back a transfer that the screen shows. It never rejects. */
  async takeBack(takeBack: TakeBack | undefined): Promise<void> {
    if (!takeBack?.offered) return;
    const finished = takeBack.start();
    this.update();
    await finished;
    const [screen] = this.screens;
    if (screen && this.ended?.takeBack === takeBack) this.showEnd(this.ended, screen.endedMs());
    this.update();
  }

  /** The user has seen the end of the call. */
  close(): void {
    const id = this.ended?.call.id ?? "";
    this.ended = undefined;
    this.dismissMissed(id);
  }

  dismissMissed(id: string): void {
    this.missed.forget((missed) => missed.id === id);
    this.update();
  }

  dismissEarlierTransfer(): void {
    this.earlierTransfer = undefined;
    this.update();
  }

  /** Opens the menu of devices. Outside of a call it opens the microphone, or else the browser would list no devices. */
  showDevices(media: MediaSources | undefined): void {
    if (this.selected) {
      this.selected.resize(false);
      this.selected.show("menu");
    }
    if (this.lines.length || this.setup) return;
    const changed = () => this.update();
    const devices = new Devices(media, changed);
    const close = () => {
      devices.close();
      this.setup = undefined;
      changed();
    };
    this.setup = { devices, reminder: new MuteReminder(changed), close };
    this.ended = undefined;
    void devices.start({ camera: false });
    changed();
  }

  /** Follows the client's calls. `more` has calls that may have ended before they were listed. */
  update(...more: Call[]): void {
    const [screen] = this.screens;
    if (!screen) return;
    if (this.client.connection === "connected") this.recall(this.client.user);
    for (const call of [...this.client.calls, ...more]) {
      if (this.known.has(call) || this.ended?.takeBack?.defers(call)) continue;
      this.known.add(call);
      this.addLine(call);
    }
    for (const line of this.lines) {
      this.names.noteCall(line.call);
      if (!line.over)
        this.missed.forget(({ id, peer }) => id === line.call.id || (!line.rings && peer === line.call.peer));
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
    if (this.lines.length) this.setup?.close();
    if (this.user) this.keepTransfer();
    for (const each of this.screens) each.changed();
  }

  /** Takes over what the previous page has kept for a user. */
  private recall(user: string): void {
    if (user === this.user) return;
    this.user = user;
    if (user && this.lastUser && user !== this.lastUser) this.forgetLastUser();
    this.lastUser = user || this.lastUser;
    this.missed.open(user);
    const kept = transfers.get(user);
    const send = () => takeBackWith(this.client, kept?.transfer.add);
    this.earlierTransfer = kept && new TakeBack(kept.transfer, kept.device === this.client.device ? send : undefined);
  }

  private forgetLastUser(): void {
    this.ended = this.failedDial = undefined;
    this.names.clear();
  }

  private keepTransfer(): void {
    const own = this.ended?.takeBack;
    if (own?.isOpen) transfers.set(this.user, { transfer: own.transfer, device: this.client.device });
    else if (!this.earlierTransfer?.isOpen) transfers.set(this.user, undefined);
  }

  private miss(id: string, peer: string, name: string): void {
    this.missed.note({ id, peer, name });
    this.update();
  }

  /** A call that the user has taken back is accepted at once, unless that would end or hold another call. */
  private addLine(call: Call): void {
    const { ended } = this;
    const line = new Line(call, this.names, () => this.update());
    const isAlone = this.lines.every(({ over }) => over);
    this.lines.push(line);
    this.failedDial = undefined;
    this.ended = undefined;
    if (call.state !== "active") this.earlierTransfer = undefined; // an active call has come back from a reload
    void call.ended.then(() => {
      const [, text] = statusOf(line);
      if (text === "missed" && this.screens.size) this.miss(call.id, call.peer, nameOf(this.names, call));
    });
    if (isAlone && ended?.takeBack?.expects(call)) line.acceptLike(ended);
  }

  /** A transfer stays on the screen for longer than `ms`, so that the user can take it back. */
  private showEnd(line: Line, ms: number) {
    this.ended = line;
    this.earlierTransfer = undefined;
    clearTimeout(this.endedTimer);
    const expire = (): void => {
      const remainingMs = this.ended?.takeBack?.remainingMs;
      if (remainingMs) this.endedTimer = setTimeout(expire, remainingMs);
      else this.ended = undefined;
      this.update();
    };
    this.endedTimer = setTimeout(expire, Math.min(ms, maxTimerMs));
  }
}
