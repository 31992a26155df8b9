import 'network_io.dart' if (dart.library.js_interop) 'network_web.dart';

/// The WebSockets and HTTP requests of a client.
abstract interface class Network {
  /// Uses `dart:io`, or the browser on the web.
  factory Network.system() = SystemNetwork;

  /// Begins to open a WebSocket with a subprotocol.
  ///
  /// [onEvent] must not be called before this method has returned. The client ignores it after [NodeSocket.close].
  NodeSocket connect(Uri url, String protocol, void Function(SocketEvent event) onEvent);

  /// Sends an HTTP request, and throws an [Exception] if no response arrives. The client stops waiting after
  /// [timeout], so the request should be aborted then.
  Future<({int status, String body})> request(String method, Uri url, {String body = '', required Duration timeout});
}

/// A WebSocket to a node. Its methods do not throw.
abstract interface class NodeSocket {
  /// Sends one text message. It is only called after [SocketOpened].
  void send(String text);

  /// Closes the socket after the messages that were sent, or gives up opening it.
  void close();
}

/// An event of a [NodeSocket].
sealed class SocketEvent {
  const SocketEvent();
}

/// The upgrade has succeeded.
final class SocketOpened extends SocketEvent {
  const SocketOpened();
}

/// A text message has arrived.
final class SocketReceived extends SocketEvent {
  const SocketReceived(this.text);

  final String text;
}

/// The socket has closed, or could not be opened. No event follows.
final class SocketClosed extends SocketEvent {
  const SocketClosed({this.code, this.detail = '', this.status, this.retryAfter});

  /// The code of the node's close frame.
  final int? code;

  /// The text of the close frame, or the platform's description of the failure.
  final String detail;

  /// The HTTP status of a refused upgrade, if the platform reveals it.
  final int? status;

  /// The header `Retry-After` of a refused upgrade, if the platform reveals it.
  final Duration? retryAfter;
}
