package com.ringfleet.internal

import com.ringfleet.Push
import org.junit.Assert.assertEquals
import org.junit.Assert.assertNotNull
import org.junit.Assert.assertNull
import org.junit.Test

/**
 * The SDK reads and writes these formats itself, because Android 7 lacks the classes for them, or has classes that
 * behave differently.
 */
class TextTest {
    @Test
    fun `JSON keeps every character`() {
        val json = Json.of("text" to (Char.MIN_VALUE..Char.MAX_VALUE).joinToString("") + "😀")
        assertEquals(json, Json.parse(String(json.toString().toByteArray())))
    }

    @Test
    fun `JSON may have spaces, escapes and any type`() {
        val json = checkNotNull(Json.parse(""" { "a" : [ 1.5e1 , null , "\u00e9\/\b" ] , "n":"18" , "o":{ } } """))
        assertEquals(listOf(15.0, null, "é/\b"), json.fields["a"])
        assertEquals(18, json.long("n"))
        assertEquals("", json.string("o"))
    }

    @Test
    fun `a malformed text is no JSON`() {
        val whole = """{"a":[1,true,{"b":"\u00e9\n"}],"c":null}"""
        assertNotNull(Json.parse(whole))
        whole.indices.forEach { assertNull(Json.parse(whole.take(it))) }
        listOf("[]", "{} x", """{"a":1 "b":2}""", """{"a":"\uzzzz"}""", """{"a":""" + "[".repeat(100_000)).forEach {
            assertNull(Json.parse(it))
        }
    }

    @Test
    fun `lengths are in bytes of UTF-8`() {
        assertNull(textProblem("é中😀", maxBytes = 9))
        assertNotNull(textProblem("é中😀", maxBytes = 8))
        assertNotNull(textProblem("😀".take(1), maxBytes = 8))
        assertEquals("é中", repairText("é中😀", maxBytes = 8))
        assertEquals("\ufffd\ufffd😀", repairText("\u0000\ud83d😀", maxBytes = 10))
    }

    @Test
    fun `the UUID of a call is the one of the protocol's example`() {
        assertEquals("08f4bac9-4c92-42d7-84f4-a8bfd42be5c8", callUuidOf("13qbliacib1dfh7kl2vt8av5p0").toString())
        assertNull(callUuidOf("nonsense"))
    }

    @Test
    fun `the time of a push may have a fraction and a zone`() {
        fun time(text: String) = Push.parse(mapOf("expires_at" to text)).expiresAtMs
        assertEquals(1_800_000_000_000, time("2027-01-15T08:00:00Z"))
        assertEquals(1_800_000_000_500, time("2027-01-15T09:00:00.5+01:00"))
        assertEquals(1_800_000_000_123, time("2027-01-15T08:00:00.123456789Z"))
        assertNull(time("tomorrow"))
    }
}
