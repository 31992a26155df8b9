import 'dart:async';

import '../exception.dart';
import '../platform/network.dart';
import '../wire/checks.dart';
import '../wire/endings.dart';
import '../wire/ids.dart';
import 'scheduler.dart';

/// The addresses of the nodes. They are used in turn, beginning with a random one.
final class Addresses {
  Addresses(this._urls) : _next = jitter(_urls.length);

  final List<Uri> _urls;
  int _next;
}

/// One attempt to connect, and then the connection that it has made.
///
/// A machine that has vanished does not answer at all, so the attempt opens further sockets while the earlier sockets
/// stay. The socket that opens first wins. No callback is called after [close].
final class Dialer {
  Dialer(
    this._network,
    this._scheduler,
    this._addresses, {
    required this.isFirstLogin,
    required this.isActive,
    required this.onOpen,
    required this.onText,
    required this.onLost,
  }) : startedAt = _scheduler.now;

  /// The cause of the error for an upgrade that the server in front of the node has answered with 401.
  static const http401 = 'HTTP_401';

  static const _protocol = 'ringfleet.v1.json';
  static const _openAnotherMs = 2000;

  /// The statuses with which a node or a proxy says that another node may take the client.
  static const _temporary = {429, 502, 503, 504};

  final Network _network;
  final Scheduler _scheduler;
  final Addresses _addresses;
  final int startedAt;

  /// A first login is not repeated, so it tries all addresses before it fails.
  final bool isFirstLogin;

  /// An active client also tries the same address again, because a load balancer may choose another node.
  final bool Function() isActive;
  final void Function(int afterMs) onOpen;
  final void Function(String text) onText;
  final void Function(RingfleetException error, Ending? ending) onLost;

  final _sockets = <NodeSocket>{};
  NodeSocket? _open;
  Timer? _another;
  Duration? _retryAfter;
  var _tried = 0;

  bool get isOpen => _open != null;

  bool get _hasUntried => _tried < _addresses._urls.length;

  /// Opens a socket to the next address.
  void dial() {
    final index = _addresses._next++;
    final url = _addresses._urls[index % _addresses._urls.length];
    final began = _scheduler.now;
    late final NodeSocket socket;
    socket = _network.connect(url, _protocol, (event) {
      if (!_sockets.contains(socket)) return;
      switch (event) {
        case SocketOpened():
          _addresses._next = index + 1;
          _closeAll(except: socket);
          onOpen(_scheduler.now - began);
        case SocketReceived(:final text):
          if (isOpen) onText(text);
        case SocketClosed():
          _sockets.remove(socket);
          _closed(url, event);
      }
    });
    _sockets.add(socket);
    _tried++;
    _another?.cancel();
    if (_hasUntried || isActive()) _another = _scheduler.after(_openAnotherMs, dial);
  }

  void send(String text) => _open?.send(text);

  void close() => _closeAll();

  void _closeAll({NodeSocket? except}) {
    _another?.cancel();
    _open = except;
    for (final socket in _sockets.difference({except})) {
      _sockets.remove(socket);
      socket.close();
    }
  }

  void _closed(Uri url, SocketClosed event) {
    if (Ending.from(event.code) case final ending? when isOpen) {
      return onLost(RingfleetException(ending.name, 'the node ended the connection: ${event.detail}'), ending);
    }
    if (isOpen) return onLost(_unreachable('the connection to $url was lost', event.detail), null);
    if (event.retryAfter case final wait? when wait > (_retryAfter ?? Duration.zero)) _retryAfter = wait;
    if (_hasUntried && (isFirstLogin || _temporary.contains(event.status))) return dial();
    if (_sockets.isNotEmpty) return;
    if (event.status == 401) {
      final error = RingfleetException(ErrorCode.unauthorized, '$url answers with HTTP status 401', cause: http401);
      return onLost(error, Ending.unauthorized);
    }
    final detail = switch (event.status) {
      404 when url.path == connectPath => 'the server there answers 404; use the client port of a node',
      404 => 'the path of a node is $connectPath',
      _ => event.detail,
    };
    onLost(_unreachable('no node answers at $url', detail, _retryAfter), null);
  }

  static RingfleetException _unreachable(String what, String why, [Duration? retryAfter]) =>
      RingfleetException(ErrorCode.unreachable, why.isEmpty ? what : '$what: $why', retryAfter: retryAfter);
}
