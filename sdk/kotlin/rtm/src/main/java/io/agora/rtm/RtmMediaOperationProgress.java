package io.agora.rtm;

/** This type has no instances. It exists so that listeners that name it still compile. */
public interface RtmMediaOperationProgress {}
