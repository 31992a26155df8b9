package io.agora.rtm;

/** The results of {@link RtmMessage#getMessageType}. Only texts and raw messages exist. */
public interface RtmMessageType {
    int UNDEFINED = 0;
    int TEXT = 1;
    int RAW = 2;
    int FILE = 3;
    int IMAGE = 4;
}
