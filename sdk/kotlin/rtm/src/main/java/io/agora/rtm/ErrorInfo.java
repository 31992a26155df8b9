package io.agora.rtm;

/** Why a method has failed. Each method has its own codes in {@link RtmStatusCode}. */
public class ErrorInfo {
    private final int errorCode;
    private final String errorDescription;

    public ErrorInfo(int errorCode) {
        this(errorCode, "");
    }

    public ErrorInfo(int errorCode, String errorDescription) {
        this.errorCode = errorCode;
        this.errorDescription = errorDescription;
    }

    public int getErrorCode() {
        return errorCode;
    }

    public String getErrorDescription() {
        return errorDescription;
    }

    /** It has the format of the old SDK, because apps compare it with a text. */
    @Override
    public String toString() {
        return "RTM ERROR " + errorCode + " " + errorDescription;
    }
}
