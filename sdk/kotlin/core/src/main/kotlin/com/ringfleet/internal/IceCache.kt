package com.ringfleet.internal

import com.ringfleet.IceConfiguration
import com.ringfleet.IceServer

/** The ICE servers of one call. They are kept for half the life of their credentials. */
internal class IceCache(private val loop: Loop, private val queries: Queries) {
    private var request: Promise<Json>? = null

    /** On the clock that continues while the device sleeps, because credentials expire meanwhile. */
    private var askedAt = 0L

    /** Returns the last request if it is in progress or its answer is fresh, and otherwise makes a new request. */
    fun fetch(): Promise<Json> = loop.call {
        val now = loop.platform.clock.elapsedMs()
        request?.takeIf { isUsable(it, now - askedAt) } ?: queries.ice().also {
            request = it
            askedAt = now
        }
    }

    suspend fun get(): IceConfiguration {
        val answer = fetch().await()
        val servers = answer.children("servers")
            .map { IceServer(it.strings("urls"), it.string("username"), it.string("credential")) }
        return IceConfiguration(servers, answer.boolean("relayOnly"))
    }

    private fun isUsable(request: Promise<Json>, ageMs: Long): Boolean {
        val answer = request.value ?: return request.error == null
        return ageMs in 0 until answer.uint32("ttlMs") / 2
    }
}
