package io.agora.rtm.jni;

/** The result of {@link io.agora.rtm.RtmClient#setRtmServiceContext}, which never fails. */
public enum SET_RTM_SERVICE_CONTEXT_ERR_CODE {
    SET_RTM_SERVICE_CONTEXT_ERR_OK,
    SET_RTM_SERVICE_CONTEXT_ERR_FAILURE;

    /** Returns a number of {@link io.agora.rtm.RtmStatusCode.SetRtmServiceContextError}. */
    public int swigValue() {
        return ordinal();
    }
}
