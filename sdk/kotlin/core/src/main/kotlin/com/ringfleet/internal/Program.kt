package com.ringfleet.internal

import java.util.logging.Logger

/** What the client knows of the program that it runs in. */
internal object Program {
    /** Whether it is an app for Android, and not a program for the command line or a server. */
    val isApp = System.getProperty("java.vm.name") == "Dalvik"

    /**
     * Whether it has the module ringfleet-webrtc, whose media handles groups and joins. The module cannot say that
     * itself, because it first runs when a call begins, and the node must know it at the login.
     */
    val hasOwnMedia = runCatching {
        Class.forName("com.ringfleet.webrtc.CallMedia", false, Program::class.java.classLoader)
    }.isSuccess

    /** Tells the developer of a fault that the program may not be listening for. */
    fun warn(text: String) = Logger.getLogger("com.ringfleet").warning(text)
}
