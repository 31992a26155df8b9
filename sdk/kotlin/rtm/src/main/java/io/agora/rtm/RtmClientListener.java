package io.agora.rtm;

import java.util.Map;

/** The events of a client. Versions of the old SDK differ in these methods, so all of them are optional. */
public interface RtmClientListener {
    /** The numbers are in {@link RtmStatusCode.ConnectionState} and {@link RtmStatusCode.ConnectionChangeReason}. */
    default void onConnectionStateChanged(int state, int reason) {}

    default void onMessageReceived(RtmMessage message, String peerId) {}

    /** The client reconnects when it gets a new token from {@link RtmClient#renewToken}. */
    default void onTokenExpired() {}

    /** The token expires soon, by default in a minute. */
    default void onTokenPrivilegeWillExpire() {}

    /** The numbers are in {@link PeerOnlineState}. */
    default void onPeersOnlineStatusChanged(Map<String, Integer> peersStatus) {}

    /** It is never called. */
    default void onImageMessageReceivedFromPeer(RtmImageMessage message, String peerId) {}

    /** It is never called. */
    default void onFileMessageReceivedFromPeer(RtmFileMessage message, String peerId) {}

    /** It is never called. */
    default void onMediaUploadingProgress(RtmMediaOperationProgress progress, long requestId) {}

    /** It is never called. */
    default void onMediaDownloadingProgress(RtmMediaOperationProgress progress, long requestId) {}
}
