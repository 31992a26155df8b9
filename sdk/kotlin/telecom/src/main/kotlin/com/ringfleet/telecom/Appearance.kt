package com.ringfleet.telecom

/**
 * The icon and the texts of the notifications. Android translates the buttons itself.
 *
 * @property icon the resource id of the small icon.
 * @property incomingCalls the name of a channel in the system's settings, like [ongoingCalls] and [missedCalls].
 * @property connecting the title of the service's notification while no call is in progress.
 */
public class Appearance @JvmOverloads constructor(
    public val icon: Int = android.R.drawable.sym_action_call,
    public val incomingCalls: String = "Incoming calls",
    public val ongoingCalls: String = "Calls in progress",
    public val missedCalls: String = "Missed calls",
    public val connecting: String = "Connecting",
    public val onHold: String = "On hold",
    public val missedCall: String = "Missed call",
)
