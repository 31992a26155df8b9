package com.ringfleet.internal

import com.ringfleet.Events
import com.ringfleet.Subscription
import java.util.function.Consumer
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.flow.flow

/** The client's end of [Events]. Each subscriber has a queue of its own, so the client never waits for one. */
internal class Emitter<T : Any>(
    private val loop: Loop,
    /** Returns the values that a new subscriber gets first. */
    private val replay: () -> List<T> = ::emptyList,
    /** Gets the values that the last subscriber has not taken. */
    private val onUndelivered: (List<T>) -> Unit = {},
) {
    /** [wake] runs without the lock, once for each value and once at the end. */
    private inner class Subscriber(private val wake: Subscriber.() -> Unit) {
        val queue = ArrayDeque<T>()

        fun add(value: T) {
            if (queue.size >= MAX_QUEUED) queue.removeFirstOrNull()
            queue.addLast(value)
            signal()
        }

        fun signal() = loop.publish { wake() }

        fun take(): T? = loop.read(queue::removeFirstOrNull)
    }

    private val subscribers = mutableListOf<Subscriber>()
    private var finished = false

    private val flow: Flow<T> = flow {
        val signal = Channel<Unit>(Channel.CONFLATED)
        val subscriber = add(Subscriber { signal.trySend(Unit) })
        try {
            while (loop.read { !finished || subscriber.queue.isNotEmpty() }) {
                currentCoroutineContext().ensureActive()
                subscriber.take()?.let { emit(it) } ?: signal.receive()
            }
        } finally {
            remove(subscriber)
        }
    }

    val events: Events<T> = Events(flow, ::subscribe)

    val hasSubscribers: Boolean get() = subscribers.isNotEmpty()

    /** Whether the subscribers keep up. While they do not, the client does not acknowledge messages from peers. */
    val hasRoom: Boolean get() = subscribers.all { it.queue.size < MAX_BACKLOG_MESSAGES }

    fun emit(value: T) = subscribers.forEach { it.add(value) }

    /** No more values will come, so flows complete. */
    fun finish() {
        finished = true
        subscribers.forEach { it.signal() }
    }

    private fun subscribe(listener: Consumer<in T>): Subscription {
        val subscriber = add(Subscriber { loop.listeners.execute { take()?.let(listener::accept) } })
        return Subscription { remove(subscriber) }
    }

    private fun add(subscriber: Subscriber) = loop.call {
        replay().forEach(subscriber::add)
        subscribers += subscriber
        subscriber
    }

    private fun remove(subscriber: Subscriber) = loop.call {
        if (subscribers.remove(subscriber) && subscribers.isEmpty()) onUndelivered(subscriber.queue.toList())
        subscriber.queue.clear()
    }

    private companion object {
        /** A subscriber that is further behind loses the oldest values. */
        const val MAX_QUEUED = 16_384
    }
}

/** A state that the app can follow in two ways: the newest value as a [StateFlow], and every change as [Events]. */
internal class Observed<T : Any>(private val loop: Loop, initial: T) {
    private val mutableFlow = MutableStateFlow(initial)
    private val emitter: Emitter<T> = Emitter(loop, replay = { listOf(value) })

    var value: T = initial
        private set
    val flow: StateFlow<T> = mutableFlow.asStateFlow()
    val changes: Events<T> get() = emitter.events

    fun set(next: T, last: Boolean = false) {
        value = next
        loop.publish { mutableFlow.value = next }
        emitter.emit(next)
        if (last) emitter.finish()
    }

    fun setIfChanged(next: T) {
        if (next != value) set(next)
    }
}
