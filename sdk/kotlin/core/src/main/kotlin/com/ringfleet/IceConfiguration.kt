package com.ringfleet

/**
 * The STUN and TURN servers for a call.
 *
 * @property relayOnly whether the media must go through TURN, which hides the users' addresses from each other.
 */
public data class IceConfiguration(val servers: List<IceServer> = emptyList(), val relayOnly: Boolean = false)

/** A STUN or TURN server. A STUN server has no [username] and no [credential]. */
public data class IceServer @JvmOverloads constructor(
    val urls: List<String>,
    val username: String = "",
    val credential: String = "",
) {
    override fun toString(): String = "IceServer(urls=$urls, username=$username)"
}
