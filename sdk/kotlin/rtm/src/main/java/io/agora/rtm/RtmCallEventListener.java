package io.agora.rtm;

/** The events of invitations. Each invitation ends with exactly one of accepted, refused, canceled and failure. */
public interface RtmCallEventListener {
    /** It always comes before accepted and refused. */
    void onLocalInvitationReceivedByPeer(LocalInvitation invitation);

    void onLocalInvitationAccepted(LocalInvitation invitation, String response);

    void onLocalInvitationRefused(LocalInvitation invitation, String response);

    void onLocalInvitationCanceled(LocalInvitation invitation);

    /** The codes are in {@link RtmStatusCode.LocalInvitationError}. */
    void onLocalInvitationFailure(LocalInvitation invitation, int errorCode);

    void onRemoteInvitationReceived(RemoteInvitation invitation);

    void onRemoteInvitationAccepted(RemoteInvitation invitation);

    void onRemoteInvitationRefused(RemoteInvitation invitation);

    /** The caller has canceled, or another device of the user has answered. */
    void onRemoteInvitationCanceled(RemoteInvitation invitation);

    /** The codes are in {@link RtmStatusCode.RemoteInvitationError}. */
    void onRemoteInvitationFailure(RemoteInvitation invitation, int errorCode);
}
