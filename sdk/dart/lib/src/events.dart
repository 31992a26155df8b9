import 'dart:async';

/// The source of a broadcast stream.
///
/// Each event gets a microtask of its own. A [StreamController] would queue events for each subscription, and so lose
/// the order between different streams and futures.
final class Events<T> {
  Events({this.onListen});

  /// Called when a subscription begins or resumes.
  final void Function()? onListen;

  final _listeners = <MultiStreamController<T>>{};
  var _closed = false;

  late final Stream<T> stream = Stream.multi(isBroadcast: true, (listener) {
    if (_closed) return unawaited(listener.close());
    _listeners.add(listener);
    listener
      ..onCancel = (() => _listeners.remove(listener))
      ..onResume = onListen;
    onListen?.call();
  });

  bool get hasListener => _listeners.isNotEmpty;

  /// Whether a subscription takes events now, without buffering them.
  bool get hasActiveListener => _listeners.any((listener) => !listener.isPaused);

  void add(T event) => scheduleMicrotask(() => addNow(event));

  /// Calls the listeners before it returns. An exception of a listener goes to the listener's zone.
  void addNow(T event) {
    for (final listener in [..._listeners]) {
      listener.addSync(event);
    }
  }

  /// Sends an event to each listener that is not in [served], and adds these listeners to [served].
  void addOnce(Set<Object> served, T Function() event) {
    for (final listener in [..._listeners]) {
      if (!served.add(listener)) continue;
      final value = event();
      scheduleMicrotask(() {
        if (_listeners.contains(listener)) listener.addSync(value);
      });
    }
  }

  /// Ends the stream after the events that were added.
  void close() => scheduleMicrotask(() {
    _closed = true;
    final listeners = [..._listeners];
    _listeners.clear();
    for (final listener in listeners) {
      listener.closeSync();
    }
  });
}
