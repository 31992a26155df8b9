package io.agora.rtm;

/** The argument of {@link RtmClient#queryPeersBySubscriptionOption}. */
public interface PeerSubscriptionOption {
    int ONLINE = 0;

    /** @deprecated Use {@link #ONLINE}, which is the name in the old SDK. */
    @Deprecated
    int ONLINE_STATUS = ONLINE;
}
