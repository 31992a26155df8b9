package com.ringfleet.rtm

import com.ringfleet.internal.Json
import io.agora.rtm.RtmMessage
import okio.ByteString.Companion.decodeBase64
import okio.ByteString.Companion.toByteString

// A peer message is a text without U+0000. A text message goes as it is, so that the other SDKs can read it. Any other
// message goes as U+0001 followed by JSON, with the bytes in base64. The TypeScript SDK has the same format.
private const val MARKER = '\u0001'

internal fun encodeMessage(message: RtmMessage): String {
    val text = message.text
    val raw = message.rawMessage
    val isPlain = !text.startsWith(MARKER) && '\u0000' !in text && Charsets.UTF_8.newEncoder().canEncode(text)
    return when {
        raw != null -> "$MARKER${Json(mapOf("raw" to raw.toByteString().base64(), "description" to text))}"
        isPlain -> text
        else -> "$MARKER${Json(mapOf("text" to text))}"
    }
}

internal fun decodeMessage(encoded: String): RtmMessage = RtmMessage(System.currentTimeMillis()).apply {
    val fields = encoded.takeIf { it.startsWith(MARKER) }?.let { Json.parse(it.drop(1)) }?.fields.orEmpty()
    val raw = (fields["raw"] as? String)?.decodeBase64()
    if (raw ==
        null
    ) {
        text = fields["text"] as? String ?: encoded
    } else {
        setRawMessage(raw.toByteArray(), fields["description"] as? String)
    }
}
