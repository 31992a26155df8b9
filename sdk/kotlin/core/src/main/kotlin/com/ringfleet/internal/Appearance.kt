package com.ringfleet.internal

import com.ringfleet.TurnedAway

/** What a screen shows of a call, apart from the other user's id. */
internal data class Appearance(
    val name: String = "",
    val picture: String = "",
    val isVideo: Boolean = false,
    /** How many users a group call has besides its caller and this user, according to the push or the offer. */
    val others: Int? = null,
) {
    /** A field that the newer value lacks is not cleared. */
    operator fun plus(newer: Appearance) = Appearance(
        newer.name.ifEmpty { name },
        newer.picture.ifEmpty { picture },
        isVideo || newer.isVideo,
        newer.others ?: others,
    )

    fun turnedAway(id: String, peer: String, content: String, channelId: String) =
        TurnedAway(id, peer, content, channelId, name, picture, isVideo).also { it.others = others ?: 0 }
}

/** Returns the title of a call on the system's screen, such as "Alice" or "Alice +2". */
internal fun titleOf(peer: String, name: String, others: Int): String =
    name.ifEmpty { peer } + if (others > 0) " +$others" else ""
