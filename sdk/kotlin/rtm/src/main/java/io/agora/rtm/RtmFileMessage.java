package io.agora.rtm;

/** It has no instances. It lets listeners compile that name it. */
public interface RtmFileMessage {}
