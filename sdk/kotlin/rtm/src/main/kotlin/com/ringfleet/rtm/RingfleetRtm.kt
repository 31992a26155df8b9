package com.ringfleet.rtm

import com.ringfleet.Client
import io.agora.rtm.RtmClient
import io.agora.rtm.RtmClientListener

/** What the package `io.agora.rtm` needs beyond the old interface. */
public object RingfleetRtm {
    /**
     * The address of a node, for an app that goes on passing its app id to [RtmClient.createInstance], because the
     * media SDK needs the same id. Set it before that call.
     */
    @JvmStatic
    @Volatile
    public var address: String? = null

    /** Implements [RtmClient.createInstance]. */
    @JvmStatic
    public fun createClient(appId: String?, listener: RtmClientListener?): RtmClient {
        val url = requireNotNull(appId?.takeIf { "://" in it } ?: address) {
            "pass the address of a ringfleet node instead of the app id, or call RingfleetRtm.setAddress() first"
        }
        Client(url) // throws for a malformed address
        return RtmClientImpl(url, listener)
    }
}
