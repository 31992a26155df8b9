package com.ringfleet.internal

import com.ringfleet.Clock
import com.ringfleet.Subscription
import java.util.concurrent.ScheduledThreadPoolExecutor
import java.util.concurrent.ThreadFactory
import java.util.concurrent.TimeUnit
import java.util.function.LongSupplier

internal class SystemClock(private val elapsed: LongSupplier) : Clock {
    override fun uptimeMs(): Long = TimeUnit.NANOSECONDS.toMillis(System.nanoTime())

    override fun elapsedMs(): Long = elapsed.asLong

    override fun wallTimeMs(): Long = System.currentTimeMillis()

    override fun schedule(delayMs: Long, task: Runnable): Subscription {
        val future = scheduler.schedule({ logFailure("a timer", task::run) }, delayMs, TimeUnit.MILLISECONDS)
        return Subscription { future.cancel(false) }
    }

    private companion object {
        val scheduler = ScheduledThreadPoolExecutor(1, daemonThreads("ringfleet timer")).apply {
            removeOnCancelPolicy = true
        }
    }
}

/** Daemon threads let a program on the JVM exit without closing its clients. */
internal fun daemonThreads(name: String) = ThreadFactory { Thread(it, name).apply { isDaemon = true } }
