package io.agora.rtm;

/** An invitation as its callee sees it. */
public interface RemoteInvitation {
    String getCallerId();

    String getContent();

    String getChannelId();

    String getResponse();

    /** At most 8,192 bytes of UTF-8. Set it before the invitation is accepted or refused. */
    void setResponse(String response);

    /** Returns a number of {@link RtmStatusCode.RemoteInvitationState}. */
    int getState();
}
