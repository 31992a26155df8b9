package io.agora.rtm;

/**
 * Sends and answers invitations. A method call that breaks a rule changes nothing, and fails with a code of {@link
 * RtmStatusCode.InvitationApiCallError}.
 */
public abstract class RtmCallManager {
    /** An invitation that comes before the first listener waits for it. */
    public abstract void setEventListener(RtmCallEventListener listener);

    public abstract LocalInvitation createLocalInvitation(String calleeId);

    /**
     * The callback is called when the node has accepted or rejected the send. After a rejection the invitation is idle
     * again.
     */
    public abstract void sendLocalInvitation(LocalInvitation invitation, ResultCallback<Void> callback);

    public abstract void cancelLocalInvitation(LocalInvitation invitation, ResultCallback<Void> callback);

    /** Begin the call on {@code onRemoteInvitationAccepted}, because the caller may have canceled meanwhile. */
    public abstract void acceptRemoteInvitation(RemoteInvitation invitation, ResultCallback<Void> callback);

    /** A response that is too long is cut, so that the refusal is not lost. */
    public abstract void refuseRemoteInvitation(RemoteInvitation invitation, ResultCallback<Void> callback);
}
