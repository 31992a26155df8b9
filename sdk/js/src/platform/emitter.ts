/** A set of listeners for each event of E, which maps names to the arguments of the listeners. */
export interface Emitter<E> {
  on<K extends keyof E>(event: K, listener: (...args: E[K] & unknown[]) => void): () => void;
  emit<K extends keyof E>(event: K, ...args: E[K] & unknown[]): void;
  /** Calls the listeners at once. Use it only at the start of a microtask, because they may call the client. */
  emitNow<K extends keyof E>(event: K, ...args: E[K] & unknown[]): void;
  has(event: keyof E): boolean;
}

/**
 * Listeners are called in order, in later microtasks. An error in a listener becomes an unhandled rejection, and the
 * other listeners are still called.
 */
export function emitter<E>(): Emitter<E> {
  const all: { [K in keyof E]?: Set<(...args: E[K] & unknown[]) => void> } = {};
  return {
    on(event, listener) {
      const listeners = all[event] || (all[event] = new Set());
      const entry: typeof listener = (...args) => {
        listener(...args);
      };
      listeners.add(entry);
      return () => {
        listeners.delete(entry);
      };
    },
    emit(event, ...args) {
      const listeners = all[event];
      if (listeners)
        listeners.forEach((entry) => {
          void Promise.resolve().then(() => {
            if (listeners.has(entry)) entry(...args);
          });
        });
    },
    emitNow(event, ...args) {
      const listeners = all[event];
      // The promise turns an error of a listener into an unhandled rejection.
      for (const entry of Array.from(listeners ?? [])) void new Promise(() => listeners!.has(entry) && entry(...args));
    },
    has: (event) => !!all[event] && all[event].size > 0,
  };
}
