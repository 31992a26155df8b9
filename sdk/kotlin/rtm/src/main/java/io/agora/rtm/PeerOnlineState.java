package io.agora.rtm;

/** The values in {@link RtmClientListener#onPeersOnlineStatusChanged}. */
public interface PeerOnlineState {
    int ONLINE = 0;

    /** It is never reported. */
    int UNREACHABLE = 1;

    int OFFLINE = 2;
}
