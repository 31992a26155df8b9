/**
 * Messages between users without a call (docs/clients/protocol-calls.md, "Messages without a call").
 *
 * @module
 */

import { randomId } from "../invitations/table.js";
import { checkId, invalid } from "../wire/check.js";
import type { MessageError, PeerMessage, PeerReceipt } from "../wire/frames.js";
import { plain } from "../invitations/machine.js";
import { RingfleetError } from "../wire/outcome.js";
import type { Session } from "../session/session.js";
import type { Message } from "../wire/stream.js";

export interface PeerMessagesHost {
  /** Whether the application takes messages. If not, they get no receipt, and their senders repeat them. */
  listening(): boolean;
  received(text: string, from: string): void;
}

interface Outgoing extends Message {
  readonly seq: number;
  readonly resolve: (received: boolean) => void;
  readonly reject: (error: RingfleetError) => void;
  until: number;
  /** When to transmit it, once it is the first of its queue. */
  next: number;
  /** The interval after the next transmission. */
  wait: number;
  /** The node's last answer, if it was "try again". */
  error?: RingfleetError;
}

/** Times in milliseconds. */
const enum Time {
  FirstWait = 1_000,
  /** A message fails after this time without any receipt from its user. */
  Timeout = 10_000,
}

/** The number of senders for which the last sequence number is remembered. */
const maxSenders = 4_096;

export type PeerMessages = ReturnType<typeof newPeerMessages>;

export function newPeerMessages(session: Session, host: PeerMessagesHost) {
  const { now, wakeAt, due } = session.clock;
  const stream = randomId();
  let lastSeq = 0;
  /** The messages for each user. Only the first message is in flight. No queue is empty. */
  const queues = new Map<string, Outgoing[]>();
  /**
   * The sequence number of the last message that was handed to the app, by stream and sender. The most recent sender is
   * at the end.
   */
  const lastReceived = new Map<string, number>();

  const failure = (first: Outgoing) => {
    if (!due(first.until)) return undefined;
    return first.error ?? new RingfleetError("TIMEOUT", "no device of the user has confirmed the message in time");
  };

  /** Does the work that is due for the messages to one user. */
  const advance = (queue: Outgoing[], peer: string) => {
    for (let error; queue[0] && (error = failure(queue[0]));) queue.shift()!.reject(error);
    const [first] = queue;
    if (!first) queues.delete(peer);
    if (!first || !session.welcome() || !due(first.next)) return;
    const pause = session.limits.pace(first);
    first.next = wakeAt(now() + (pause || first.wait));
    if (pause) return;
    first.wait *= 2;
    session.send({ peerMessage: { peer, stream, seq: first.seq, text: first.text } });
  };

  const receiveReceipt = ({ peer = "", stream: of, seq, offline }: PeerReceipt) => {
    const queue = queues.get(peer);
    if (!queue || of !== stream || queue[0]!.seq !== seq) return;
    queue.shift()!.resolve(!offline);
    queue.forEach((m) => (m.until = now() + Time.Timeout));
    advance(queue, peer);
  };

  const receiveError = ({
    seq,
    error,
    message = "the node refused the message",
    retryAfterMs,
    cause,
  }: MessageError) => {
    const code = plain(error);
    queues.forEach((queue, peer) => {
      const first = queue[0]!;
      if (first.seq !== seq) return;
      first.error = new RingfleetError(code, message, retryAfterMs, cause);
      if (code === "LIMIT_EXCEEDED" || code === "UNAVAILABLE") return;
      queue.shift()!.reject(first.error);
      advance(queue, peer);
    });
  };

  const receiveMessage = ({ peer = "", stream: of = 0, seq = 0, text = "" }: PeerMessage) => {
    if (!host.listening()) return;
    const sender = `${of} ${peer}`;
    if (seq > (lastReceived.get(sender) || 0)) {
      lastReceived.delete(sender);
      lastReceived.set(sender, seq);
      if (lastReceived.size > maxSenders) lastReceived.delete(lastReceived.keys().next().value!);
      host.received(text, peer);
    }
    session.send({ peerReceipt: { peer, stream: of, seq } });
  };

  session.extend({
    active: () => queues.size > 0,
    receive({ peerMessage, peerReceipt, messageError }) {
      if (peerMessage) receiveMessage(peerMessage);
      else if (peerReceipt) receiveReceipt(peerReceipt);
      else if (messageError?.stream === stream) receiveError(messageError);
    },
    welcomed() {
      queues.forEach(([first]) => Object.assign(first!, { next: now(), wait: Time.FirstWait }));
    },
    tick: () => queues.forEach(advance),
    ended(error) {
      queues.forEach((queue) => queue.forEach((m) => m.reject(error)));
      queues.clear();
    },
  });

  return {
    /**
     * Resolves to true when a device of the user has the text, and to false if the user has no connected device.
     * Rejects with a {@link RingfleetError} in all other cases.
     */
    send: (peer: string, text: string) =>
      new Promise<boolean>((resolve, reject) => {
        checkId("user", peer);
        if (peer === session.user()) throw invalid("a user cannot send a message to itself");
        const message = session.limits.check(text);
        if (!session.open()) throw new RingfleetError("NOT_LOGGED_IN", "a message needs a login");
        const queue = queues.get(peer) ?? [];
        session.limits.admit(message, queue);
        const times = { until: now() + Time.Timeout, next: now(), wait: Time.FirstWait };
        queue.push({ ...message, ...times, seq: ++lastSeq, resolve, reject });
        queues.set(peer, queue);
        advance(queue, peer);
        session.checkLiveness();
      }),
  };
}
