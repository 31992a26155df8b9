import 'dart:async';
import 'dart:js_interop';

import 'network.dart';

/// The network of a browser.
final class SystemNetwork implements Network {
  @override
  NodeSocket connect(Uri url, String protocol, void Function(SocketEvent) onEvent) => _Socket(url, protocol, onEvent);

  @override
  Future<({int status, String body})> request(
    String method,
    Uri url, {
    String body = '',
    required Duration timeout,
  }) async {
    final options = _RequestInit(
      method: method,
      body: body.isEmpty ? null : body,
      signal: _abortAfter(timeout.inMilliseconds),
    );
    try {
      final response = await _fetch('$url', options).toDart;
      return (status: response.status, body: (await response.text().toDart).toDart);
    } on Object catch (error) {
      throw Exception('$method failed: $error'); // JavaScript's errors are not Dart exceptions.
    }
  }
}

final class _Socket implements NodeSocket {
  _Socket(Uri url, String protocol, void Function(SocketEvent) onEvent) {
    // The browser calls its listeners outside of the app's zone.
    final emit = Zone.current.bindUnaryCallbackGuarded(onEvent);
    void received(_MessageEvent event) {
      if (event.data.isA<JSString>()) emit(SocketReceived((event.data as JSString).toDart));
    }

    try {
      _socket = _WebSocket('$url', protocol)
        ..onopen = ((JSAny _) => emit(const SocketOpened())).toJS
        ..onmessage = received.toJS
        ..onclose = ((_CloseEvent event) => emit(SocketClosed(code: event.code, detail: event.reason))).toJS;
    } on Object catch (error) {
      // For example, an https page may not open ws://.
      scheduleMicrotask(() => onEvent(SocketClosed(detail: '$error')));
    }
  }

  _WebSocket? _socket;

  @override
  void send(String text) => _socket?.send(text);

  @override
  void close() => _socket?.close();
}

@JS('WebSocket')
extension type _WebSocket._(JSObject _) implements JSObject {
  external factory _WebSocket(String url, String protocol);

  external set onopen(JSFunction listener);
  external set onmessage(JSFunction listener);
  external set onclose(JSFunction listener);
  external void send(String text);
  external void close();
}

extension type _MessageEvent(JSObject _) implements JSObject {
  external JSAny? get data;
}

extension type _CloseEvent(JSObject _) implements JSObject {
  external int get code;
  external String get reason;
}

extension type _RequestInit._(JSObject _) implements JSObject {
  external factory _RequestInit({String method, String? body, JSObject signal});
}

extension type _Response(JSObject _) implements JSObject {
  external int get status;
  external JSPromise<JSString> text();
}

@JS('fetch')
external JSPromise<_Response> _fetch(String url, _RequestInit options);

@JS('AbortSignal.timeout')
external JSObject _abortAfter(int milliseconds);
