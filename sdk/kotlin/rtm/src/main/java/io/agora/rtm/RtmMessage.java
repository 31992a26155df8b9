package io.agora.rtm;

/** A text of up to 32,768 bytes, or up to about 24,000 raw bytes. {@link RtmClient#createMessage} creates one. */
public class RtmMessage {
    private final long receivedAt;
    private String text = "";
    private byte[] rawMessage;

    public RtmMessage(long receivedAt) {
        this.receivedAt = receivedAt;
    }

    /** Returns the text, or the description of a raw message. */
    public String getText() {
        return text;
    }

    public void setText(String text) {
        setRawMessage(null, text);
    }

    /** Returns null for a text message. */
    public byte[] getRawMessage() {
        return rawMessage;
    }

    public void setRawMessage(byte[] rawMessage) {
        setRawMessage(rawMessage, "");
    }

    public void setRawMessage(byte[] rawMessage, String description) {
        this.rawMessage = rawMessage;
        this.text = description == null ? "" : description;
    }

    public int getMessageType() {
        return rawMessage == null ? RtmMessageType.TEXT : RtmMessageType.RAW;
    }

    /** Returns the time on the receiving device, in milliseconds since 1970. */
    public long getServerReceivedTs() {
        return receivedAt;
    }

    /** Returns false, because nodes store no messages. */
    public boolean isOfflineMessage() {
        return false;
    }
}
