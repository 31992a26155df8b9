package com.example.ring

import android.app.Application
import android.content.Context
import java.util.UUID

val Context.ringApp: RingApp get() = applicationContext as RingApp

/** Owns the one phone of the process, because a push may start the process without an activity. */
class RingApp : Application() {
    val account by lazy { Account(this) }

    /** Null until the user has signed in. */
    var phone: Phone? = null
        private set

    /** The phone outlives a sign-out, but must not log in then. */
    val signedInPhone: Phone? get() = phone?.takeIf { account.isSignedIn }

    override fun onCreate() {
        super.onCreate()
        startPhone()
    }

    fun startPhone() {
        if (phone == null && account.isSignedIn) phone = Phone(this, account)
    }
}

/** The stored sign-in. */
class Account(context: Context) {
    private val stored = context.getSharedPreferences("account", Context.MODE_PRIVATE)

    val node get() = stored.getString("node", null) ?: "ws://127.0.0.1:8080"
    val user get() = stored.getString("user", null).orEmpty()
    val token get() = stored.getString("token", null).orEmpty()
    val device = stored.getString("device", null) ?: UUID.randomUUID().toString()
    val isSignedIn get() = stored.getBoolean("signedIn", user.isNotEmpty())

    fun save(node: String, user: String, token: String) = stored.edit()
        .putString("node", node)
        .putString("user", user)
        .putString("token", token)
        .putString("device", device)
        .putBoolean("signedIn", true)
        .apply()

    fun signOut() = stored.edit().putBoolean("signedIn", false).remove("token").apply()
}
