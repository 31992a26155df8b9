export interface RequestOptions {
  /** Aborts the request. Without a signal, a request is aborted after 15 s. */
  signal?: AbortSignal;
}
