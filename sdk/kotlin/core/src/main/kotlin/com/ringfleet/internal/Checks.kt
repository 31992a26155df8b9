package com.ringfleet.internal

import com.ringfleet.RingfleetException

internal const val MAX_TEXT_BYTES = 8_192
internal const val MAX_CHANNEL_BYTES = 64
internal const val MAX_TIMER_MS = 600_000L
internal const val CONNECT_PATH = "/v1/connect"
private const val MAX_NAME_BYTES = 128
private const val MAX_PICTURE_BYTES = 512
private const val DEVICE_PUNCTUATION = "_ !#$%&()+-:;<=.>?@[]^{}|~,"

private val userPattern = Regex("[ -~]{1,255}")
private val urlPattern = Regex("(?:ws|http)(s?://[^/?#]+)([^?#]*)([^#]*).*")

internal inline fun checkArgument(valid: Boolean, message: () -> String) {
    if (!valid) throw RingfleetException(RingfleetException.INVALID_ARGUMENT, message())
}

internal fun isUser(id: String) = userPattern.matches(id)

internal fun checkUser(name: String, id: String) =
    checkArgument(isUser(id)) { "$name must have 1 to 255 characters of printable ASCII, not \"$id\"" }

internal fun checkDevice(id: String) {
    val valid = id.length <= 64 && isUser(id) && id.all { it.isLetterOrDigit() || it in DEVICE_PUNCTUATION }
    checkArgument(valid) { "device must have 1 to 64 letters, digits or .-_@ and the like, not \"$id\"" }
}

/** 0 stands for the deployment's value. */
internal fun checkTimer(name: String, ms: Long) =
    checkArgument(ms == 0L || ms in 1_000..MAX_TIMER_MS) { "$name must be from 1000 to 600000, not $ms" }

internal fun checkText(name: String, text: String, maxBytes: Int) {
    val problem = textProblem(text, maxBytes)
    checkArgument(problem == null) { "$name $problem" }
}

/** Returns why nodes would reject a text, or null. */
internal fun textProblem(text: String, maxBytes: Int): String? = when {
    text.indices.any(text::isHalfAt) -> "has half of a character, for example because substring() has cut an emoji"
    '\u0000' in text -> "must not have the character U+0000"
    text.sumOf(::utf8Bytes) > maxBytes -> "has more than $maxBytes bytes of UTF-8"
    else -> null
}

/** Returns as much of a text as nodes accept, with U+FFFD for the characters that they do not accept. */
internal fun repairText(text: String, maxBytes: Int): String = buildString {
    var bytes = 0
    for (index in text.indices) {
        val char = if (text.isHalfAt(index) || text[index] == '\u0000') '\ufffd' else text[index]
        bytes += utf8Bytes(char)
        if (bytes > maxBytes) break
        append(char)
    }
}

/** Returns the fields of a Login for a name and a picture. Neither may make the login fail. */
internal fun profileFields(name: String, picture: String) = Json.of(
    "name" to repairText(name, MAX_NAME_BYTES),
    "picture" to picture.takeIf { textProblem(it, MAX_PICTURE_BYTES) == null },
)

/** The first half of a surrogate pair counts for the whole pair. */
internal fun utf8Bytes(char: Char): Int = when {
    char < '\u0080' -> 1
    char < '\u0800' -> 2
    char.isHighSurrogate() -> 4
    char.isLowSurrogate() -> 0
    else -> 3
}

/** Whether the character at an index is a surrogate without its partner, which UTF-8 cannot express. */
internal fun String.isHalfAt(index: Int): Boolean = when {
    this[index].isHighSurrogate() -> getOrNull(index + 1)?.isLowSurrogate() != true
    this[index].isLowSurrogate() -> getOrNull(index - 1)?.isHighSurrogate() != true
    else -> false
}

/** An address without a path gets the path of a node. Another path is kept, because a proxy may need it. */
internal fun connectUrl(address: String): String {
    val match = urlPattern.matchEntire(address)
    checkArgument(match != null) { "the address of a node is like wss://ring.example.com, not \"$address\"" }
    val (origin, path, query) = checkNotNull(match).destructured
    return "ws$origin${if (path.length > 1) path else CONNECT_PATH}$query"
}
