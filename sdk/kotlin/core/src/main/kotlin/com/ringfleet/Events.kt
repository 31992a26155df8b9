package com.ringfleet

import java.util.function.Consumer
import kotlinx.coroutines.flow.Flow

/**
 * Events of a client, as a [Flow] for Kotlin and with [subscribe] for Java. Each subscriber gets them in order from a
 * queue of its own, so a slow subscriber never delays the client.
 */
public class Events<out T : Any> internal constructor(
    flow: Flow<T>,
    private val addListener: (Consumer<in T>) -> Subscription,
) : Flow<T> by flow {
    /**
     * Calls the listener on [Platform.listenerExecutor] until the result is closed. The listeners of one client run one
     * at a time, in the order of the events. An exception of a listener is logged.
     */
    public fun subscribe(listener: Consumer<in T>): Subscription = addListener(listener)
}

/** Something that goes on until it is closed. Closing it again has no effect. */
public fun interface Subscription : AutoCloseable {
    override fun close()
}
