/** The invitations, groups and calls of one client by their refs, and the events about them. */

import type { Call, GroupInvitation, Invitation, Outcome } from "../../src/index.js";
import type { Emit } from "./lines.js";

export type Target = Invitation | GroupInvitation | Call;

export class Refs {
  private readonly targets = new Map<string, Target>();
  private readonly refs = new WeakMap<Target, string>();

  constructor(private readonly emit: Emit) {}

  refOf(target: Target): string | undefined {
    return this.refs.get(target);
  }

  /** Returns the target of a ref, which must have this method. */
  get<M extends string>(ref: string, method: M): Extract<Target, Record<M, unknown>> {
    const target = this.targets.get(ref);
    if (!target || !(method in target)) throw new Error(`${ref} names nothing that has the method ${method}`);
    return target as Extract<Target, Record<M, unknown>>;
  }

  addInvitation(ref: string, invitation: Invitation): void {
    if (this.refs.has(invitation)) return; // expect() has returned its call
    this.add(ref, invitation);
    this.watch(ref, invitation, invitation.ended);
  }

  addGroup(ref: string, group: GroupInvitation): void {
    this.add(ref, group);
    let last: Invitation;
    for (const member of group.invitations) {
      this.addInvitation(`${ref}/${member.peer}`, member);
      member.on("change", () => (last = member));
    }
    void group.ended.then((accepted) => {
      const decisive = accepted ?? last;
      this.emitOutcome(ref, decisive, decisive.outcome!);
    });
  }

  addCall(ref: string, call: Call): void {
    if (this.refs.has(call)) return;
    this.add(ref, call);
    // The listener for invitations and expect() may both get the same invitation, which has one outcome.
    if (this.refs.get(call.invitation) !== ref) this.watch(ref, call, call.answered);
    this.refs.set(call.invitation, ref);
    call.on("change", () => {
      const { media, held, peerHeld, joinable, endsAt, canAdd, room } = call;
      const more = { roomUrl: room?.url, roomToken: room?.token, remainingMs: endsAt && +endsAt - Date.now() };
      const { muted, cameraOff, microphone, microphoneSilence, quality, qualityReason } = call;
      const sound = { muted, cameraOff, microphone, microphoneSilence, quality, qualityReason };
      this.emit("changed", { ref, media, held, peerHeld, joinable, canAdd, ...more, ...sound });
    });
    const showMembers = (members: Call["members"]) => {
      if (call.groupId) this.emit("members", { ref, groupId: call.groupId, open: call.open, members });
    };
    queueMicrotask(() => showMembers(call.members)); // after the outcome of a call that was joined
    call.on("members", showMembers);
    call.on("memberJoined", (user) => this.emit("memberJoined", { ref, user }));
    call.on("peerJoined", () => this.emit("peerJoined", { ref }));
    call.on("peer", (state) => this.emit("peer", { ref, state }));
    call.on("message", (text, from) => this.emit("message", { ref, from, text }));
    void call.answered.then(() => call.ended).then((end) => this.emit("ended", { ref, ...end }));
  }

  private add(ref: string, target: Target) {
    this.targets.set(ref, target);
    this.refs.set(target, ref);
  }

  private watch(ref: string, target: Invitation | Call, outcome: Promise<Outcome>) {
    let shown = "";
    const show = (state: string) => {
      if (state !== shown) this.emit("state", { ref, id: target.id, state: (shown = state) });
    };
    show(target.state);
    (target as Invitation).on("change", show);
    void outcome.then((value) => this.emitOutcome(ref, target, value));
  }

  private emitOutcome(ref: string, target: Invitation | Call, outcome: Outcome) {
    const { id, peer, direction, peerName, peerPicture, video } = target;
    this.emit("outcome", { ref, id, peer, direction, peerName, peerPicture, video, ...outcome });
  }
}
