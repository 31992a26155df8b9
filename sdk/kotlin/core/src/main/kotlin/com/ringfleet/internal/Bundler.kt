package com.ringfleet.internal

/**
 * Puts consecutive texts of one stream into as few frames as the node allows (docs/clients/protocol-calls.md,
 * "Bundles"). The window of a [Stream] keeps a bundle within its limit of 32 texts.
 *
 * @param write gets the fields of each CallMessage that describe its texts.
 */
internal class Bundler(private val node: Welcome, private val write: (Json) -> Unit) {
    private val texts = mutableListOf<String>()
    private var bytes = 0
    private var firstSeq = 0L
    private var ackMayWait = false

    fun add(seq: Long, payload: Payload, ackMayWait: Boolean) {
        if (!node.takesBundles || bytes + payload.bytes > node.maxMessageBytes) flush()
        if (texts.isEmpty()) firstSeq = seq
        texts += payload.text
        bytes += payload.bytes
        this.ackMayWait = ackMayWait
    }

    fun flush() {
        if (texts.isEmpty()) return
        write(Json.of("seq" to firstSeq, "text" to texts[0], "moreTexts" to texts.drop(1), "ackMayWait" to ackMayWait))
        texts.clear()
        bytes = 0
    }
}
