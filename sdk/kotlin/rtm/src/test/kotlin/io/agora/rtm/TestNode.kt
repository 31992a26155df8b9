package io.agora.rtm

import java.io.File
import java.io.IOException
import java.net.InetAddress
import java.net.ServerSocket
import java.net.URI
import java.nio.file.Files
import java.util.Base64
import java.util.concurrent.TimeUnit
import javax.crypto.Mac
import javax.crypto.spec.SecretKeySpec
import org.junit.rules.ExternalResource

/** A real node on loopback with tokens and Agora's device policy. Its binary is TEST_NODE, or is built here. */
class TestNode(private vararg val flags: String) : ExternalResource() {
    private val folder = Files.createTempDirectory("ringfleet-kotlin").toFile()

    // These ports are below the ephemeral range, so the kernel gives them to no other socket while the node is down.
    private val ports by lazy {
        (31_200..31_999).shuffled().asSequence().filter(::isFree).take(3).map { "127.0.0.1:$it" }.toList()
    }
    private lateinit var process: Process
    private var key = "0123456789abcdef0123456789abcdef"

    val url get() = "ws://${ports[0]}"

    fun token(user: String, seconds: Int = 3_600): String {
        fun encode(bytes: ByteArray) = Base64.getUrlEncoder().withoutPadding().encodeToString(bytes)
        val claims = """{"sub":"$user","aud":"ringfleet","exp":${System.currentTimeMillis() / 1_000 + seconds}}"""
        val text = listOf("""{"alg":"HS256"}""", claims).joinToString(".") { encode(it.toByteArray()) }
        val mac = Mac.getInstance("HmacSHA256").apply { init(SecretKeySpec(key.toByteArray(), algorithm)) }
        return "$text.${encode(mac.doFinal(text.toByteArray()))}"
    }

    /** Restarts the node with another key, so that it refuses all earlier tokens. */
    fun replaceKey() {
        process.destroyForcibly().waitFor()
        key += "0"
        before()
    }

    override fun before() {
        val secret = File(folder, "secret").apply { writeText(key) }
        val command = listOf(binary, "--client-address", ports[0], "--admin-address", ports[1]) +
            listOf("--peer-address", ports[2], "--gossip-address", "off", "--api-address", "off") +
            listOf("--auth", "jwt", "--token-secret-file", secret.path, "--device-policy", "single") + flags
        val log = File(folder, "log")
        process = ProcessBuilder(command).directory(folder).redirectErrorStream(true).redirectOutput(log).start()
        val deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1)
        while (!isReady()) {
            val exited = process.waitFor(50, TimeUnit.MILLISECONDS)
            check(!exited && System.nanoTime() < deadline) { "the node does not start: ${log.readText()}" }
        }
    }

    override fun after() {
        process.destroyForcibly().waitFor()
        folder.deleteRecursively()
    }

    private fun isFree(port: Int) =
        runCatching { ServerSocket(port, 1, InetAddress.getLoopbackAddress()).close() }.isSuccess

    private fun isReady() = try {
        URI("http://${ports[1]}/readyz").toURL().readText()
        true
    } catch (_: IOException) {
        false
    }

    private companion object {
        val binary: String by lazy {
            System.getenv("TEST_NODE") ?: File("target/node").absolutePath.also {
                val build = ProcessBuilder("go", "build", "-o", it, "./cmd/node").directory(File("../../.."))
                    .redirectErrorStream(true).start()
                val output = build.inputStream.reader().readText()
                check(build.waitFor() == 0) { output }
            }
        }
    }
}
