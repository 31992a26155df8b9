package com.example.ring

import android.Manifest
import android.app.Activity
import android.app.NotificationManager
import android.content.Intent
import android.net.Uri
import android.os.Build
import android.os.Bundle
import android.provider.Settings
import android.widget.Button
import android.widget.EditText
import android.widget.LinearLayout
import android.widget.TextView
import android.widget.Toast
import com.ringfleet.Call
import com.ringfleet.RingfleetException
import kotlinx.coroutines.MainScope
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.flow.collectLatest
import kotlinx.coroutines.launch

/** Calls a user, and shows the oldest call. A real app joins the media when that call is active. */
class MainActivity : Activity() {
    private val scope = MainScope()
    private lateinit var status: TextView
    private val call: Call? get() = ringApp.client.calls.value.firstOrNull()

    override fun onCreate(savedInstanceState: Bundle?) {
        super.onCreate(savedInstanceState)
        val coordinator = ringApp.coordinator
        val callee = EditText(this).apply { hint = "User" }
        status = TextView(this)
        val views = listOf(
            status,
            callee,
            button("Call") { dial(callee.text.toString()) },
            button("Answer") { call?.let { coordinator.answer(it.key) } },
            button("Hang up") { call?.let { coordinator.end(it.key) } },
        )
        val layout = LinearLayout(this).apply { orientation = LinearLayout.VERTICAL }
        views.forEach { layout.addView(it) }
        setContentView(layout)
        askForPermissions()
        onNewIntent(intent)
    }

    override fun onNewIntent(intent: Intent) {
        super.onNewIntent(intent)
        this.intent = intent
        if (intent.action == ANSWER) ringApp.coordinator.answer(intent.data?.schemeSpecificPart.orEmpty())
    }

    override fun onStart() {
        super.onStart()
        ringApp.coordinator.setForeground(true)
        // If a push has opened this screen, the client decides when to log in, because a login may end another call.
        if (call == null && intent.data == null) scope.launch { showErrors { ringApp.client.login() } }
        scope.launch {
            ringApp.client.calls.collectLatest { calls ->
                status.text = "No call"
                calls.firstOrNull()?.let { call -> call.changes.collect { status.text = "${call.displayName}: $it" } }
            }
        }
    }

    override fun onStop() {
        scope.coroutineContext.cancelChildren()
        ringApp.coordinator.setForeground(false)
        super.onStop()
    }

    private fun dial(callee: String) = scope.launch {
        showErrors {
            ringApp.client.login()
            ringApp.coordinator.start(ringApp.client.call(callee))
        }
    }

    /** Without the full-screen intent a locked phone shows only a notification. */
    private fun askForPermissions() {
        if (call != null || Build.VERSION.SDK_INT < Build.VERSION_CODES.TIRAMISU) return
        requestPermissions(arrayOf(Manifest.permission.POST_NOTIFICATIONS), 0)
        if (Build.VERSION.SDK_INT < Build.VERSION_CODES.UPSIDE_DOWN_CAKE) return
        if (getSystemService(NotificationManager::class.java).canUseFullScreenIntent()) return
        startActivity(Intent(Settings.ACTION_MANAGE_APP_USE_FULL_SCREEN_INTENT, Uri.parse("package:$packageName")))
    }

    private fun button(label: String, action: () -> Unit) = Button(this).apply {
        text = label
        setOnClickListener { showErrors(action) }
    }

    private inline fun showErrors(action: () -> Unit) = try {
        action()
    } catch (e: RingfleetException) {
        Toast.makeText(this, e.message, Toast.LENGTH_LONG).show()
    }
}
