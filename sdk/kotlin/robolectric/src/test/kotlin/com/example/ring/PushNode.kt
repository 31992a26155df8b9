package com.example.ring

import com.ringfleet.internal.Json
import java.io.File
import java.net.InetAddress
import java.net.ServerSocket
import java.nio.file.Files
import java.util.concurrent.ConcurrentLinkedQueue
import okhttp3.mockwebserver.Dispatcher
import okhttp3.mockwebserver.MockResponse
import okhttp3.mockwebserver.MockWebServer
import okhttp3.mockwebserver.RecordedRequest
import okhttp3.tls.HandshakeCertificates
import okhttp3.tls.HeldCertificate
import org.junit.rules.ExternalResource

/** A real node on loopback, whose pushes go to a local server in the place of FCM. Its binary is TEST_NODE. */
class PushNode : ExternalResource() {
    private val folder = Files.createTempDirectory("ringfleet-android").toFile()
    private val loopback = InetAddress.getByName("127.0.0.1")

    /** The links need the port in advance. On 127.0.0.1 another listener could take it before the node does. */
    private val address = ServerSocket(0, 1, InetAddress.getByName("127.0.0.2")).use { "127.0.0.2:${it.localPort}" }
    private val fcm = MockWebServer()
    private lateinit var process: Process

    val url = "ws://$address"
    val pushes = ConcurrentLinkedQueue<Map<String, String>>()

    override fun before() {
        startFcm()
        File(folder, "secret").writeText("0123456789abcdef".repeat(3))
        val flags = "--client-address $address --admin-address 127.0.0.1:0 --peer-address 127.0.0.1:0 " +
            "--gossip-address off --api-address off --push-apps-file apps.yaml --links-key-file secret " +
            "--links-url http://$address --ice-servers turn:127.0.0.1:3478 --turn-secret-file secret --ice-relay-only"
        val log = File(folder, "log")
        process = ProcessBuilder(listOf(System.getenv("TEST_NODE")) + flags.split(" "))
            .directory(folder).redirectErrorStream(true).redirectOutput(log).start()
        poll("the node") { (url in log.readText()).also { check(process.isAlive, log::readText) } }
    }

    override fun after() {
        process.destroyForcibly().waitFor()
        fcm.close()
        folder.deleteRecursively()
    }

    private fun startFcm() {
        val certificates = HandshakeCertificates.Builder().heldCertificate(key).build()
        fcm.useHttps(certificates.sslSocketFactory(), tunnelProxy = false)
        fcm.dispatcher = object : Dispatcher() {
            override fun dispatch(request: RecordedRequest): MockResponse {
                val data = Json.parse(request.body.readUtf8())?.child("message")?.child("data")
                if (data != null) pushes += data.fields.mapValues { "${it.value}" }
                val body = if (data == null) """{"access_token":"test","expires_in":3600}""" else """{"name":"sent"}"""
                return MockResponse().setHeader("Content-Type", "application/json").setBody(body)
            }
        }
        fcm.start(loopback, 0)
        val base = "https://127.0.0.1:${fcm.port}"
        val account = Json.of("type" to "service_account", "project_id" to "test", "client_email" to "a@example.com") +
            Json.of("private_key" to key.privateKeyPkcs8Pem(), "token_uri" to "$base/token")
        File(folder, "account.json").writeText("$account")
        File(folder, "ca.pem").writeText(key.certificatePem())
        File(folder, "apps.yaml")
            .writeText("apps: [{name: android, provider: fcm, key-file: account.json, ca-file: ca.pem, url: '$base'}]")
    }

    private companion object {
        val key = HeldCertificate.Builder().rsa2048().addSubjectAlternativeName("127.0.0.1").build()
    }
}

fun poll(what: String, condition: () -> Boolean) {
    val deadline = System.nanoTime() + 60_000_000_000
    while (!condition()) {
        check(System.nanoTime() < deadline) { "timed out waiting for $what" }
        Thread.sleep(5)
    }
}
