/**
 * One call on this device. It connects the call's invitations, their legs and their streams to the session and to the
 * application. The rules are in leg.ts, roster.ts and stream.ts.
 *
 * @module
 */

import { newAdds } from "./adds.js";
import type { AddsHost } from "./adds.js";
import type { Call, CallEnd, CallEndReason, CallEvents, CallOutcome, CallState, Member, PeerState } from "./call.js";
import { earlyKey, newEarly } from "./early.js";
import { randomId } from "../invitations/table.js";
import type { InvitationRecord } from "../invitations/table.js";
import { checkId, invalid, repairText } from "../wire/check.js";
import { emitter } from "../platform/emitter.js";
import type { CallMessage, LegEnd, LegFrame, LegView, RosterFrame } from "../wire/frames.js";
import type { IncomingInvitation, Invitation } from "../invitations/invitation.js";
import { iceRequests, relayKey } from "./ice.js";
import * as legs from "./leg.js";
import type { Leg } from "./leg.js";
import { hasConnected, newMedia, reportMedia, silenceOf } from "./media.js";
import { giveUp, newMail, post, resolveReceipts } from "./mail.js";
import { invitedMembers, isSeated, readSeat } from "./members.js";
import { addStats, microphoneStates, silences } from "./quality.js";
import { applyRoster, heardUsers, newRoster, setMembers } from "./roster.js";
import type { Link } from "./roster.js";
import { plain } from "../invitations/machine.js";
import { hasRoom, measure } from "../wire/message-limits.js";
import { rejectUnknownOptions } from "../wire/options.js";
import * as streams from "../wire/stream.js";
import type { Message, Stream } from "../wire/stream.js";

