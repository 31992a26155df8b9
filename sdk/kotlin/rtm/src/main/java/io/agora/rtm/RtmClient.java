package io.agora.rtm;

import com.ringfleet.rtm.RingfleetRtm;
import io.agora.rtm.jni.SET_RTM_SERVICE_CONTEXT_ERR_CODE;
import java.util.Map;
import java.util.Set;

/** One device of one user. */
public abstract class RtmClient {
    public static final int LOG_FILTER_OFF = 0;
    public static final int LOG_FILTER_CRITICAL = 0x08;
    public static final int LOG_FILTER_ERROR = 0x0c;
    public static final int LOG_FILTER_WARNING = 0x0e;
    public static final int LOG_FILTER_INFO = 0x0f;

    /**
     * Creates a client.
     *
     * @param context is not used.
     * @param appId the address of a node, such as {@code wss://ring.example.com}. It may remain an app id if
     *     {@link RingfleetRtm#setAddress} was called.
     * @throws Exception if there is no valid address. It is checked, because existing code catches it.
     */
    public static RtmClient createInstance(Object context, String appId, RtmClientListener listener) throws Exception {
        return RingfleetRtm.createClient(appId, listener);
    }

    /** Has no effect, because the address decides which nodes the client uses. */
    public static SET_RTM_SERVICE_CONTEXT_ERR_CODE setRtmServiceContext(RtmServiceContext context) {
        return SET_RTM_SERVICE_CONTEXT_ERR_CODE.SET_RTM_SERVICE_CONTEXT_ERR_OK;
    }

    public static String getSdkVersion() {
        return "ringfleet";
    }

    /** Logs in. The token is a JWT whose subject is the user, or null for a node in development mode. */
    public abstract void login(String token, String userId, ResultCallback<Void> callback);

    public abstract void logout(ResultCallback<Void> callback);

    /** Logs out, and stops all events. */
    public abstract void release();

    public abstract void renewToken(String token, ResultCallback<Void> callback);

    public abstract RtmCallManager getRtmCallManager();

    /** A user whose state the node does not know counts as online, because an invitation may still arrive. */
    public abstract void queryPeersOnlineStatus(Set<String> peerIds, ResultCallback<Map<String, Boolean>> callback);

    /** Subscribes to at most 512 users. The client polls every 5 s, so it misses changes that last less than that. */
    public abstract void subscribePeersOnlineStatus(Set<String> peerIds, ResultCallback<Void> callback);

    public abstract void unsubscribePeersOnlineStatus(Set<String> peerIds, ResultCallback<Void> callback);

    public abstract void queryPeersBySubscriptionOption(Integer option, ResultCallback<Set<String>> callback);

    /** The nodes need {@code --peer-messages}. A message to an offline user fails, whatever the options say. */
    public abstract void sendMessageToPeer(
            String peerId, RtmMessage message, SendMessageOptions options, ResultCallback<Void> callback);

    public void sendMessageToPeer(String peerId, RtmMessage message, ResultCallback<Void> callback) {
        sendMessageToPeer(peerId, message, new SendMessageOptions(), callback);
    }

    public RtmMessage createMessage() {
        return createMessage("");
    }

    public RtmMessage createMessage(String text) {
        RtmMessage message = new RtmMessage(0);
        message.setText(text);
        return message;
    }

    public RtmMessage createMessage(byte[] rawMessage) {
        return createMessage(rawMessage, "");
    }

    public RtmMessage createMessage(byte[] rawMessage, String description) {
        RtmMessage message = new RtmMessage(0);
        message.setRawMessage(rawMessage, description);
        return message;
    }

    /** ringfleet has no channels, so the methods of the result fail. */
    public abstract RtmChannel createChannel(String channelId, RtmChannelListener listener);

    /** Has no effect. */
    public int setLogFile(String filePath) {
        return 0;
    }

    /** Has no effect. */
    public int setLogFilter(int filter) {
        return 0;
    }

    /** Has no effect. */
    public int setLogFileSize(int kilobytes) {
        return 0;
    }

    /** Has no effect. */
    public int setParameters(String parameters) {
        return 0;
    }
}
