package com.ringfleet.internal

/** What a screen shows of a call, apart from the other user's id. */
internal data class Appearance(val name: String = "", val picture: String = "", val isVideo: Boolean = false) {
    /** A field that the newer value lacks is not cleared. */
    operator fun plus(newer: Appearance) =
        Appearance(newer.name.ifEmpty { name }, newer.picture.ifEmpty { picture }, isVideo || newer.isVideo)
}
