import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'network.dart';

/// The network of phones and of the Dart VM. It honors [HttpOverrides], for example for a private certificate.
final class SystemNetwork implements Network {
  /// A longer response does not come from a node.
  static const _maxBodyBytes = 65536;

  @override
  NodeSocket connect(Uri url, String protocol, void Function(SocketEvent) onEvent) =>
      _Socket(onEvent).._open(url, protocol);

  @override
  Future<({int status, String body})> request(String method, Uri url, {String body = '', required Duration timeout}) {
    final client = HttpClient();
    return _exchange(client, method, url, body).timeout(timeout).whenComplete(() => client.close(force: true));
  }

  Future<({int status, String body})> _exchange(HttpClient client, String method, Uri url, String body) async {
    final bytes = utf8.encode(body);
    final request = await client.openUrl(method, url)
      ..contentLength = bytes.length
      ..add(bytes);
    final response = await request.close();
    final received = <int>[];
    await for (final chunk in response) {
      received.addAll(chunk);
      if (received.length > _maxBodyBytes) throw const HttpException('the response is too long');
    }
    return (status: response.statusCode, body: utf8.decode(received, allowMalformed: true));
  }
}

final class _Socket implements NodeSocket {
  _Socket(this._onEvent);

  final void Function(SocketEvent) _onEvent;

  /// Each socket has its own HTTP client, because closing that client is the only way to abort an upgrade.
  final _http = HttpClient();
  WebSocket? _socket;
  var _closed = false;

  void _open(Uri url, String protocol) {
    Future.sync(
      () => WebSocket.connect(
        '$url',
        protocols: [protocol],
        compression: CompressionOptions.compressionOff,
        customClient: _http,
      ),
    ).then(_opened, onError: _failed).whenComplete(() => _http.close(force: true));
  }

  void _opened(WebSocket socket) {
    _socket = socket;
    socket.done.ignore();
    socket.listen(
      (Object? message) {
        if (message is String) _onEvent(SocketReceived(message));
      },
      onError: _failed,
      onDone: () => _end(SocketClosed(code: socket.closeCode, detail: socket.closeReason ?? '')),
    );
    _closed ? socket.close(WebSocketStatus.normalClosure).ignore() : _onEvent(const SocketOpened());
  }

  void _failed(Object error) =>
      _end(SocketClosed(detail: _describe(error), status: error is WebSocketException ? error.httpStatusCode : null));

  static String _describe(Object error) => switch (error) {
    // The exception's own text names the local port, which readers mistake for the node's port.
    SocketException(:final osError?) => '${osError.message}; check the address, the network, and that the node runs',
    HandshakeException(:final osError?) when osError.message.contains('WRONG_VERSION_NUMBER') =>
      'the server does not use TLS; write ws:// instead of wss://',
    _ => '$error',
  };

  void _end(SocketClosed event) {
    if (_closed) return;
    close();
    _onEvent(event);
  }

  @override
  void send(String text) {
    if (!_closed && _socket?.readyState == WebSocket.open) _socket?.add(text);
  }

  @override
  void close() {
    if (_closed) return;
    _closed = true;
    _http.close(force: true);
    _socket?.close(WebSocketStatus.normalClosure).ignore();
  }
}
