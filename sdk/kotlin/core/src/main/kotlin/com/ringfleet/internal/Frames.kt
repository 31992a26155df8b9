package com.ringfleet.internal

import com.ringfleet.PushApp
import com.ringfleet.Reason
import com.ringfleet.Returned

/** Returns the name of an enumeration's value without its prefix. A value that the node cannot name is a number. */
internal fun Json.enumName(name: String): String {
    val value = fields[name]?.takeUnless { it == 0L }?.toString().orEmpty()
    return if (value.endsWith("UNSPECIFIED")) "" else value.replaceFirst(enumPrefix, "")
}

private val enumPrefix = Regex("^.*?(STATE|ERROR|REASON)_")

/** Returns null for an empty name. */
internal fun reasonOf(name: String): Reason? = if (name.isEmpty()) null else enumOf(name, Reason.UNKNOWN)

internal inline fun <reified E : Enum<E>> enumOf(name: String, unknown: E): E =
    enumValues<E>().find { it.name == name } ?: unknown

internal fun sideName(caller: Boolean) = if (caller) "SIDE_CALLER" else "SIDE_CALLEE"

/** The state of an invitation, with its names in the protocol for the caller and for the callee. */
internal enum class Phase(private val local: String?, private val remote: String?) {
    IDLE("", ""),
    SENT("SENT_TO_REMOTE", null),
    RINGING("RECEIVED_BY_REMOTE", "INVITATION_RECEIVED"),
    ACCEPTING(null, "ACCEPT_SENT_TO_LOCAL"),
    ACCEPTED("ACCEPTED_BY_REMOTE", "ACCEPTED"),
    REFUSED("REFUSED_BY_REMOTE", "REFUSED"),
    CANCELED("CANCELED", "CANCELED"),
    FAILED("FAILURE", "FAILURE"),
    ;

    val isFinal: Boolean get() = this >= ACCEPTED

    fun wireName(caller: Boolean) = if (caller) "LOCAL_INVITATION_STATE_$local" else "REMOTE_INVITATION_STATE_$remote"

    companion object {
        fun of(name: String, caller: Boolean): Phase? = entries.find { name == if (caller) it.local else it.remote }
    }
}

/** A LocalView or a RemoteView: the node's state of one invitation. */
internal data class View(
    val forCaller: Boolean,
    val id: String,
    val phase: Phase,
    val code: String = "",
    val reason: String = "",
    val response: String = "",
    val confirmDevice: String = "",
    val verdict: Boolean = false,
    val settled: Boolean = false,
    val remainingMs: Long = 0,
    val calleeOffline: Boolean = false,
    val caller: String = "",
    val content: String = "",
    val channelId: String = "",
    val appearance: Appearance = Appearance(),
    val separate: Boolean = false,
    val interrupts: Boolean = false,
    val roster: Json? = null,
    val relayOnly: Boolean = false,
) {
    val isOffer: Boolean get() = !forCaller && phase <= Phase.RINGING

    companion object {
        /** Returns the view in a frame or in an Answer. A view with a state of a newer version is ignored. */
        fun find(parent: Json): View? =
            parent.child("local")?.let { of(it, true) } ?: parent.child("remote")?.let { of(it, false) }

        fun of(json: Json, forCaller: Boolean): View? {
            return View(
                forCaller = forCaller,
                id = json.string("invitationId").ifEmpty { return null },
                phase = Phase.of(json.enumName("state"), forCaller) ?: return null,
                code = json.enumName("code"),
                reason = json.enumName("reason"),
                response = json.string("response"),
                confirmDevice = json.string("confirmDevice"),
                verdict = json.boolean("verdict"),
                settled = json.boolean("settled"),
                remainingMs = json.uint32("remainingMs"),
                calleeOffline = json.boolean("calleeOffline"),
                caller = json.string("caller"),
                content = json.string("content"),
                channelId = json.string("channelId"),
                appearance = Appearance(
                    json.string(if (forCaller) "calleeName" else "callerName"),
                    json.string(if (forCaller) "calleePicture" else "callerPicture"),
                    json.boolean("video"),
                    json.child("roster")?.let { countOthers(it, json.string("caller")) },
                    returned = json.child("roster")?.let(::returnedOf),
                ),
                separate = json.boolean("separate"),
                interrupts = json.boolean("interrupts"),
                roster = json.child("roster"),
                relayOnly = json.boolean("relayOnly"),
            )
        }
    }
}

