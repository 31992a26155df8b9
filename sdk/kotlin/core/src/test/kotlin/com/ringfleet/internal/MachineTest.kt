package com.ringfleet.internal

import java.io.File
import org.junit.Assert.assertEquals
import org.junit.Test

/** Replays every step of the Go machines, from every state that they can reach (sdk/conformance/machines.md). */
class MachineTest {
    private val vectors = checkNotNull(Json.parse(File("../../conformance/machines.json").readText()))

    @Test
    fun `the caller's machine takes the steps of the vectors`() = replay("local", isCaller = true)

    @Test
    fun `the callee's machine takes the steps of the vectors`() = replay("remote", isCaller = false)

    @Test
    fun `endings have their names`() {
        checkNotNull(vectors.child("ends")).fields.forEach { (code, name) ->
            assertEquals(name, Ending.nameOf(code.toInt()))
        }
        assertEquals("4999", Ending.nameOf(4999))
    }

    private fun replay(name: String, isCaller: Boolean) {
        val side = checkNotNull(vectors.child(name))
        val inputs = side.children("inputs")
        val outputs = side.children("outputs")
        val machines = mutableMapOf(0 to Machine(isCaller))
        side.children("states").forEachIndexed { number, state ->
            val from = machines.getValue(number)
            assertEquals("state $number", Json(state.fields - "steps" - "resumed"), describe(from))
            state.child("resumed")?.let { assertEquals("state $number", it, from.resumed(REMAINING_MS)) }
            val steps = state.fields["steps"] as List<*>
            assertEquals(inputs.size, steps.size)
            inputs.zip(steps) { input, step ->
                val (next, output) = (step as List<*>).map { (it as Long).toInt() }
                val to = from.copy()
                assertEquals("$input in state $number", outputs[output], describe(to, to.step(input)))
                assertEquals("$input in state $number", machines.getOrPut(next) { to }, to)
            }
        }
        assertEquals(side.children("states").size, machines.size)
    }

    private fun Machine.step(input: Json): Output = when (val name = input.string("do")) {
        "send" -> send()
        "cancel" -> cancel()
        "accept", "refuse" -> reply(accept = name == "accept")
        "forget" -> forget()
        "rejected" -> rejected(input.string("error"))
        "notLoggedIn" -> if (phase == Phase.IDLE) endHere(Phase.FAILED, "NOT_LOGGED_IN") else Output()
        "withdraw" -> if (id.isEmpty() && !hasEnded) endHere(Phase.CANCELED, reason = "CALLER_CANCELED") else Output()
        "update" -> update(checkNotNull(input.child("view")?.let { View.of(it, isCaller) }))
        else -> error("the vectors have an input that this test does not know: $name")
    }

    private fun describe(machine: Machine) = with(machine) {
        Json.of(
            "state" to phase.wireName(isCaller).substringAfter("STATE_").ifEmpty { "IDLE" },
            "code" to code,
            "reason" to reason,
            "response" to response,
            "settled" to settled,
            "word" to report(),
            "report" to fullReport(REMAINING_MS, ownResponse = "yes"),
        )
    }

    private fun describe(machine: Machine, output: Output): Json {
        val event = when (machine.phase) {
            Phase.RINGING -> if (machine.isCaller) "ReceivedByPeer" else "Received"
            Phase.FAILED -> "Failure"
            else -> machine.phase.name.lowercase().replaceFirstChar(Char::uppercase)
        }
        return Json.of(
            "event" to event.takeIf { output.event },
            "request" to output.request?.frameName,
            "error" to output.error,
            "word" to output.report,
        )
    }

    private companion object {
        const val REMAINING_MS = 5_000L
    }
}
