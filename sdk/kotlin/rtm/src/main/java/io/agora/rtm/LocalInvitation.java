package io.agora.rtm;

/** An invitation as its caller sees it. */
public interface LocalInvitation {
    String getCalleeId();

    String getContent();

    /** At most 8,192 bytes of UTF-8. Set it before the invitation is sent. */
    void setContent(String content);

    String getChannelId();

    /** At most 64 bytes of UTF-8. Set it before the invitation is sent. */
    void setChannelId(String channelId);

    String getResponse();

    /** Returns a number of {@link RtmStatusCode.LocalInvitationState}. */
    int getState();
}
