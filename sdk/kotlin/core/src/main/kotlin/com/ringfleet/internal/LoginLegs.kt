package com.ringfleet.internal

/**
 * The legs in the last Login. A device that returns with a call puts its leg there, so the node has the call a round
 * trip earlier (docs/clients/protocol-calls.md, "Legs in the Login").
 */
internal class LoginLegs {
    private var sent = emptyList<Leg>()

    /**
     * Whether one of the legs has changed since. A node at which the Login still waits must learn that, because it
     * would count the wait as talk time of a user who may have hung up.
     */
    val isOutdated: Boolean get() = sent.any { it.changed }

    /** Returns the field for a Login that is about to be sent. It is empty unless all legs fit into [room] bytes. */
    fun take(legs: List<Leg>, room: Long): Json {
        val chosen = legs.filter { it.goesOn }.take(MAX_LEGS)
        val field = Json.of("legs" to chosen.map { it.frame(end = null) })
        val fits = field.toString().sumOf(::utf8Bytes) <= room
        sent = if (fits) chosen else emptyList()
        sent.forEach { it.changed = false }
        return if (sent.isEmpty()) Json.EMPTY else field
    }

    /** A leg is sent again after a Welcome, unless the node has taken it from the Login and it is unchanged. */
    fun welcome(leg: Leg, welcome: Welcome) {
        if (welcome.tookLegs && leg in sent) leg.noteSent() else leg.changed = true
    }

    /** The Login has its Welcome, or its session has ended. */
    fun clear() {
        sent = emptyList()
    }

    private companion object {
        const val MAX_LEGS = 4
    }
}
