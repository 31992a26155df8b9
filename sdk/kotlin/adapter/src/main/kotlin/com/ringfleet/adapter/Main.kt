package com.ringfleet.adapter

import com.ringfleet.Platform
import com.ringfleet.RingfleetException
import com.ringfleet.internal.Json
import java.io.FileDescriptor
import java.io.FileOutputStream
import java.util.concurrent.Executor
import java.util.concurrent.Executors
import kotlin.system.exitProcess
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.launch

/** Speaks the protocol of sdk/conformance/README.md on the standard streams. */
fun main() {
    val appThread = Executors.newSingleThreadExecutor()
    var script: Script? = null
    var app = App(appThread) { Platform(listenerExecutor = appThread) }
    Output().emit("ready")
    System.`in`.bufferedReader().forEachLine { line ->
        val command = checkNotNull(Json.parse(line)) { "not a command: $line" }
        if (command.string("do") == "reset") script = Script().also { app = App(it, it::platform) }
        val current = script
        if (current?.handle(command) == true) Output().emit("result", "n" to command.long("n")) else app.handle(command)
        if (current != null) {
            current.drain()
            Output().emit("idle", "n" to command.long("n"))
        }
    }
    appThread.submit {}.get()
    exitProcess(0)
}

/** The clients of the process. Their commands and their listeners all run on one executor. */
private class App(executor: Executor, private val newPlatform: (Output) -> Platform) {
    private val scope = CoroutineScope(executor.asCoroutineDispatcher())
    private val devices = mutableMapOf<String, Device>()

    fun handle(command: Json) {
        scope.launch {
            val result = runCatching { execute(command) }.getOrElse { Json.of("error" to errorOf(it)) }
            Output().emit("result", Json(mapOf("n" to command.long("n"))) + result)
        }
    }

    private suspend fun execute(command: Json): Json {
        val name = command.string("client")
        if (command.string("do") != "create") return devices.getValue(name).execute(command)
        val output = Output(name)
        val platform = newPlatform(output).let { if (command.boolean("tunnel")) it.tunneled() else it }
        devices[name] = Device(command, output, platform, scope)
        return Json.EMPTY
    }

    private fun errorOf(error: Throwable) = when (error) {
        is RingfleetException -> Json.of("code" to error.code, "message" to error.message, "cause" to error.rule)
        else -> Json.of("code" to "ADAPTER", "message" to error.stackTraceToString())
    }
}

/** Writes the events of one client, or of the process. */
class Output(private val client: String? = null) {
    fun emit(event: String, vararg fields: Pair<String, Any?>) = emit(event, Json.of(*fields))

    fun emit(event: String, fields: Json) {
        val line = "${Json.of("event" to event, "client" to client) + fields}\n".toByteArray()
        synchronized(stdout) { stdout.write(line) }
    }

    private companion object {
        val stdout = FileOutputStream(FileDescriptor.out)
    }
}

val Enum<*>.word: String get() = name.lowercase()
