package com.ringfleet.internal

import com.ringfleet.IceConfiguration

/** Remembers the servers with which a connection has gathered its candidates. Only an ICE restart uses later relays. */
internal class Gathering {
    /** ICE's user name fragment changes with each restart, so it identifies one gathering. */
    private var fragment: String? = null
    private var urls = emptyList<String>()

    val hasBegun: Boolean get() = fragment != null

    /** Notes a local description, and the servers that the connection had for it. */
    fun note(sdp: String, configuration: IceConfiguration) {
        val line = sdp.lineSequence().find { it.startsWith("a=ice-ufrag:") }
        if (line != fragment) urls = configuration.servers.flatMap { it.urls }
        fragment = line
    }

    fun lacksRelayOf(configuration: IceConfiguration): Boolean =
        configuration.servers.flatMap { it.urls }.any { it.startsWith("turn", ignoreCase = true) && it !in urls }
}
