package io.agora.rtm;

/** Gets the result of a method, once. */
public interface ResultCallback<T> {
    void onSuccess(T responseInfo);

    void onFailure(ErrorInfo errorInfo);
}
