package io.agora.rtm;

/** These options have no effect, because nodes store no messages. */
public class SendMessageOptions {
    public boolean enableOfflineMessaging;
    public boolean enableHistoricalMessaging;
}
