package com.ringfleet.internal

import com.ringfleet.Returned
import com.ringfleet.TurnedAway

/** What a screen shows of a call, apart from the other user's id. */
internal data class Appearance(
    val name: String = "",
    val picture: String = "",
    val isVideo: Boolean = false,
    /** How many users a group call has besides its caller and this user, according to the push or the offer. */
    val others: Int? = null,
    /** The name or the id of the user who waits in a transfer, according to the push. */
    val waiting: String = "",
    val returned: Returned? = null,
) {
    /** A field that the newer value lacks is not cleared. */
    operator fun plus(newer: Appearance) = Appearance(
        newer.name.ifEmpty { name },
        newer.picture.ifEmpty { picture },
        isVideo || newer.isVideo,
        newer.others ?: others,
        newer.waiting.ifEmpty { waiting },
        newer.returned ?: returned,
    )

    fun turnedAway(id: String, peer: String, content: String, channelId: String) =
        TurnedAway(id, peer, content, channelId, name, picture, isVideo).also { it.others = others ?: 0 }
}

/** Returns the title of a call on the system's screen, such as "Alice", "Alice +2" or "Bob (Alice)". */
internal fun titleOf(peer: String, name: String, others: Int, waiting: String = ""): String {
    val caller = name.ifEmpty { peer }
    return when {
        others <= 0 -> caller
        waiting.isEmpty() -> "$caller +$others"
        else -> titleOf(peer, "$waiting ($caller)", others - 1)
    }
}
