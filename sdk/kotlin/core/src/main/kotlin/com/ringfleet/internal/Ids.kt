package com.ringfleet.internal

import java.math.BigInteger
import java.security.SecureRandom
import java.util.UUID

private val invitationIdPattern = Regex("[0-9a-v]{26}")
private val random = SecureRandom()

/** Returns the `call_uuid` of docs/clients/protocol.md, or null if the id is malformed. */
internal fun callUuidOf(id: String): UUID? {
    if (!invitationIdPattern.matches(id)) return null
    val bits = BigInteger(id, 32).shiftRight(2)
    val withVersion = bits.shiftRight(64).toLong() and 0xf000L.inv() or 0x4000L
    val withVariant = bits.toLong() and (Long.MAX_VALUE shr 1) or Long.MIN_VALUE
    return UUID(withVersion, withVariant)
}

/** Returns 128 random bits in hexadecimal. */
internal fun randomKey(): String = BigInteger(128, random).toString(16).padStart(32, '0')

/** Returns a random number of 32 bits that is not 0. */
internal fun randomId(): Long = (random.nextLong() and MAX_UINT32).coerceAtLeast(1)

/** Returns a random start for a counter of request ids. */
internal fun firstRequestId(): Long = random.nextLong() ushr 14

/** Returns a random time from 0 to [maxMs]. */
internal fun jitter(maxMs: Long): Long = (random.nextDouble() * maxMs).toLong()
