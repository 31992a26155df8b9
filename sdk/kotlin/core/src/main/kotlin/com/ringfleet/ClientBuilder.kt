package com.ringfleet

import java.util.concurrent.Callable
import kotlinx.coroutines.runInterruptible

/** Creates a [Client] from Java. The constructor of [Client] explains the options. */
public class ClientBuilder(private vararg val urls: String) {
    private var user: String? = null
    private var device: String? = null
    private var callWaiting = false
    private var platform: Platform? = null
    private var token: Callable<String>? = null
    private var freshToken: Callable<String>? = null

    public fun user(user: String): ClientBuilder = apply { this.user = user }

    public fun device(device: String): ClientBuilder = apply { this.device = device }

    public fun callWaiting(enabled: Boolean): ClientBuilder = apply { callWaiting = enabled }

    public fun platform(platform: Platform): ClientBuilder = apply { this.platform = platform }

    /** The function runs on a background thread and may block. It is interrupted if its token is no longer needed. */
    public fun token(fetch: Callable<String>): ClientBuilder = apply { token = fetch }

    /** Runs instead of [token] if the last token expires soon or was refused. Set it if [token] has a cache. */
    public fun freshToken(fetch: Callable<String>): ClientBuilder = apply { freshToken = fetch }

    public fun build(): Client = Client(urls.toList(), user, device, callWaiting, platform ?: Platform(), provider())

    private fun provider(): TokenProvider? {
        val usual = token ?: freshToken ?: return null
        val fresh = freshToken ?: usual
        return TokenProvider { runInterruptible(block = (if (it == TokenRequest.LOGIN) usual else fresh)::call) }
    }
}
