package com.ringfleet.rtm

import com.ringfleet.RingfleetException
import com.ringfleet.internal.SerialQueue
import com.ringfleet.internal.logFailure
import io.agora.rtm.ErrorInfo
import io.agora.rtm.ResultCallback
import java.util.concurrent.Executor
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.asExecutor
import kotlinx.coroutines.launch

/** A failure with the number that the old SDK has for it. */
internal class RtmException(val code: Int, message: String) : Exception(message)

internal fun fail(code: Int, message: String): Nothing = throw RtmException(code, message)

/** All methods of the old SDK have this code for a missing login. */
internal const val NOT_LOGGED_IN = 102

/**
 * The one queue of a client. It runs the app's requests, callbacks and listeners in order, so the state of this module
 * needs no lock, and a callback comes before the events that its request causes.
 */
internal class Callbacks {
    val executor: Executor = SerialQueue(Dispatchers.IO.asExecutor())
    val dispatcher = executor.asCoroutineDispatcher()
    val scope = CoroutineScope(SupervisorJob() + dispatcher)

    /** Runs a request, and passes its result to the callback. [codeOf] translates the errors of the client. */
    fun <T> request(callback: ResultCallback<T>?, codeOf: (RingfleetException) -> Int = { 1 }, block: suspend () -> T) {
        scope.launch {
            val result = try {
                block()
            } catch (e: RtmException) {
                return@launch notify { callback?.onFailure(ErrorInfo(e.code, e.message)) }
            } catch (e: RingfleetException) {
                val code = if (e.code == RingfleetException.NOT_LOGGED_IN) NOT_LOGGED_IN else codeOf(e)
                return@launch notify { callback?.onFailure(ErrorInfo(code, e.message)) }
            }
            notify { callback?.onSuccess(result) }
        }
    }

    /** Like [request], for a request without a result. */
    fun command(
        callback: ResultCallback<Void?>?,
        codeOf: (RingfleetException) -> Int = { 1 },
        block: suspend () -> Unit,
    ) = request(callback, codeOf) { block().let { null } }

    /** Calls the app. An exception of the app is logged, and does not end a coroutine of this module. */
    fun notify(block: () -> Unit) {
        logFailure("a callback", block)
    }
}
