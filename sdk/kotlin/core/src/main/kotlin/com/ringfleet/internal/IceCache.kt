package com.ringfleet.internal

import com.ringfleet.IceConfiguration
import com.ringfleet.IceServer

/** An Ice frame. Its time is on the clock that continues while the device sleeps, because credentials expire then. */
internal class DatedIce(val frame: Json, val at: Long) {
    fun isFresh(now: Long) = now - at in 0 until frame.uint32("ttlMs") / 2
}

/**
 * The ICE servers of one call, which come with its ring or answer a query. They are kept for half the life of their
 * credentials.
 */
internal class IceCache(
    private val session: Session,
    private val queries: Queries,
    private val described: Promise<Unit>,
) {
    private val loop = session.loop
    private var request: Promise<DatedIce>? = null
    private val now: Long get() = loop.platform.clock.elapsedMs()

    /** Returns the last request if it is in progress or its answer is fresh, and otherwise makes a new request. */
    fun fetch(): Promise<DatedIce> = loop.call {
        request?.takeIf { it.value?.isFresh(now) ?: (it.error == null) } ?: Promise<DatedIce>(loop).also {
            request = it
            // The servers of a ring arrive before the view that describes the call.
            if (session.welcome?.iceWithRings == true) described.then { obtain(it) } else obtain(it)
        }
    }

    suspend fun get(): IceConfiguration {
        val answer = fetch().await().frame
        val servers = answer.children("servers")
            .map { IceServer(it.strings("urls"), it.string("username"), it.string("credential")) }
        return IceConfiguration(servers, answer.boolean("relayOnly"))
    }

    private fun obtain(result: Promise<DatedIce>) {
        val askedAt = now
        session.iceOfRing?.takeIf { it.isFresh(askedAt) }?.let { return result.resolve(it) }
        val query = queries.ice()
        query.then {
            query.value?.let { result.resolve(DatedIce(it, askedAt)) }
            query.error?.let(result::reject)
        }
    }
}
