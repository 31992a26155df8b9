/**
 * The messages of a call: numbers, acknowledgements and retransmissions (docs/clients/protocol-calls.md, "Messages in a
 * call").
 *
 * Nothing here reads a clock or a socket. Times are milliseconds, and 0 means never.
 *
 * @module
 */

export interface Message {
  readonly text: string;
  /** The size of the text as nodes count it. */
  readonly bytes: number;
}

/**
 * The messages that the app has sent in one call. A message has the same sequence number in all streams of the call.
 * The numbers start at 1.
 */
export interface Outbox {
  readonly messages: Message[];
  /** How many messages were removed from the front. */
  dropped: number;
  /**
   * No message is removed until a number higher than this one is acknowledged, because until then a new leg may need
   * all messages. It is Infinity while a caller's invitation rings.
   */
  keepThrough: number;
}

/** The exchange of messages with one leg of the other side. */
export interface Stream {
  readonly legId: number;
  /** Whether the last view lists that leg as connected. */
  connected: boolean;
  /** The sequence number of the last message that was handed to the app. */
  received: number;
  /** When `received` must be acknowledged, if no message has done that by then. */
  ackAt: number;
  /** The highest sequence number that the other leg has acknowledged. */
  acked: number;
  /** The sequence number of the last message that was sent. It goes back to `acked` for a retransmission. */
  sent: number;
  repeatAt: number;
  /** The interval before the next retransmission. */
  wait: number;
}

const firstWait = 1_000;
const maxWait = 8_000;
/** How long an acknowledgement waits for further messages, or for a message that can carry it. */
const ackDelay = 200;
const maxUnackedMessages = 32;
const maxUnackedBytes = 65_536;

export const newOutbox = (caller: boolean): Outbox => ({
  messages: [],
  dropped: 0,
  keepThrough: caller ? Infinity : 0,
});

export const newStream = (legId: number): Stream => ({
  legId,
  connected: false,
  received: 0,
  ackAt: 0,
  acked: 0,
  sent: 0,
  repeatAt: 0,
  wait: firstWait,
});

export const bytesOf = (messages: readonly Message[]): number => messages.reduce((sum, m) => sum + m.bytes, 0);

/** The number of the last message. */
export const lastSeq = (outbox: Outbox): number => outbox.dropped + outbox.messages.length;

/**
 * Returns the messages that the stream's leg has not acknowledged. Without a stream, it returns all messages that are
 * kept.
 */
export const backlog = (outbox: Outbox, stream?: Stream): Message[] =>
  outbox.messages.slice(stream ? Math.max(stream.acked - outbox.dropped, 0) : 0);

/** Frees the messages of a call that has ended. */
export function discard(outbox: Outbox): void {
  outbox.dropped += outbox.messages.splice(0).length;
}

/**
 * Notes whether a view lists the other leg as connected. The messages that it has not acknowledged will be sent again,
 * unless their path is unbroken.
 */
export function setConnected(stream: Stream, connected: boolean, samePaths = false): void {
  if (samePaths && connected && stream.connected) return;
  stream.connected = connected;
  stream.sent = stream.acked;
  stream.repeatAt = 0;
  stream.wait = firstWait;
}

/** Goes back to the first unacknowledged message if its time has come. */
export function repeatIfDue(stream: Stream, now: number): void {
  if (!stream.repeatAt || now < stream.repeatAt) return;
  stream.sent = stream.acked;
  stream.repeatAt = 0;
  stream.wait = Math.min(2 * stream.wait, maxWait);
}

/** Returns the message that may be sent now, if any. Its number is `stream.sent + 1`. */
export function nextMessage(stream: Stream, outbox: Outbox): Message | undefined {
  const from = stream.acked - outbox.dropped;
  const unacked = stream.sent - stream.acked;
  const next = outbox.messages[from + unacked];
  if (!next || !stream.connected || from < 0 || unacked >= maxUnackedMessages) return undefined;
  return bytesOf(outbox.messages.slice(from + 1, from + unacked + 1)) <= maxUnackedBytes ? next : undefined;
}

/** Notes that the result of {@link nextMessage} is sent, and returns its number. */
export function markSent(stream: Stream, now: number): number {
  stream.repeatAt = stream.repeatAt || now + stream.wait;
  return ++stream.sent;
}

/**
 * Reports whether the acknowledgement of the message that was just sent may wait. An app may wait for each message, so
 * the first one is acknowledged at once. So is each message in the second half of the window, because the next one may
 * not fit.
 */
export function ackMayWait({ acked, sent }: Stream, { messages, dropped }: Outbox): boolean {
  const unacked = sent - acked;
  if (unacked < 2 || unacked >= maxUnackedMessages / 2) return false;
  return bytesOf(messages.slice(acked - dropped + 1, sent - dropped)) < maxUnackedBytes / 2;
}

/** Notes that the other leg needs an acknowledgement, now or soon. */
export function oweAck(stream: Stream, mayWait: boolean, now: number): void {
  stream.ackAt = mayWait ? stream.ackAt || now + ackDelay : -1;
}

/** Returns the field `ack` of a frame that is being sent. */
export function takeAck(stream: Stream): number {
  stream.ackAt = 0;
  return stream.received;
}

/** Applies an acknowledgement from the other leg. */
export function acknowledge(stream: Stream, outbox: Outbox, ack: number, now: number): void {
  if (ack <= stream.acked || ack > lastSeq(outbox)) return;
  stream.acked = ack;
  stream.sent = Math.max(stream.sent, ack);
  stream.wait = firstWait;
  stream.repeatAt = stream.sent > ack ? now + firstWait : 0;
  if (ack > outbox.keepThrough) outbox.dropped += outbox.messages.splice(0, ack - outbox.dropped).length;
}

/** Reports whether a message is the next one for the app, and counts it if so. */
export function takeIfNext(stream: Stream, seq: number): boolean {
  if (seq !== stream.received + 1) return false;
  stream.received = seq;
  return true;
}
