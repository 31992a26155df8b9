/**
 * One call on this device. It connects the call's invitations, their legs and their streams to the session and to the
 * application. The rules are in leg.ts and stream.ts.
 *
 * @module
 */

import type { Call, CallEnd, CallEndReason, CallEvents, CallOutcome, CallState, PeerState } from "./call.js";
import { randomId } from "../invitations/table.js";
import type { InvitationRecord } from "../invitations/table.js";
import { repairText } from "../wire/check.js";
import { emitter } from "../platform/emitter.js";
import type { CallMessage, LegEnd, LegFrame, LegView } from "../wire/frames.js";
import type { IncomingInvitation, Invitation } from "../invitations/invitation.js";
import { iceRequests } from "./ice.js";
import * as legs from "./leg.js";
import type { Leg } from "./leg.js";
import { hasConnected, reportMedia } from "./media.js";
import type { Media } from "./media.js";
import { plain } from "../invitations/machine.js";
import { hasRoom, measure } from "../wire/message-limits.js";
import type { Session } from "../session/session.js";
import * as streams from "../wire/stream.js";
import type { Message, Stream } from "../wire/stream.js";

export interface CallHost {
  readonly session: Session;
  readonly callWaiting: boolean;
  readonly joinable: boolean;
  recordOf(invitation: Invitation): InvitationRecord;
  /** Routes the frames about the invitation with this id to `call`. */
  route(id: string, call: LiveCall): void;
  /** Removes that route, unless a call that was joined has replaced it. */
  unroute(id: string, call: LiveCall): void;
  /** The application's view of the call has changed. */
  changed(call: LiveCall, before: CallState | undefined): void;
  /** The call has ended, and none of its legs has to be reported any more. */
  done(call: LiveCall): void;
}

export interface LiveCall {
  readonly call: Call;
  /** Does the work that is due. */
  update(): void;
  /** Changes each leg, and handles the consequences. */
  apply(change: (leg: Leg) => void): void;
  /** Starts a call that the node has given to a new leg with this view. It replaces the first `update`. */
  takeSeat(view: LegView): void;
  hasMedia(): boolean;
  receiveView(view: LegView): void;
  receiveMessage(message: CallMessage): void;
  /** Whether the call waits for the node to acknowledge a message or a hang-up. */
  waiting(): boolean;
  /** The leg of an answered call, if a node supports calls. */
  answeredLeg(): LegFrame | undefined;
  /** The times at which the node may give up the answered call of this disconnected device. */
  deadlines(): number[];
  /** The user has dialled without video, so the other user's invitation must not turn on the camera. */
  dropVideo(): void;
  /** Keeps the call from ending with its invitations until the promise resolves, because it may join another call. */
  holdUntil(decided: Promise<unknown>): void;
  /** Continues the call with an invitation of the other user instead of its own, and accepts that invitation. */
  join(invitation: IncomingInvitation): void;
}

/** An invitation of the call with its leg. */
interface Branch {
  readonly invitation: Invitation;
  readonly record: InvitationRecord;
  readonly leg: Leg;
}

/** A message that waits for a listener. */
interface Received extends Message {
  readonly from: string;
  readonly stream: Stream;
}

const maxEndText = 256;

function deferred<T>() {
  let resolve!: (value: T) => void;
  const promise = new Promise<T>((r) => (resolve = r));
  return { promise, resolve };
}

/** Returns who has ended an invitation that was not accepted. */
function endedBy(outcome: CallOutcome, caller: boolean): CallEnd["by"] {
  if (outcome.outcome === "refused") return caller ? "peer" : "self";
  if (outcome.outcome !== "canceled") return "server";
  if (caller) return "self";
  return ["ANSWERED_ELSEWHERE", "REJECTED_ELSEWHERE"].includes(outcome.reason) ? "server" : "peer";
}

function publicEnd(leg: Leg, end: LegEnd, outcome: CallOutcome): CallEnd {
  const reason = plain(end.reason) as CallEndReason;
  if (outcome.outcome !== "accepted")
    return { reason, by: endedBy(outcome, leg.caller), text: "response" in outcome ? outcome.response : "", talkMs: 0 };
  const by = end.by === legs.sideOf(leg) ? "self" : end.by ? "peer" : "server";
  const { text = "", talkMs = 0, moved, timeLimit } = end;
  return { reason, by, text, talkMs, ...(moved && { moved }), ...(timeLimit && { timeLimit }) };
}

