package io.agora.rtm;

import java.util.List;

/** ringfleet has no channels, so these methods are never called. */
public interface RtmChannelListener {
    default void onMemberCountUpdated(int memberCount) {}

    default void onAttributesUpdated(List<RtmChannelAttribute> attributes) {}

    default void onMessageReceived(RtmMessage message, RtmChannelMember fromMember) {}

    default void onImageMessageReceived(RtmImageMessage message, RtmChannelMember fromMember) {}

    default void onFileMessageReceived(RtmFileMessage message, RtmChannelMember fromMember) {}

    default void onMemberJoined(RtmChannelMember member) {}

    default void onMemberLeft(RtmChannelMember member) {}
}
