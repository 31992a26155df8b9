/**
 * Keeps the calls of a client and the system's call screen in step.
 *
 * @module
 */

import type { Client } from "../api/client.js";
import type { Call } from "../calls/call.js";
import { endReason, expectCall, foremost, rings, titleOf } from "./calls.js";
import type { Calls, SystemCall } from "./modules.js";

/** The call on the screen, and what the system knows of it. */
interface Shown {
  readonly id: string;
  readonly call: Call;
  readonly incoming: boolean;
  /** The system has taken the call. Before that Android reports its own refusal like a decline by the user. */
  started: boolean;
  answered?: boolean;
  /** The system's request to answer, which is fulfilled when the call is active. */
  requestId?: string;
  connected?: boolean;
  held: boolean;
  muted: boolean;
}

export interface Screen {
  /** Reports what has changed. Resolves when the system knows it. */
  update(): Promise<void>;
  stop(): void;
}

export function newScreen(client: Client, system: Calls, onError: (error: unknown) => void): Screen {
  let shown: Shown | undefined;
  /** The calls that must not ring again, because the system has refused or removed them, for example for a Focus. */
  const refused = new WeakSet<Call>();
  let queue = Promise.resolve();

  /** Runs a task after the earlier ones, so that no event overtakes the report that has caused it. */
  const enqueue = (task?: () => unknown) => (queue = queue.then(task).catch(onError).then(reconcile).catch(onError));

  /** A call that rings is not declined, because other devices may show it. Any other call would have no audio. */
  const giveUp = (call: Call) => {
    refused.add(call);
    if (!rings(call)) void call.hangUp();
  };

  const remove = async () => {
    const { id, call } = shown!;
    shown = undefined;
    await system.reportCallEnded(id, endReason(call));
  };

  /** Finds the call of a screen that a VoIP push, an earlier run of the program or `show` has opened. */
  const adopt = async (session: SystemCall | null) => {
    if (!session || session.id === shown?.id) return;
    const { serverCallId, metadata: push } = session.incomingCallEvent ?? {};
    let call: Call | undefined;
    try {
      call = push?.kind === "ring" ? expectCall(client, push) : client.calls.find(({ id }) => id === serverCallId);
    } catch (error) {
      onError(error);
    }
    if (call && call === foremost(client.calls) && call !== shown?.call) {
      if (shown) await remove();
      shown = { id: session.id, call, incoming: true, started: !!push, held: false, muted: false };
    } else await system.reportCallEnded(session.id, call ? endReason(call) : "failed"); // iOS shows every VoIP push
  };

  const show = async (call: Call) => {
    const displayName = rings(call) ? titleOf(call) : call.peerName || call.peer;
    const peer = { id: call.peer, displayName, avatarUrl: call.peerPicture || undefined };
    const hasVideo = call.video;
    if (rings(call)) {
      refused.add(call);
      const event = { eventId: call.callUuid, serverCallId: call.id, hasVideo, caller: peer };
      await system.reportIncomingCall(event).catch(() => undefined);
      await adopt(await system.getActiveCallSession());
      if (shown) refused.delete(call);
      return;
    }
    try {
      const id = await system.startOutgoingCall(peer, { hasVideo });
      shown = { id, call, incoming: false, started: false, held: false, muted: false };
    } catch (error) {
      giveUp(call);
      throw error;
    }
  };

  /** On iOS a call that is reported as connected before it has started keeps its timeout and its ringback tone. */
  const report = async (screen: Shown) => {
    const { id, call, requestId } = screen;
    if (screen.incoming && !screen.answered && !rings(call)) {
      screen.answered = true;
      await system.answerCall(id);
    }
    if (call.state === "active" && !screen.connected && (screen.incoming ? requestId : screen.started)) {
      screen.connected = true;
      await (requestId ? system.fulfillIncomingCallConnected(requestId) : system.reportOutgoingCallConnected(id));
    }
    if (screen.muted !== call.muted) await system.setMuted(id, (screen.muted = !screen.muted));
    // CallKit may refuse, because the module does not announce hold. The media pauses anyway.
    if (screen.connected && screen.held !== call.held)
      await system.setHeld(id, (screen.held = call.held)).catch(() => undefined);
  };

  async function reconcile() {
    if (shown && shown.call !== foremost(client.calls)) await remove();
    const call = foremost(client.calls);
    if (call && !shown && !(rings(call) && refused.has(call))) await show(call);
    if (shown && shown.call === foremost(client.calls)) await report(shown);
  }

  /** Returns a listener that ignores the events of other calls. */
  const about =
    <Event extends { id: string }>(apply: (screen: Shown, event: Event) => unknown) =>
    (event: Event) =>
      void enqueue(() => shown?.id === event.id && apply(shown, event));

  void enqueue(async () => adopt(await system.getActiveCallSession()));
  const subscriptions = [
    system.addCallSessionAddedListener(({ session }) => {
      // A screen that `show` has opened needs this too, because a push for the same call may have overtaken it.
      if (session.incomingCallEvent) void enqueue(() => adopt(session));
    }),
    system.addIncomingCallReportedListener(about((screen) => (screen.started = true))),
    system.addOutgoingCallStartedListener(about((screen) => (screen.started = true))),
    system.addCallAnsweredListener(
      about((screen, { requestId }) => {
        Object.assign(screen, { answered: true, requestId });
        if (screen.call.direction === "incoming") void screen.call.accept();
      }),
    ),
    system.addCallEndedListener(
      about(({ call, started }) => {
        shown = undefined;
        if (started) void call.hangUp();
        else giveUp(call);
      }),
    ),
    system.addCallSessionRemovedListener(
      about(({ call }) => {
        shown = undefined;
        giveUp(call);
      }),
    ),
    // The module echoes the app's own reports, and an echo must not undo a later change.
    system.addSetMutedActionListener(
      about((screen, { isMuted }) => {
        if (isMuted !== screen.muted) screen.call.mute((screen.muted = isMuted));
      }),
    ),
    system.addSetHeldActionListener(
      about((screen, { isOnHold }) => {
        if (isOnHold !== screen.held) screen.call.hold((screen.held = isOnHold));
      }),
    ),
  ];
  return { update: () => enqueue(), stop: () => subscriptions.forEach((subscription) => subscription.remove()) };
}
