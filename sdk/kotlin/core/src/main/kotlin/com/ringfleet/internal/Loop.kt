package com.ringfleet.internal

import com.ringfleet.Platform
import com.ringfleet.RingfleetException
import com.ringfleet.Subscription
import java.util.concurrent.CompletableFuture
import java.util.concurrent.ConcurrentLinkedQueue
import java.util.concurrent.Executor
import java.util.concurrent.atomic.AtomicBoolean
import java.util.concurrent.locks.ReentrantLock
import java.util.logging.Level
import java.util.logging.Logger
import kotlin.concurrent.withLock
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.completeWith
import kotlinx.coroutines.future.future

/**
 * The lock of one client. All state in this package is read and changed in *steps*, which hold it.
 *
 * A step never runs code of the app. Notifications for the app are queued with [publish] and run without the lock, so a
 * slow listener cannot delay a report.
 */
internal class Loop(val platform: Platform) {
    private val lock = ReentrantLock()
    private val deferred = ArrayDeque<() -> Unit>()
    private val publications = SerialQueue(platform.executor)

    /**
     * Runs the app's listeners. It is separate from the queue of [publish], so that a listener may wait for a future.
     */
    val listeners: Executor = SerialQueue(platform.listenerExecutor)

    val scope = CoroutineScope(SupervisorJob() + platform.executor.asCoroutineDispatcher())

    /** Runs at the end of each step. */
    var afterStep: () -> Unit = {}

    fun <T> read(block: () -> T): T = lock.withLock(block)

    /** Runs a step for the app. It publishes on the calling thread, so that the app sees the effect of its call. */
    fun <T> call(block: () -> T): T = try {
        step(block)
    } finally {
        if (!lock.isHeldByCurrentThread) publications.drain()
    }

    /** Runs a step for the network or a timer, whose threads must not run code of the app. */
    fun handle(block: () -> Unit) {
        if (lock.isHeldByCurrentThread) return later(block)
        step(block)
        publications.schedule()
    }

    /** Runs a block later in this step, when the current change is complete. */
    fun later(block: () -> Unit) = deferred.addLast(block)

    fun publish(task: Runnable) = publications.add(task)

    /** Runs a block as a step after a time. */
    fun after(delayMs: Long, block: () -> Unit): Subscription = platform.clock.schedule(delayMs) { handle(block) }

    /** Adapts a suspending method for Java. The block begins on the calling thread, so calls keep their order. */
    fun <T> future(block: suspend () -> T): CompletableFuture<T> =
        scope.future(start = CoroutineStart.UNDISPATCHED) { block() }

    private fun <T> step(block: () -> T): T = lock.withLock {
        try {
            block()
        } finally {
            if (lock.holdCount == 1) finishStep()
        }
    }

    private fun finishStep() {
        do {
            while (deferred.isNotEmpty()) deferred.removeFirstOrNull()?.invoke()
            afterStep()
        } while (deferred.isNotEmpty())
    }
}

/** Runs tasks one at a time and in order. A task that throws is logged. */
@InternalRingfleetApi
public class SerialQueue(private val executor: Executor) : Executor {
    private val tasks = ConcurrentLinkedQueue<Runnable>()
    private val draining = AtomicBoolean()

    override fun execute(task: Runnable) {
        add(task)
        schedule()
    }

    internal fun add(task: Runnable) {
        tasks.add(task)
    }

    internal fun schedule() {
        if (tasks.isNotEmpty() && !draining.get()) executor.execute(::drain)
    }

    /** Runs the tasks on this thread, unless another thread already does. */
    internal fun drain() {
        while (tasks.isNotEmpty() && draining.compareAndSet(false, true)) {
            try {
                generateSequence(tasks::poll).forEach { logFailure("a listener", it::run) }
            } finally {
                draining.set(false)
            }
        }
    }
}

/** Runs code of the app, whose exception must not stop the client. */
@Suppress("TooGenericExceptionCaught")
@InternalRingfleetApi
public fun logFailure(what: String, block: () -> Unit): Boolean = try {
    block()
    true
} catch (e: Exception) {
    Logger.getLogger("com.ringfleet").log(Level.SEVERE, "$what has thrown", e)
    false
}

/** A result that comes once. The app awaits it, and the client continues from it with [then]. */
internal class Promise<T : Any>(private val loop: Loop) {
    private val published = CompletableDeferred<T>()
    private val continuations = mutableListOf<() -> Unit>()
    private var result: Result<T>? = null

    /** Null until the promise has resolved. */
    val value: T? get() = result?.getOrNull()
    val error: RingfleetException? get() = result?.exceptionOrNull() as? RingfleetException

    fun resolve(value: T) = finish(Result.success(value))

    fun reject(error: RingfleetException) = finish(Result.failure(error))

    /** Gives this promise the result of another one. */
    fun follow(other: Promise<T>) = other.then { other.result?.let(::finish) }

    fun then(block: () -> Unit) {
        if (result == null) continuations += block else loop.later(block)
    }

    /** Canceling the waiting coroutine has no effect on the promise. */
    suspend fun await(): T = published.await()

    private fun finish(final: Result<T>) {
        if (result != null) return
        result = final
        loop.publish { published.completeWith(final) }
        continuations.forEach(loop::later)
        continuations.clear()
    }
}

/** Returns a promise that resolves when all these are done, or after a time if one is given. */
internal fun Loop.whenAll(promises: Collection<Promise<*>>, atMostMs: Long? = null): Promise<Unit> {
    val all = Promise<Unit>(this)
    var open = promises.size
    if (open == 0) all.resolve(Unit)
    promises.forEach { it.then { if (--open == 0) all.resolve(Unit) } }
    if (atMostMs != null) all.then(after(atMostMs) { all.resolve(Unit) }::close)
    return all
}