/** Returns a call for one incoming invitation, or for the outgoing ones to a user or a team. Call `update` next. */
export function newLiveCall(host: CallHost, first: readonly Invitation[]): LiveCall {
  const { session } = host;
  const { now, wakeAt } = session.clock;
  const events = emitter<CallEvents>();
  const answered = deferred<CallOutcome>();
  const ended = deferred<CallEnd>();
  const media: Media = { since: 0, held: false };

  const newBranch = (invitation: Invitation): Branch => {
    const record = host.recordOf(invitation);
    record.stepped = () => update();
    return { invitation, record, leg: legs.newLeg(randomId(), record.caller, record.peer, host.callWaiting, media) };
  };

  /** The branches that decide the outcome. */
  let branches = first.map(newBranch);
  /**
   * The branches whose legs are not forgotten yet. After this call has joined a crossing call, that includes the
   * branches of its canceled invitations.
   */
  const open = new Set(branches);
  /** The branch of the user who has accepted. Until a user accepts, it is the first branch. */
  let main = branches[0]!;
  let invitations = first;
  let outbox = streams.newOutbox(main.leg.caller);
  /** The functions that resolve the results of `send`, by the numbers of the messages. */
  const receipts = new Map<number, (received: boolean) => void>();
  let inbox: Received[] = [];
  let holds = 0;
  let hungUp = false;
  let audioOnly = false;
  let state: CallState | undefined;
  let peerState: PeerState | undefined;
  let outcome: CallOutcome | undefined;
  let end: CallEnd | undefined;
  /** The properties at the last change event. */
  let shown = "";
  let shownMedia = media.state;
  let limit: { ms?: number; endsAt?: Date } = {};

  /** The call grace of the connection's node; 0 without a connection, or if the node does not support calls. */
  const grace = () => session.welcome()?.callGraceMs || 0;

  const sendMessages = (leg: Leg, stream: Stream) => {
    streams.repeatIfDue(stream, now());
    for (let message; (message = streams.nextMessage(stream, outbox));) {
      const pause = session.limits.pace(message);
      if (pause) {
        wakeAt(now() + pause);
        break;
      }
      const seq = streams.markSent(stream, now());
      session.send({ callMessage: { invitationId: leg.id, peerLegId: stream.legId, seq, text: message.text } });
    }
    if (stream.repeatAt) wakeAt(stream.repeatAt);
  };

  const frameOf = (leg: Leg) =>
    legs.frameOf(leg, host.joinable ? { joinable: true, video: call.video, channelId: call.channelId } : {}, now());

  const updateLeg = (branch: Branch) => {
    const { record, leg } = branch;
    const { confirmed } = record;
    const id = record.expected ? "" : record.id; // a leg without an id is not sent
    const accepting = !record.caller && record.shown === "accepting";
    const accepted = record.outcome && record.outcome.outcome === "accepted";
    legs.followInvitation(leg, { id, confirmed, accepting, accepted }, now());
    const next = legs.advance(leg, now());
    if (next) wakeAt(next);
    if (grace() && legs.takeChange(leg, session.welcome()!)) {
      host.route(id, live);
      session.send({ leg: frameOf(leg) });
    }
    if (!leg.end || !leg.settled) return;
    open.delete(branch);
    host.unroute(id, live);
  };

  const decideOutcome = () => {
    const taken = branches.find(({ leg }) => leg.answeredAt);
    main = taken ?? branches.find(({ record }) => record.shown === "accepting") ?? branches[0]!;
    if (!taken && (holds || branches.some(({ leg }) => !leg.end))) return;
    const last = branches.reduce((a, b) => (b.leg.endedAt > a.leg.endedAt ? b : a));
    outcome = (taken ?? last).record.outcome!;
    if (taken) {
      if (taken.leg.caller) outbox.keepThrough = streams.lastSeq(outbox);
      inbox = inbox.filter(({ stream }) => stream === legs.peerStream(taken.leg));
    }
    answered.resolve(outcome);
  };

  /** Resolves the results of `send` up to a number. */
  const resolveReceipts = (through: number, received: boolean) => {
    for (const [seq, resolve] of receipts) {
      if (seq > through) break;
      receipts.delete(seq);
      resolve(received);
    }
  };

  const currentState = (): CallState => {
    if (end) return "ended";
    if (hungUp) return "ending";
    if (outcome) return "active";
    const has = (wanted: CallState) => branches.some(({ record }) => record.shown === wanted);
    return (["accepting", "ringing", "sending"] as const).find(has) ?? (holds ? state! : "ending");
  };

  /** Tells the application what has changed. */
  const show = () => {
    const { leg } = main;
    if (leg.answeredAt && !leg.end && session.welcome()) {
      const next = legs.peerStateOf(leg, grace() > 0);
      if (next && next !== peerState) events.emit("peer", (peerState = next));
    }
    const final = outcome && legs.finalEnd(leg);
    if (final) end = publicEnd(leg, final, outcome!);
    if (end || peerState === "unsupported") resolveReceipts(Infinity, false);
    const before = state;
    state = currentState();
    if (media.state !== shownMedia) events.emit("media", (shownMedia = media.state!));
    const ms = leg.answeredAt ? leg.maxTalkMs : undefined;
    if (ms !== limit.ms) limit = { ms, endsAt: ms ? new Date(Date.now() + ms - call.talkMs) : undefined };
    const { id, content, peerName, peerPicture, video, held, peerHeld, joinable } = call;
    const details = [peerName, peerPicture, video, media.state, held, peerHeld, joinable, ms];
    const properties = [state, peerState, id, leg.legId, !outcome, !content, ...details].join();
    if (properties === shown) return;
    shown = properties;
    events.emit("change", state);
    if (end) {
      streams.discard(outbox);
      ended.resolve(end); // after the listeners
    }
    host.changed(live, before);
  };

  const update = () => {
    open.forEach(updateLeg);
    if (!outcome) decideOutcome();
    for (const { leg } of outcome ? [main] : branches)
      if (grace() && !leg.end) leg.streams.forEach((stream) => sendMessages(leg, stream));
    if (!end) show();
    if (end && !open.size) host.done(live);
    else if (grace() && live.waiting()) session.checkLiveness();
  };

  /** Calls the listeners in a later microtask. A message leaves the inbox only when there is a listener for it. */
  const deliver = () => {
    void Promise.resolve().then(() => {
      while (inbox.length && events.has("message")) {
        const { text, from } = inbox.shift()!;
        events.emitNow("message", text, from);
      }
    });
  };

  /** The new leg of the other side gets no earlier message, and its streams begin at 1. */
  const followPeer = () => {
    resolveReceipts(Infinity, false);
    outbox = streams.newOutbox(false);
    events.emit("peerJoined");
  };

  const changeMedia = (change: () => unknown) => {
    if (hungUp || end) return;
    const before = { ...media };
    change();
    if ((media.state !== before.state || media.held !== before.held) && outcome && main.leg.maxAbsenceMs)
      main.leg.changed = true;
    update();
  };

  const legOf = (id: string | undefined) => Array.from(open).find(({ leg }) => leg.id === id)?.leg;

  const call = {
    key: main.invitation.key,
    answered: answered.promise,
    ended: ended.promise,
    get id() {
      return main.invitation.id;
    },
    get callUuid() {
      return main.invitation.callUuid;
    },
    get peer() {
      return main.invitation.peer;
    },
    get peerName() {
      return main.invitation.peerName;
    },
    get peerPicture() {
      return main.invitation.peerPicture;
    },
    get video() {
      return main.invitation.video && !audioOnly;
    },
    get content() {
      return main.invitation.content;
    },
    get channelId() {
      return main.invitation.channelId;
    },
    get direction() {
      return main.invitation.direction;
    },
    get invitation() {
      return main.invitation;
    },
    get invitations() {
      return invitations;
    },
    get state() {
      return state;
    },
    get peerState() {
      return peerState;
    },
    get outcome() {
      return outcome;
    },
    get end() {
      return end;
    },
    get talkMs() {
      return legs.talkMs(main.leg, now());
    },
    get media() {
      return media.state;
    },
    get held() {
      return media.held;
    },
    get peerHeld() {
      return !!main.leg.peerHeld;
    },
    get endsAt() {
      return limit.endsAt;
    },
    get joinable() {
      return !!main.leg.joinable;
    },
    reportMedia: (connected: boolean) => changeMedia(() => reportMedia(media, connected, now())),
    iceConfiguration: iceRequests(session),
    hold: (held: unknown) => changeMedia(() => (media.held = !!held)),
    async accept(response?: string) {
      if (main.invitation.direction === "incoming") await main.invitation.accept(response);
      return answered.promise;
    },
    send(text: string) {
      const message = session.limits.check(text);
      if (hungUp || end) return Promise.resolve(false);
      session.limits.admit(message, streams.backlog(outbox, legs.peerStream(main.leg)));
      outbox.messages.push(message);
      const { promise, resolve } = deferred<boolean>();
      receipts.set(streams.lastSeq(outbox), resolve);
      update();
      return promise;
    },
    hangUp(given?: string) {
      if (hungUp || end) return ended.promise;
      hungUp = true;
      const text = repairText(given, maxEndText);
      branches.forEach(({ leg }) => legs.hangUp(leg, text, now()));
      invitations.forEach((i) => void (i.direction === "outgoing" ? i.cancel() : i.refuse(text)));
      update();
      return ended.promise;
    },
    on(event: keyof CallEvents, listener: () => void) {
      if (event === "message") deliver();
      return events.on(event, listener);
    },
  } as Call;

  const live: LiveCall = {
    call,
    update,
    apply(change) {
      open.forEach(({ leg }) => change(leg));
      update();
    },
    takeSeat(view) {
      legs.takeSeat(main.leg, view, session.welcome()!, now());
      host.route(main.leg.id, live);
      live.receiveView(view);
    },
    hasMedia: () => state === "active" && hasConnected(media),
    receiveView(view) {
      const leg = legOf(view.invitationId);
      if (leg) legs.applyView(leg, view, now(), followPeer);
      update();
    },
    receiveMessage({ invitationId, peerLegId, seq, ack = 0, text = "" }) {
      const leg = legOf(invitationId);
      const stream = leg && Array.from(leg.streams.values()).find(({ legId }) => legId === peerLegId);
      // After the answer, other members of a team may still ring for a moment.
      if (!stream || (outcome ? leg !== main.leg : leg.end)) return;
      streams.acknowledge(stream, outbox, ack, now());
      resolveReceipts(stream.acked, true);
      if (seq) {
        const message = { ...measure(text), from: leg.peer, stream };
        if (!leg.end && hasRoom(inbox, message) && streams.takeIfNext(stream, seq)) {
          inbox.push(message);
          deliver();
        }
        session.send({ callMessage: { invitationId, peerLegId, ack: stream.received } });
      }
      if (ack) update();
    },
    waiting() {
      const { leg } = main;
      if (!leg.end) return !!legs.peerStream(leg)?.repeatAt;
      return !!leg.answeredAt && !leg.settled && now() < leg.endedAt + leg.graceMs;
    },
    answeredLeg: () => (main.leg.answeredAt && main.leg.graceMs ? frameOf(main.leg) : undefined),
    deadlines() {
      const { leg } = main;
      if (!leg.answeredAt || !leg.awayAt || leg.end) return [];
      const graceEnd = leg.awayAt + leg.graceMs; // it applies despite this side's media if the other app reports none
      return hasConnected(media) ? [graceEnd, legs.loss(leg).at] : [graceEnd];
    },
    dropVideo() {
      audioOnly = true;
    },
    holdUntil(decided) {
      holds++;
      void decided.then(() => {
        holds--;
        update();
      });
    },
    join(invitation) {
      if (hungUp || outcome || !main.leg.caller || invitation.state !== "ringing") return;
      audioOnly = !call.video;
      main = newBranch(invitation);
      branches = [main];
      open.add(main);
      invitations = [invitation];
      outbox.keepThrough = 0;
      void invitation.accept();
    },
  };
  return live;
}