export interface CallHost extends AddsHost {
  readonly callWaiting: boolean;
  readonly joinable: () => boolean;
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
  /** Sends the acknowledgements that wait. */
  flushAcks(): void;
  receiveView(view: LegView): void;
  receiveMessage(message: CallMessage): void;
  /** Whether the call waits for the node to acknowledge a message or a hang-up. */
  waiting(): boolean;
  /** The leg with the user who has accepted. Until a user accepts, it is the first leg. */
  mainLeg(): Leg;
  /** The leg of an answered call, if a node knows it. */
  answeredLeg(): LegFrame | undefined;
  /** The times at which the node may give up the answered call of this disconnected device. */
  deadlines(): number[];
  /** The user has dialled without video, so the other user's invitation must not turn on the camera. */
  dropVideo(): void;
  /** Keeps the call from ending with its invitations until the promise resolves, because it may join another call. */
  holdUntil(decided: Promise<unknown>): void;
  /** Continues the call with an invitation of the other user instead of its own, and accepts that invitation. */
  join(invitation: IncomingInvitation): void;
  /** Continues the call with the team that rings for its callee, which is an address. */
  redirect(team: readonly Invitation[]): void;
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

/** Returns whether the branch's `relayOnly` is final. */
function isDescribed({ record }: Branch): boolean {
  const hasView = !!record.id && !record.expected;
  return hasView || !!record.outcome;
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
  const { text = "", talkMs = 0, moved, timeLimit, nobodyCame, noMedia } = end;
  return {
    reason,
    by,
    text,
    talkMs,
    ...(moved && { moved }),
    ...(timeLimit && { timeLimit }),
    ...(nobodyCame && { nobodyCame }),
    ...(noMedia && { noMedia }),
  };
}

/** Returns a call for one incoming invitation, or for the outgoing ones to a user or a team. Call `update` next. */
export function newLiveCall(host: CallHost, first: readonly Invitation[]): LiveCall {
  const { session } = host;
  const { now, wakeAt } = session.clock;
  const events = emitter<CallEvents>();
  const answered = deferred<CallOutcome>();
  const ended = deferred<CallEnd>();
  /** Resolves when the node has said whether the call must use the relay. It says so for each member of a team. */
  const described = deferred<void>(); // eslint-disable-line @typescript-eslint/no-invalid-void-type
  const media = newMedia();
  const adds = newAdds(host);

  const newBranch = (invitation: Invitation): Branch => {
    const record = host.recordOf(invitation);
    record.stepped = () => update();
    const leg = legs.newLeg(randomId(), record.caller, record.peer, host.callWaiting, media);
    if (record.terms?.open) leg.roster = newRoster(record.terms.group);
    return { invitation, record, leg };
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
  /** The outgoing messages of a call that is not a group. */
  let mail = newMail(main.leg.caller);
  let members: readonly Member[] = [];
  /** `members` as JSON, to notice a change. */
  let shownMembers = "";
  let inbox: Received[] = [];
  let address = "";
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

  /** Whether the app sees the address instead of the users who ring for it. */
  const showsAddress = () => !!address && main.leg.caller && !main.leg.answeredAt;

  const isOnline = () => !!session.welcome();

  /** Returns the branch whose accept a caller has confirmed, unless the call is open to all its callees. */
  const confirmedBranch = () => branches.find(({ leg, record }) => leg.caller && record.confirmed && !leg.roster);

  const early = newEarly(
    () => (confirmedBranch() || hungUp ? [] : branches.map(({ leg }) => leg)),
    (leg, peerLegId, earlyOffer) => {
      if (!isOnline() || session.limits.pace(measure(earlyOffer))) return false;
      session.send({ callMessage: { invitationId: leg.id, peerLegId, earlyOffer } });
      return true;
    },
  );

  /** Returns the links on which a leg can exchange messages, each with the `peer` that its frames name. */
  const linksOf = (leg: Leg): [peer: string | undefined, link: Link][] => {
    if (leg.roster) return leg.answeredAt ? Array.from(leg.roster.links) : [];
    return Array.from(leg.streams.values(), (stream) => [undefined, { stream, mail }]);
  };

  const receiversOf = (to: string | undefined): Link[] => {
    const { leg } = main;
    if (leg.roster)
      return Array.from(leg.roster.links).flatMap(([user, link]) => (link.listed && (to ?? user) === user ? link : []));
    // While a team rings, all its members share one outbox, so a message cannot be kept from the others.
    const reachesOnlyPeer = !!outcome || branches.length === 1;
    return !to || (to === leg.peer && reachesOnlyPeer) ? [{ stream: legs.peerStream(leg), mail }] : [];
  };

  const takeRoster = (leg: Leg, frame: RosterFrame, samePaths?: boolean) => {
    if (!leg.roster) {
      early.channel.offer = undefined;
      const roster = newRoster();
      roster.members = currentMembers();
      const link = { stream: legs.peerStream(leg), mail, heard: media.state === "connected" };
      roster.links.set(leg.peer, { ...link, listed: true, announced: !!outcome });
      leg.roster = roster;
      leg.streams.clear();
    }
    applyRoster(leg.roster, frame, samePaths);
    if (media.state !== "connected" || heardUsers(leg.roster).length) return;
    reportMedia(media, false, now());
    leg.changed = true;
  };

  const sendInStream = (leg: Leg, peer: string | undefined, stream: Stream, fields?: CallMessage) => {
    const ack = streams.takeAck(stream) || undefined;
    if (isOnline())
      session.send({ callMessage: { invitationId: leg.id, peer, peerLegId: stream.legId, ack, ...fields } });
  };

  const sendMessages = (leg: Leg, peer: string | undefined, { stream, mail: outbox }: Link) => {
    if (!stream) return;
    streams.repeatIfDue(stream, now());
    for (let message; (message = streams.nextMessage(stream, outbox));) {
      const pause = session.limits.pace(message);
      if (pause) {
        wakeAt(now() + pause);
        break;
      }
      const seq = streams.markSent(stream, now());
      const ackMayWait = streams.ackMayWait(stream, outbox) || undefined;
      sendInStream(leg, peer, stream, { seq, text: message.text, ackMayWait });
    }
    if (stream.repeatAt) wakeAt(stream.repeatAt);
  };

  /** Sends the acknowledgements that are due by the given time. */
  const sendAcks = (leg: Leg, dueBy: number) => {
    for (const [peer, { stream }] of linksOf(leg)) {
      if (!stream?.ackAt) continue;
      if (stream.ackAt <= dueBy) sendInStream(leg, peer, stream);
      else wakeAt(stream.ackAt);
    }
  };

  /** From its confirm on, a caller sends only to that device, because its messages may have its addresses. */
  const sendAllMessages = () => {
    const confirmed = outcome ? undefined : confirmedBranch();
    if (confirmed) {
      const stream = confirmed.leg.streams.get(confirmed.record.confirmed);
      if (!confirmed.leg.end) sendMessages(confirmed.leg, undefined, { stream, mail });
      return;
    }
    for (const { leg } of outcome ? [main] : branches)
      if (!leg.end) linksOf(leg).forEach(([peer, link]) => sendMessages(leg, peer, link));
  };

  const updateEarly = () => {
    const confirmed = confirmedBranch();
    if (confirmed) early.channel.confirmedLeg = confirmed.leg.streams.get(confirmed.record.confirmed);
    if (!outcome) early.update();
  };

  const frameOf = (leg: Leg) =>
    legs.frameOf(leg, host.joinable() ? { joinable: true, video: call.video, channelId: call.channelId } : {}, now());

  const updateLeg = (branch: Branch) => {
    const { record, leg } = branch;
    const { confirmed } = record;
    if (record.roster && !leg.roster) takeRoster(leg, record.roster);
    const id = record.expected ? "" : record.id; // a leg without an id is not sent
    const accepting = !record.caller && record.shown === "accepting";
    const accepted = record.outcome && record.outcome.outcome === "accepted";
    legs.followInvitation(leg, { id, confirmed, accepting, accepted }, now());
    legs.followQuality(leg, now());
    const next = legs.advance(leg, now());
    if (next) wakeAt(next);
    if (leg.end) sendAcks(leg, Infinity);
    if (leg.inLogin && leg.changed) session.outdateLogin();
    const node = session.welcome();
    if (node && legs.takeChange(leg, node)) {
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
    if (taken?.leg.roster) {
      for (const other of branches.filter((branch) => branch !== taken)) {
        adds.adopt(other.invitation);
        legs.endUnanswered(other.leg, now());
        updateLeg(other);
      }
      showMembers(); // code that waits for the answer may send at once
    } else if (taken) {
      if (taken.leg.caller) mail.keepThrough = streams.lastSeq(mail);
      inbox = inbox.filter(({ stream }) => stream === legs.peerStream(taken.leg));
    }
    answered.resolve(outcome);
  };

  /** An open call has no roster at first, so only this device knows which rings it can cancel. */
  const markCancelable = (member: Member): Member =>
    member.state === "ringing" && adds.invites(member.user) ? { ...member, cancelable: true } : member;

  const currentMembers = (): readonly Member[] => {
    const { leg, invitation } = main;
    if (leg.roster) return leg.roster.members.map(markCancelable);
    if (showsAddress())
      return invitedMembers(invitations)
        .slice(0, 1)
        .map((member) => ({ ...member, user: address }));
    if (!leg.answeredAt) return invitedMembers(invitations);
    const seat = end ? "left" : peerState === "reconnecting" ? peerState : "connected";
    const legId = legs.peerStream(leg)?.legId ?? 0;
    const details = readSeat({ ...leg.peerSeat, legId, leads: !leg.caller });
    return invitedMembers([invitation]).map((peer) => ({ ...peer, ...details, state: seat }));
  };

  const showMembers = () => {
    const { leg } = main;
    const { roster } = leg;
    if (roster && !roster.callId) setMembers(roster, invitedMembers(invitations));
    // This microtask runs just before the listeners of the event.
    roster?.links.forEach((link) => link.listed || void Promise.resolve().then(() => (link.listed = true)));
    const next = currentMembers();
    const text = JSON.stringify([next, call.groupId]);
    if (text !== shownMembers) events.emit("members", (members = next));
    shownMembers = text;
    for (const [user, link] of linksOf(leg)) {
      if (!user || !link.stream || link.announced || leg.end) continue;
      link.announced = true;
      events.emit("memberJoined", user);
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
    if (leg.answeredAt && !leg.end && isOnline()) {
      const next = legs.peerStateOf(leg);
      if (next && next !== peerState) events.emit("peer", (peerState = next));
    }
    const final = outcome && legs.finalEnd(leg);
    if (final) end = publicEnd(leg, final, outcome!);
    const mails = leg.roster ? Array.from(leg.roster.links.values(), (link) => link.mail) : [mail];
    if (end || peerState === "unsupported") mails.forEach(giveUp);
    showMembers();
    const before = state;
    state = currentState();
    if (media.state !== shownMedia) events.emit("media", (shownMedia = media.state!));
    const ms = leg.answeredAt ? leg.maxTalkMs : undefined;
    if (ms !== limit.ms) limit = { ms, endsAt: ms ? new Date(Date.now() + ms - call.talkMs) : undefined };
    const { id, address: dialed, content, peerName, peerPicture, video, peerHeld, qualityReason, joinable } = call;
    const group = [shownMembers, call.canAdd, leg.room?.url, leg.room?.token];
    const details = [
      dialed,
      peerName,
      peerPicture,
      video,
      JSON.stringify(media),
      peerHeld,
      qualityReason,
      joinable,
      ms,
      ...group,
    ];
    const properties = [state, peerState, id, leg.legId, !outcome, !content, ...details].join();
    if (properties === shown) return;
    shown = properties;
    events.emit("change", state);
    if (end) {
      mails.forEach(streams.discard);
      ended.resolve(end); // after the listeners
    }
    host.changed(live, before);
  };

  const update = () => {
    open.forEach(updateLeg);
    if (!outcome) decideOutcome();
    if (outcome || branches.every(isDescribed)) described.resolve();
    if (isOnline()) sendAllMessages();
    open.forEach(({ leg }) => sendAcks(leg, now()));
    updateEarly();
    if (main.leg.end) adds.end(plain(main.leg.end.reason) === "LOGGED_OUT" ? "CALLER_LOGGED_OUT" : "CALLER_CANCELED");
    if (!end) show();
    if (end && !open.size) host.done(live);
    else if (isOnline() && live.waiting()) session.checkLiveness();
  };

  /** Calls the listeners in a later microtask. A message leaves the inbox only when there is a listener for it. */
  const deliver = () => {
    void Promise.resolve().then(() => {
      while (inbox.length && events.has("message")) {
        const { text, from, stream } = inbox.shift()!;
        early.channel.senderLeg = main.leg.caller && !main.leg.roster && !outcome ? stream : undefined;
        events.emitNow("message", text, from);
      }
    });
  };

  /** Hands a text to the app if it is the next one of its stream, and reports whether it has. */
  const takeText = (text: string, seq: number, from: string, stream: Stream) => {
    const message = { ...measure(text), from, stream };
    if (!hasRoom(inbox, message) || !streams.takeIfNext(stream, seq)) return false;
    inbox.push(message);
    deliver();
    return true;
  };

  /** The new leg of the other side gets no earlier message, and its streams begin at 1. */
  const followPeer = () => {
    giveUp(mail);
    mail = newMail();
    early.channel.offer = undefined;
    events.emit("peerJoined");
  };

  const changeMedia = (change: () => unknown) => {
    if (hungUp || end) return;
    const { leg } = main;
    const reported = () => JSON.stringify([{ ...media, silence: silenceOf(media) }, legs.heard(leg)]);
    const before = reported();
    change();
    if (reported() !== before && outcome) leg.changed = true;
    update();
  };

  const reportMember = (connected: boolean, user = main.leg.peer) => {
    const { roster, peer } = main.leg;
    const link = roster?.links.get(user);
    if (link) link.heard = connected;
    if (roster) reportMedia(media, heardUsers(roster).length > 0, now());
    else if (user === peer) reportMedia(media, connected, now());
  };

  /** Whether this is an open call that goes on without this user, so that its first invitations may ring on. */
  const goesOn = () => call.open && members.filter(isSeated).length > 1;

  const relayOnly = () => described.promise.then(() => branches.some(({ record }) => record.relayOnly));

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
      return showsAddress() ? address : main.invitation.peer;
    },
    get address() {
      return address;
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
      const seated = members.filter(isSeated);
      return main.leg.roster ? seated.length > 0 && seated.every(({ held }) => held) : !!main.leg.peerSeat?.hold;
    },
    get muted() {
      return media.muted;
    },
    get cameraOff() {
      return media.cameraOff;
    },
    get microphone() {
      return media.microphone;
    },
    get microphoneSilence() {
      return silenceOf(media);
    },
    get quality() {
      return main.leg.quality?.reason ? "poor" : "good";
    },
    get qualityReason() {
      return main.leg.quality?.reason;
    },
    get endsAt() {
      return limit.endsAt;
    },
    get joinable() {
      return !!main.leg.joinable;
    },
    get members() {
      return members;
    },
    get canAdd() {
      return state === "active" && !!main.leg.canAdd;
    },
    get groupId() {
      return main.leg.roster?.callId ?? "";
    },
    get open() {
      return !!main.leg.roster?.open;
    },
    get returned() {
      return main.record.returned;
    },
    get room() {
      return main.leg.room;
    },
    add: (user, options): Promise<CallOutcome> => adds.add(call, user, options),
    transfer: (user, options): Promise<void> => adds.transfer(call, user, options),
    takeBack: (): Promise<void> => adds.takeBack(call),
    cancelAdd: (user): void => adds.cancel(call, user),
    reportMedia: (connected: boolean, user?: string) => changeMedia(() => reportMember(connected, user)),
    iceConfiguration: iceRequests(session, relayOnly),
    hold: (held: unknown) => changeMedia(() => (media.held = !!held)),
    mute: (muted: unknown) => changeMedia(() => (media.muted = !!muted)),
    setCameraOff: (off: unknown) => changeMedia(() => (media.cameraOff = !!off)),
    reportMicrophone(microphone) {
      if (!microphoneStates.includes(microphone))
        throw invalid(`the state of a microphone is one of: ${microphoneStates.join(", ")}`);
      changeMedia(() => (media.microphone = microphone));
    },
    reportMicrophoneSilence(silence) {
      if (!silences.includes(silence))
        throw invalid("the silence of a microphone is system-muted, no-signal or undefined");
      changeMedia(() => (media.silence = silence));
    },
    reportStats(stats, user = main.leg.peer) {
      const { quality } = main.leg;
      if (!quality || !legs.heard(main.leg).includes(user)) return;
      // A decoder also makes up sound when the sender pauses on purpose.
      const member = call.members.find((each) => each.user === user);
      const paused = media.held || member?.held || member?.muted;
      changeMedia(() => addStats(quality, user, paused ? { ...stats, concealed: 0 } : stats));
    },
    async accept(response?: string) {
      if (main.invitation.direction === "incoming") await main.invitation.accept(response);
      return answered.promise;
    },
    send(text: string, options?: { to?: string }) {
      const message = session.limits.check(text);
      // Without types, this mistake would send a private text to all members.
      if (main.leg.roster && (typeof options === "string" || Array.isArray(options)))
        throw invalid("name the receiver of a message as an option: send(text, { to: user })");
      rejectUnknownOptions("send", options, ["to"]);
      if (options?.to !== undefined) checkId("to", options.to);
      const receivers = receiversOf(options?.to);
      if (hungUp || end || !receivers.length) return Promise.resolve(false);
      const backlogs = receivers.map((link) => streams.backlog(link.mail, link.stream));
      session.limits.admit(message, ...backlogs);
      const results = receivers.map((link, i) =>
        hasRoom(backlogs[i]!, message) ? post(link.mail, message) : Promise.resolve(false),
      );
      update();
      return results.length > 1 ? Promise.all(results).then((all) => all.every(Boolean)) : results[0]!;
    },
    hangUp(given?: string) {
      if (hungUp || end) return ended.promise;
      hungUp = true;
      const text = repairText(given, maxEndText);
      branches.forEach(({ leg }) => legs.hangUp(leg, text, now()));
      if (state === "active" && goesOn()) invitations.forEach(adds.release);
      else invitations.forEach((i) => void (i.direction === "outgoing" ? i.cancel() : i.refuse(text)));
      update();
      return ended.promise;
    },
    on(event: keyof CallEvents, listener: () => void) {
      if (event === "message") deliver();
      return events.on(event, listener);
    },
  } as Call;
  Object.defineProperty(call, earlyKey, { value: early.channel, configurable: true });
  Object.defineProperty(call, relayKey, { value: relayOnly, configurable: true });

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
      if (main.record.roster) takeRoster(main.leg, main.record.roster);
      live.receiveView(view);
    },
    hasMedia: () => state === "active" && hasConnected(media),
    flushAcks: () => open.forEach(({ leg }) => sendAcks(leg, Infinity)),
    receiveView(view) {
      const leg = legOf(view.invitationId);
      if (leg && view.roster && view.legId === leg.legId && !view.end && !leg.end)
        takeRoster(leg, view.roster, view.samePaths);
      if (leg) legs.applyView(leg, view, now(), followPeer);
      update();
    },
    receiveMessage(frame) {
      const { invitationId, peer: sender, peerLegId, seq, ack = 0, text = "", moreTexts = [], earlyOffer } = frame;
      const leg = legOf(invitationId);
      // After the answer, other members of a team may still ring for a moment.
      if (!leg || (outcome ? leg !== main.leg : leg.end)) return;
      const from = sender || leg.peer;
      const [, link] =
        linksOf(leg).find(([user = leg.peer, { stream }]) => user === from && stream?.legId === peerLegId) ?? [];
      const stream = link?.stream;
      if (!stream) return;
      streams.acknowledge(stream, link.mail, ack, now());
      resolveReceipts(link.mail, stream.acked, true);
      if (seq) {
        const taken = [text, ...moreTexts].map((each, i) => !leg.end && takeText(each, seq + i, from, stream));
        streams.oweAck(stream, !!taken.at(-1) && !!frame.ackMayWait, now());
      } else if (earlyOffer && !leg.caller) early.channel.offer ??= earlyOffer;
      update();
    },
    waiting() {
      const { leg } = main;
      if (!leg.end && leg.roster) return linksOf(leg).some(([, { stream }]) => stream?.repeatAt);
      if (!leg.end) return !!legs.peerStream(leg)?.repeatAt;
      return !!leg.answeredAt && !leg.settled && now() < leg.endedAt + leg.graceMs;
    },
    mainLeg: () => main.leg,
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
      mail.keepThrough = 0;
      void invitation.accept();
    },
    redirect(team) {
      address = main.invitation.peer;
      branches = team.map(newBranch);
      branches.forEach((branch) => open.add(branch));
      main = branches[0]!;
      invitations = team;
    },
  };
  return live;
}
