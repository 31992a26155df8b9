package com.ringfleet

import com.ringfleet.internal.Appearance
import com.ringfleet.internal.LINK_TIMEOUT_MS
import com.ringfleet.internal.MAX_TEXT_BYTES
import com.ringfleet.internal.callUuidOf
import com.ringfleet.internal.isUser
import com.ringfleet.internal.reasonOf
import com.ringfleet.internal.repairText
import com.ringfleet.internal.successStatuses
import java.text.ParsePosition
import java.text.SimpleDateFormat
import java.util.Locale
import java.util.UUID
import java.util.concurrent.CompletableFuture
import kotlinx.coroutines.future.await

/**
 * The data of a push (docs/operators/push.md, "What a phone receives"). Parse only data from the system's push service,
 * because the links in it are requested.
 */
public class Push private constructor(data: Map<String, String>) {
    /** What a push is for. */
    public enum class Kind {
        /** Pass it to [Client.expect]. */
        RING,

        /** The call of an earlier ring is answered or over. */
        CLOSE,
        TEST,

        /** It is malformed, of a newer node, or not from ringfleet. */
        UNKNOWN,
    }

    public val invitationId: String = data["invitation"].orEmpty()
    public val callUuid: UUID? = callUuidOf(invitationId)
    public val caller: String = data["caller"].orEmpty()

    /** The caller's name as plain text, or empty. */
    public val callerName: String = data["caller_name"].orEmpty()

    /** The URL of the caller's picture, or empty. */
    public val callerPicture: String = data["caller_picture"].orEmpty()
    public val isVideo: Boolean = data["video"] == "true"
    public val callee: String = data["callee"].orEmpty()
    public val channelId: String = data["channel_id"].orEmpty()

    /** How many users a group call has besides its caller and this callee. It is 0 in a call of two. */
    public val others: Int = data["others"]?.toIntOrNull()?.coerceAtLeast(0) ?: 0

    /** In the ring of a transfer: the user who waits. Otherwise it is empty. */
    public val transferred: String = data["transferred"].orEmpty()
    public val transferredName: String = data["transferred_name"].orEmpty()

    /** Empty unless the nodes send the content, and it fits into the push. */
    public val content: String = data["content"].orEmpty()

    /** When the call stops ringing by itself, in milliseconds since 1970. */
    public val expiresAtMs: Long? = data["expires_at"]?.let(::parseTime)

    /** In a close: why the call is over. */
    public val reason: Reason? = reasonOf(data["reason"].orEmpty())

    /** In a close: whether the app should show a missed call. */
    public val isMissed: Boolean = data["missed"] == "true"

    public val kind: Kind = when (data["kind"] ?: "ring") {
        "ring" -> if (callUuid != null && isUser(caller)) Kind.RING else Kind.UNKNOWN
        "close" -> Kind.CLOSE
        "test" -> Kind.TEST
        else -> Kind.UNKNOWN
    }

    internal val appearance =
        Appearance(callerName, callerPicture, isVideo, others, waiting = transferredName.ifEmpty { transferred })
    internal val isSeparate = data["separate"] == "true"
    internal val interrupts = data["interrupts"] == "true"
    internal val validUrl = data["valid_url"]?.ifEmpty { null }
    internal val ringingUrl = data["ringing_url"]?.ifEmpty { null }
    internal val declineUrl = data["decline_url"]?.ifEmpty { null }
    internal val unregisterUrl = data["unregister_url"]?.ifEmpty { null }

    /** Declines the call with one HTTP request, without a client. Returns whether a node has answered within 4 s. */
    @JvmSynthetic
    public suspend fun decline(response: String = "", platform: Platform = Platform()): Boolean =
        declineAsync(response, platform).thenApply { it }.await() // a canceled coroutine must not cancel the request

    /** [decline] for Java. */
    @JvmOverloads
    public fun declineAsync(response: String = "", platform: Platform = Platform()): CompletableFuture<Boolean> =
        post(declineUrl, repairText(response, MAX_TEXT_BYTES), platform)

    /**
     * Removes the registration that this push was sent to, with one HTTP request like [decline]. Use it if its user has
     * signed out.
     */
    @JvmSynthetic
    public suspend fun unregister(platform: Platform = Platform()): Boolean =
        unregisterAsync(platform).thenApply { it }.await()

    /** [unregister] for Java. */
    @JvmOverloads
    public fun unregisterAsync(platform: Platform = Platform()): CompletableFuture<Boolean> =
        post(unregisterUrl, "", platform)

    private fun post(url: String?, body: String, platform: Platform): CompletableFuture<Boolean> {
        if (url == null) return CompletableFuture.completedFuture(false)
        val result = CompletableFuture<Boolean>()
        val finish = { done: Boolean -> platform.executor.execute { result.complete(done) } }
        val request = platform.http.request(Http.Request("POST", url, body)) { status, _ ->
            finish(status in successStatuses)
        }
        val timer = platform.clock.schedule(LINK_TIMEOUT_MS) { finish(false) }
        result.whenComplete { _, _ ->
            timer.close()
            request.close()
        }
        return result
    }

    override fun toString(): String = "Push($kind, $invitationId, $caller)"

    public companion object {
        /** Reads the data of a Firebase message. It never throws: other data has the kind [Kind.UNKNOWN]. */
        @JvmStatic
        public fun parse(data: Map<String, String>): Push = Push(data)
    }
}

private val timePattern = Regex("""(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d+))?(Z|[+-]\d\d:\d\d)""")

/** Reads RFC 3339. Android 7 has no java.time. */
private fun parseTime(text: String): Long? {
    val (seconds, fraction, zone) = timePattern.matchEntire(text)?.destructured ?: return null
    val format = SimpleDateFormat("yyyy-MM-dd'T'HH:mm:ss.SSSXXX", Locale.US)
    return format.parse("$seconds.${fraction.padEnd(3, '0').take(3)}$zone", ParsePosition(0))?.time
}
