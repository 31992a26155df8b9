package com.ringfleet.internal

/**
 * The path of messages to the other side of a call, or to one member. A new leg of that user gets a new link, and
 * `connect` makes one connection for each link.
 *
 * @property isPair whether the link has begun in a call of two.
 */
internal class Link(val isPair: Boolean = false, isCaller: Boolean = false) {
    /** The pending results of `send`, by the numbers of the messages, in their order. */
    private val receipts = LinkedHashMap<Long, (Boolean) -> Unit>()
    val outbox = Outbox(isCaller)

    /** Null in a call of two. */
    var seat: Seat? = null

    /** Null until a roster names the member's leg. In a call of two the leg has the streams. */
    var stream: Stream? = null

    /** Whether a roster has introduced the member's leg, which is so unless a call of two has known it. */
    var hasNewLeg = false

    /** The id of the stream with the other side's screen, from the signal `devices`. */
    var screenStream = ""

    /** The caller's early offer, which a callee keeps until `connect` has answered it. */
    var earlyOffer: String? = null

    fun add(payload: Payload, onReceipt: (Boolean) -> Unit) {
        outbox.add(payload)
        receipts[outbox.lastSeq] = onReceipt
    }

    fun resolveReceipts(throughSeq: Long, delivered: Boolean) =
        receipts.keys.takeWhile { it <= throughSeq }.forEach { receipts.remove(it)?.invoke(delivered) }

    fun failReceipts() = resolveReceipts(Long.MAX_VALUE, delivered = false)

    fun close() {
        failReceipts()
        outbox.dropThrough(outbox.lastSeq)
    }
}
