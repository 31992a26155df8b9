/* eslint-disable @typescript-eslint/no-explicit-any -- listeners of any arguments, as Node.js declares them */

/** The part of Node's EventEmitter that applications on agora-rtm-sdk use. Events maps names to listeners. */
export interface NodeEmitter<Events> {
  on<E extends keyof Events>(event: E, listener: Events[E]): this;
  once<E extends keyof Events>(event: E, listener: Events[E]): this;
  off(event: keyof Events, listener: (...args: any[]) => any): this;
  addListener<E extends keyof Events>(event: E, listener: Events[E]): this;
  removeListener(event: keyof Events, listener: (...args: any[]) => any): this;
  removeAllListeners(event?: keyof Events): this;
  emit(event: keyof Events, ...args: any[]): boolean;
  listeners(event: keyof Events): ((...args: any[]) => any)[];
  rawListeners(event: keyof Events): ((...args: any[]) => any)[];
  listenerCount(event: keyof Events): number;
}

interface Listener {
  (this: unknown, ...args: any[]): unknown;
  /** The listener that was passed to `once`. */
  listener?: Listener;
}

/** Returns the methods of an emitter, to be assigned to an object. added is called for each new listener. */
export function newNodeEmitter<Events>(added?: () => void): NodeEmitter<Events> {
  let all = new Map<string, Listener[]>();
  const get = (event: string): Listener[] => all.get(event) || [];
  const on = function (this: unknown, event: string, listener: Listener) {
    all.set(event, get(event).concat(listener));
    added?.();
    return this;
  };
  const off = function (this: unknown, event: string, listener: Listener) {
    const list = get(event);
    const last = list.map((l) => l === listener || l.listener === listener).lastIndexOf(true);
    all.set(
      event,
      list.filter((_, i) => i !== last),
    );
    return this;
  };
  return {
    on,
    addListener: on,
    off,
    removeListener: off,
    once(this: unknown, event: string, listener: Listener) {
      const once: Listener = function (...args) {
        off(event, once);
        return listener.apply(this, args);
      };
      once.listener = listener;
      return on.call(this, event, once);
    },
    removeAllListeners(event?: string) {
      if (event) all.delete(event);
      else all = new Map();
      return this;
    },
    emit(event: string, ...args: any[]) {
      const list = get(event);
      list.forEach((listener) => listener.apply(this, args));
      return list.length > 0;
    },
    listeners: (event: string) => get(event).map((l) => l.listener || l),
    rawListeners: get,
    listenerCount: (event: string) => get(event).length,
  } as unknown as NodeEmitter<Events>;
}
