package io.agora.rtm;

import java.util.List;

/** ringfleet has no channels. This type lets existing code compile, and its methods fail with the code 1. */
public abstract class RtmChannel {
    public abstract String getId();

    public abstract void join(ResultCallback<Void> callback);

    /** This method succeeds, so that cleanup code continues. */
    public abstract void leave(ResultCallback<Void> callback);

    public abstract void sendMessage(RtmMessage message, ResultCallback<Void> callback);

    public void sendMessage(RtmMessage message, SendMessageOptions options, ResultCallback<Void> callback) {
        sendMessage(message, callback);
    }

    public abstract void getMembers(ResultCallback<List<RtmChannelMember>> callback);

    public void release() {}
}
