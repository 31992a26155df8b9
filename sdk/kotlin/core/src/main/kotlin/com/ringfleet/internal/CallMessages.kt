package com.ringfleet.internal

import com.ringfleet.Message

/** The messages of one call in both directions, between its streams and the app. */
internal class CallMessages(private val session: Session, private val limits: MessageLimits, isCaller: Boolean) {
    /**
     * A message that waits for a subscriber. Its stream is null if a subscriber has returned the message undelivered.
     */
    private class Received(val message: Message, val stream: Stream?) {
        val payload = Payload(message.text)
    }

    private val timers = session.timers
    private var outbox = Outbox(isCaller)

    /** The results of [send], by the numbers of the messages, in their order. */
    private val receipts = LinkedHashMap<Long, Promise<Boolean>>()
    private val inbox = mutableListOf<Received>()

    val emitter = Emitter<Message>(
        session.loop,
        replay = { inbox.map { it.message }.also { inbox.clear() } },
        onUndelivered = { messages -> messages.mapTo(inbox) { Received(it, null) } },
    )

    /** Queues a text for the next [transmit]. [leg] is null if the call is over. */
    fun send(text: String, leg: Leg?): Promise<Boolean> {
        val payload = limits.check(text)
        val receipt = Promise<Boolean>(session.loop)
        if (leg == null) return receipt.apply { resolve(false) }
        limits.admit(payload, outbox.after(leg.peerStream?.acked ?: 0))
        outbox.add(payload)
        receipts[outbox.lastSeq] = receipt
        return receipt
    }

    fun transmit(leg: Leg) = leg.streams.values.forEach { stream ->
        for (payload in generateSequence { stream.next(outbox, timers.now) }) {
            val pauseMs = limits.pace(payload)
            if (pauseMs > 0) {
                timers.wakeAfter(pauseMs)
                break
            }
            sendFrame(leg, stream, "seq" to stream.markSent(timers.now), "text" to payload.text)
        }
        timers.wakeAt(stream.repeatAt)
    }

    fun receive(leg: Leg, frame: Json) {
        val stream = leg.streams.values.find { it.legId == frame.uint32("peerLegId") } ?: return
        stream.acknowledge(frame.uint32("ack"), outbox, timers.now)
        resolveReceipts(stream.acked, delivered = true)
        val seq = frame.uint32("seq")
        if (seq == 0L) return
        val received = Received(Message(frame.string("text"), leg.record.peer), stream)
        val hasRoom = emitter.hasRoom && received.payload.fitsBehind(inbox.map { it.payload })
        if (leg.end == null && hasRoom && seq == stream.received + 1) {
            stream.received = seq
            if (emitter.hasSubscribers) emitter.emit(received.message) else inbox += received
        }
        sendFrame(leg, stream, "ack" to stream.received)
    }

    /** Called when the call is answered. From then on only the stream of the device in the call matters. */
    fun answered(leg: Leg) {
        if (leg.record.isCaller) outbox.keepThrough = outbox.lastSeq
        inbox.retainAll { it.stream == null || it.stream === leg.peerStream }
    }

    /** Called when the call has joined a crossing call, and continues as the callee of that invitation. */
    fun joined() {
        outbox.keepThrough = 0
    }

    /** A new leg has replaced the other side. It would not understand the middle of a negotiation. */
    fun restart() {
        failReceipts()
        outbox = Outbox(isCaller = false)
    }

    fun failReceipts() = resolveReceipts(Long.MAX_VALUE, delivered = false)

    fun finish() {
        failReceipts()
        outbox.dropThrough(outbox.lastSeq)
        emitter.finish()
    }

    private fun resolveReceipts(throughSeq: Long, delivered: Boolean) =
        receipts.keys.takeWhile { it <= throughSeq }.forEach { receipts.remove(it)?.resolve(delivered) }

    private fun sendFrame(leg: Leg, stream: Stream, vararg fields: Pair<String, Any>) {
        session.send("callMessage", Json.of("invitationId" to leg.id, "peerLegId" to stream.legId) + Json.of(*fields))
    }
}
