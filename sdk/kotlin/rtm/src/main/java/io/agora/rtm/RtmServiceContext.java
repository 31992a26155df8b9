package io.agora.rtm;

/** The argument of {@link RtmClient#setRtmServiceContext}. It has no effect. */
public class RtmServiceContext {
    public int areaCode = RtmAreaCode.AREA_CODE_GLOB;

    public interface RtmAreaCode {
        int AREA_CODE_CN = 1;
        int AREA_CODE_NA = 2;
        int AREA_CODE_EU = 4;
        int AREA_CODE_AS = 8;
        int AREA_CODE_JP = 16;
        int AREA_CODE_IN = 32;
        int AREA_CODE_GLOB = -1;
    }
}
