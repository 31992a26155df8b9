// The targets of a notification's buttons. They are not exported, so no other app can answer or end a call.

package com.ringfleet.telecom

import android.app.Activity
import android.content.BroadcastReceiver
import android.content.Context
import android.content.Intent
import android.os.Bundle

/** Answers and opens the app's screen. It is an activity because a notification's receiver may not start one. */
internal class AnswerActivity : Activity() {
    override fun onCreate(savedInstanceState: Bundle?) {
        super.onCreate(savedInstanceState)
        AndroidCalls.current?.run {
            coordinator.answer(intent.callKey)
            startActivity(notifications.screenIntent())
        }
        finish()
    }
}

/** Declines or hangs up. */
internal class EndReceiver : BroadcastReceiver() {
    override fun onReceive(context: Context, intent: Intent) {
        AndroidCalls.current?.coordinator?.end(intent.callKey)
    }
}

private val Intent.callKey: String get() = identifier.orEmpty()
