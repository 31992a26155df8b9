package com.example.ring

import android.Manifest
import android.app.Activity
import android.app.NotificationManager
import android.content.Intent
import android.net.Uri
import android.os.Build
import android.os.Bundle
import android.provider.Settings
import android.view.View
import android.widget.Toast
import com.ringfleet.Client
import com.ringfleet.RingfleetException
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull

/** How long a tap waits for the login. */
private const val LOGIN_MS = 10_000L

/** Android ignores the permissions that its version does not know. */
private val permissions = arrayOf(
    Manifest.permission.RECORD_AUDIO,
    Manifest.permission.POST_NOTIFICATIONS,
    "android.permission.ACCESS_LOCAL_NETWORK",
)

/** Signs in and dials. It never shows over the lock screen. */
class MainActivity : Activity() {
    override fun onCreate(savedInstanceState: Bundle?) {
        super.onCreate(savedInstanceState)
        val node = field("Node", ringApp.account.node).apply { isEnabled = ringApp.phone == null }
        val user = field("Your user", ringApp.account.user).apply { isEnabled = ringApp.phone == null }
        val token = field("Token, if the node needs one", ringApp.account.token)
        val signIn = button("Sign in") { attempt { signIn(node.value, user.value, token.value) } }
        requestPermissions(permissions, 0) // the sign-in may already need the local network
        val phone = ringApp.signedInPhone ?: return showColumn(node, user, token, signIn)

        val callee = field("User to call")
        val audio = button("Call") { attempt { dial(phone, callee.value, video = false) } }
        val video = button("Video call") { attempt { dial(phone, callee.value, video = true) } }
        val signOut = button("Sign out") { signOut(phone) }
        showColumn(node, user, token, signIn, signOut, callee, audio, video, fullScreenButton())
    }

    override fun onStart() {
        super.onStart()
        // While a push rings, the client decides when to log in, because a login may end a call on another device.
        ringApp.signedInPhone?.client?.takeIf { it.calls.value.isEmpty() }?.let { attempt { it.login() } }
    }

    /** The first sign-in is tried before it is stored, so that the user can correct it. */
    private suspend fun signIn(node: String, user: String, token: String) {
        ringApp.phone?.awaitSignOut()
        if (ringApp.phone == null) {
            val client = Client(node, user) { token.ifEmpty { null } }
            try {
                withTimeoutOrNull(LOGIN_MS) { client.login() } ?: return toast("No connection")
            } finally {
                client.logout() // also ends the attempts of a login that has not succeeded
            }
        }
        ringApp.account.save(node, user, token)
        ringApp.startPhone()
        recreate()
    }

    /** The account goes first, so that neither [onStart] nor a push logs in during the sign-out. */
    private fun signOut(phone: Phone) {
        ringApp.account.signOut()
        attempt { phone.signOut() }
        recreate()
    }

    private suspend fun dial(phone: Phone, callee: String, video: Boolean) {
        // The login keeps trying, but a call must not begin long after the tap.
        withTimeoutOrNull(LOGIN_MS) { phone.client.login() } ?: return toast("No connection")
        phone.call(callee, video)
        startActivity(Intent(this, CallActivity::class.java))
    }

    /** Without the full-screen intent a locked phone shows only a notification. */
    private fun fullScreenButton() = button("Show calls on the lock screen") {
        startActivity(Intent(Settings.ACTION_MANAGE_APP_USE_FULL_SCREEN_INTENT, Uri.parse("package:$packageName")))
    }.apply {
        val allowed = Build.VERSION.SDK_INT < Build.VERSION_CODES.UPSIDE_DOWN_CAKE ||
            checkNotNull(getSystemService(NotificationManager::class.java)).canUseFullScreenIntent()
        if (allowed) visibility = View.GONE
    }

    private fun attempt(action: suspend () -> Unit) = CoroutineScope(mainExecutor.asCoroutineDispatcher()).launch {
        try {
            action()
        } catch (e: RingfleetException) {
            toast(e.message)
        }
    }

    private fun toast(text: String?) = Toast.makeText(applicationContext, text, Toast.LENGTH_LONG).show()
}
