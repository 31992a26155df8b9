package com.ringfleet.internal

import com.ringfleet.RingfleetException

/** Returns the error of a join or an add that has broken a rule. */
internal fun callError(rule: String): RingfleetException {
    val (code, message) = when (rule) {
        "NOT_JOINABLE" -> "FORBIDDEN" to "a join needs joinable apps on both sides"
        "GROUPS_UNSUPPORTED" -> "FORBIDDEN" to "a group needs apps that allow groups"
        "MEMBER_REMOVED" -> "FORBIDDEN" to "the back end has removed the user from this call"
        "NOT_RINGING" -> "FORBIDDEN" to "the user does not ring"
        "ALREADY_MEMBER" -> RingfleetException.INVALID_ARGUMENT to "the user is in the call, or rings for it"
        "CALL_FULL" -> RingfleetException.LIMIT_EXCEEDED to "a call has at most 16 users at a time, and 48 in all"
        "SEND_RATE" -> RingfleetException.LIMIT_EXCEEDED to "the user calls or joins too often"
        "CALL_MOVED" -> "NOT_FOUND" to "another device has taken over the call"
        else -> "NOT_FOUND" to "the call is not answered, has ended, or cannot be reached"
    }
    return RingfleetException(code, message, rule = rule)
}