/** The team that rings for the callee of a Send (docs/clients/protocol.md, "Addresses"). */
internal class Address(json: Json) {
    val group = json.string("group")
    val grant = json.string("grant")

    /** The key of the Send to each user. */
    val keys = json.children("callees").associate { it.string("user") to it.string("key") }
}

private fun returnedOf(roster: Json) =
    Returned(roster.string("returnedFrom"), roster.string("returnReason")).takeIf { it.from.isNotEmpty() }

private fun countOthers(roster: Json, caller: String) =
    roster.children("members").count { it.string("user") != caller && it.enumName("state") != "LEFT" }

/** The fields of a Welcome. Without a Welcome they have the defaults of a node. */
internal class Welcome(json: Json = Json.EMPTY) {
    private val timers = json.child("timers") ?: Json.EMPTY

    val user = json.string("user")
    val stamp = json.fields["stamp"]
    val noResponseMs = timers.uint32("noResponseMs").ifZero(30_000)
    val graceMs = timers.uint32("graceMs").ifZero(30_000)
    val lingerMs = timers.uint32("lingerMs").ifZero(300_000)
    val maxFrameBytes = json.uint32("maxFrameBytes").ifZero(131_072)
    val maxMessageBytes = json.uint32("maxMessageBytes").ifZero(32_768).coerceAtMost(Int.MAX_VALUE.toLong()).toInt()

    /** How often the node sends a Heartbeat, or null if it sends none. */
    val heartbeatMs = json.uint32("pingIntervalMs").takeIf { json.boolean("heartbeat") }

    /** How long a call waits for a device that is not connected. */
    val callGraceMs = json.uint32("callGraceMs").ifZero(60_000)

    /** How long a call with media outlasts the connection. */
    val maxAbsenceMs = json.uint32("maxAbsenceMs").ifZero(1_800_000)
    val tokenExpires = json.uint32("tokenRemainingMs") > 0
    val hasPresence = json.uint32("maxPresenceUsers") > 0
    val hasMissedCalls = json.uint32("maxMissedCalls") > 0
    val hasMissedSeen = json.boolean("missedSeen")
    val deletesCalls = json.boolean("deletesCalls")
    val hasHistory = json.boolean("history")
    val hasGroups = json.uint32("maxMembers") > 0
    val hasIce = json.boolean("ice")
    val iceWithRings = json.boolean("iceWithRings")
    val takesBundles = json.boolean("takesBundles")
    val tookLegs = json.boolean("tookLegs")
    val pushApps = json.children("pushApps").map { PushApp(it.string("name"), it.string("provider")) }
}

internal fun Long.ifZero(default: Long): Long = if (this == 0L) default else this

/** The codes with which a node ends a connection (docs/codes.md). */
internal object Ending {
    const val NONE = 0
    const val SHUTDOWN = 4000
    const val REPLACED = 4005
    const val TOKEN_EXPIRED = 4007
    const val REMOTE_LOGIN = 4500
    const val LOGGED_OUT = 4501
    const val UNAUTHORIZED = 4502

    val all = 4000..4999

    /** After these a client does not reconnect by itself. */
    val final = 4500..4999

    private val passingNames =
        "SHUTDOWN SLOW_READER IDLE OVERLOADED LOGIN_TIMEOUT REPLACED INTERNAL TOKEN_EXPIRED".split(" ")
    private val finalNames = "REMOTE_LOGIN LOGGED_OUT UNAUTHORIZED BAD_FRAME FRAME_TOO_LARGE RATE_EXCEEDED".split(" ") +
        "BAD_VERSION BAD_LOGIN TOO_MANY_DEVICES ORIGIN_REFUSED".split(" ")

    /** The name of an unknown code is its number. */
    fun nameOf(code: Int): String =
        passingNames.getOrNull(code - all.first) ?: finalNames.getOrNull(code - final.first) ?: code.toString()
}
