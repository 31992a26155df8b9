// ../install-check puts the block about SystemCalls from docs/apps/kotlin.md in place of the marker. The other
// declarations stand for Android and the app. The arguments are the address of a node, and the tokens of alice and bob.

import com.ringfleet.Call
import com.ringfleet.CallCoordinator
import com.ringfleet.Client
import com.ringfleet.SystemCalls
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.runBlocking

class CallActivity : android.app.Activity()

class Api(private val token: String) {
    fun ringToken() = token
}

class MySystemCalls(private val app: App) : SystemCalls {
    override fun reportIncoming(call: Call) {
        app.ringing.complete(call)
    }

    override fun keepAwake(awake: Boolean) = Unit

    override fun reportOutgoing(call: Call) = Unit

    override fun reportConnected(call: Call) = Unit

    override fun reportEnded(call: Call, cause: SystemCalls.EndCause) = Unit

    override fun showMissed(invitationId: String, caller: String) = Unit
}

class App(val url: String, val storedDeviceId: String, val api: Api) {
    val ringing = CompletableDeferred<Call>()
    val client: Client
    val coordinator: CallCoordinator

    init {
        // BLOCK
    }
}

fun main(args: Array<String>) = runBlocking {
    val (url, aliceToken, bobToken) = args
    val app = App(url, "phone", Api(bobToken))
    app.coordinator.setForeground(true)
    app.client.login()

    val call = Client(url, token = { aliceToken }).apply { login() }.call("bob")
    val shown = app.ringing.await()
    println(shown.peer) // alice
    app.coordinator.answer(shown.key)
    println(call.answered()) // Accepted(response=)
}
