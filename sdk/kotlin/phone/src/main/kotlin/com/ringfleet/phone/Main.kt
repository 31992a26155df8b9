// The phone of the media test (sdk/js/test/media). Its arguments are the node's address, the user and the CA's file.

package com.ringfleet.phone

import com.ringfleet.Call
import com.ringfleet.Client
import com.ringfleet.Platform
import com.ringfleet.Transport
import com.ringfleet.connect
import java.io.File
import okhttp3.OkHttpClient
import okhttp3.tls.HandshakeCertificates
import okhttp3.tls.decodeCertificatePem

fun main(args: Array<String>) {
    val (url, user, caFile) = args
    val ca = File(caFile).readText().decodeCertificatePem()
    val trust = HandshakeCertificates.Builder().addTrustedCertificate(ca).build()
    val http = OkHttpClient.Builder().sslSocketFactory(trust.sslSocketFactory(), trust.trustManager).build()
    val client = Client(url, user, platform = Platform(transport = Transport.okHttp(http)))
    val audio = Audio()

    fun talk(call: Call) {
        connect(call, opensEarly = true) { ToneConnection(audio, it) }
        call.endedAsync().thenRun { println("ended") }
    }

    client.isJoinable = true
    client.incoming.subscribe {
        talk(it)
        it.accept()
    }
    client.loginAsync().join()
    println("ready")
    for (line in generateSequence(::readlnOrNull)) {
        val call = client.calls.value.lastOrNull()
        when (line.substringBefore(' ')) {
            "call" -> talk(client.call(line.substringAfter(' ')))
            "hold" -> call?.hold(true)
            "resume" -> call?.hold(false)
            "hangup" -> call?.hangUp()
            else -> error("unknown command: $line")
        }
    }
    Runtime.getRuntime().halt(0) // the threads of libwebrtc would keep the process running
}
