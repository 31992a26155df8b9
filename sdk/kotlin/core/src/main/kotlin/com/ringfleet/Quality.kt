package com.ringfleet

/** Whether an app can use a microphone, from the best state to the worst. */
public enum class MicrophoneState {
    OK,

    /** The user has not answered the request for permission. */
    WAITING,

    /** No microphone can be opened. */
    MISSING,

    /** The app does not have the permission. */
    BLOCKED,
}

/** Why an open microphone gives no sound. With [NO_SIGNAL] it delivers only zeros. */
public enum class MicrophoneSilence { NO_SIGNAL, SYSTEM_MUTED }

/** Whether the sound of a call has a trouble (docs/apps/quality.md). */
public enum class Quality { GOOD, POOR }

/** Why the quality is poor, the worst reason first. With [INCOMING_LOSS] it is this user who hears badly. */
public enum class QualityReason { MICROPHONE, INCOMING_LOSS, OUTGOING_LOSS, DELAY }

/**
 * The statistics of the connection to one user since the last report.
 *
 * @property received how many audio packets have arrived from that user.
 * @property lost how many audio packets from that user were lost.
 * @property outgoingLoss the percentage of this side's packets that the user has last reported as lost.
 * @property roundTripMs is 0 unless it was measured since the last report.
 * @property isRelayed whether the media passes through a TURN server.
 * @property concealed the percentage of the played sound that the decoder has made up for lost or late packets.
 * @property isOutgoingLossRepeated whether [outgoingLoss] is no new measurement. It is then ignored.
 */
public class MediaStats @JvmOverloads constructor(
    public val received: Long = 0,
    public val lost: Long = 0,
    public val outgoingLoss: Int = 0,
    public val roundTripMs: Long = 0,
    public val isRelayed: Boolean = false,
    public val concealed: Int = 0,
    public val isOutgoingLossRepeated: Boolean = false,
)
