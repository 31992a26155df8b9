package com.ringfleet.telecom

import android.content.ComponentName
import android.content.Context
import android.net.Uri
import android.os.Bundle
import android.telecom.PhoneAccount
import android.telecom.PhoneAccountHandle
import android.telecom.TelecomManager
import android.telecom.VideoProfile
import com.ringfleet.Call

internal const val CALL_KEY = "com.ringfleet.telecom.CALL_KEY"

/**
 * Telecom asks `TelephonyManager.isEmergencyNumber` about each address, whatever its scheme. That check ignores
 * letters, so the users `112` and `room112` would match. It never matches an address with a host.
 */
internal val Call.telecomAddress: Uri
    get() = Uri.fromParts(PhoneAccount.SCHEME_SIP, if ('@' in peer) peer else "$peer@ringfleet.invalid", null)
internal val Call.videoState: Int
    get() = if (isVideo) VideoProfile.STATE_BIDIRECTIONAL else VideoProfile.STATE_AUDIO_ONLY

/** The app's account at Telecom. Telecom answers its requests through [TelecomService]. */
internal class Account(context: Context) {
    private val handle = PhoneAccountHandle(ComponentName(context, TelecomService::class.java), "ringfleet")

    /** It registers at the first call, so that the app still starts on a device without Telecom. */
    private val manager by lazy {
        val video = PhoneAccount.CAPABILITY_VIDEO_CALLING or PhoneAccount.CAPABILITY_SUPPORTS_VIDEO_CALLING
        val account = PhoneAccount.builder(handle, context.applicationInfo.loadLabel(context.packageManager))
            .setCapabilities(PhoneAccount.CAPABILITY_SELF_MANAGED or video)
            .addSupportedUriScheme(PhoneAccount.SCHEME_SIP)
        checkNotNull(context.getSystemService(TelecomManager::class.java))
            .apply { registerPhoneAccount(account.build()) }
    }

    fun addIncoming(call: Call) {
        val extras = keyOf(call).apply {
            putParcelable(TelecomManager.EXTRA_INCOMING_CALL_ADDRESS, call.telecomAddress)
            putInt(TelecomManager.EXTRA_INCOMING_VIDEO_STATE, call.videoState)
        }
        manager.addNewIncomingCall(handle, extras)
    }

    fun addOutgoing(call: Call) {
        val extras = Bundle().apply {
            putParcelable(TelecomManager.EXTRA_PHONE_ACCOUNT_HANDLE, handle)
            putInt(TelecomManager.EXTRA_START_CALL_WITH_VIDEO_STATE, call.videoState)
            putBundle(TelecomManager.EXTRA_OUTGOING_CALL_EXTRAS, keyOf(call))
        }
        manager.placeCall(call.telecomAddress, extras)
    }

    private fun keyOf(call: Call) = Bundle().apply { putString(CALL_KEY, call.key) }
}
