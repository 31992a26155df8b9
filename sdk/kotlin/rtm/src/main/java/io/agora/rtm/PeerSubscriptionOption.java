package io.agora.rtm;

/** The argument of {@link RtmClient#queryPeersBySubscriptionOption}. */
public interface PeerSubscriptionOption {
    int ONLINE = 0;
}
