import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'network.dart';

/// The time after which a tunnel asks again for an answer that is missing.
const _repeatAfter = Duration(seconds: 1);

/// How long a tunnel waits for a frame that another message has overtaken.
const _gapTime = Duration(seconds: 1);

/// These limit the frames that wait for an earlier frame. A further one counts as lost.
const _maxEarly = 1024;
const _maxEarlyLength = 1 << 20;

final _header = RegExp(r'(opened|frame|check|ack|close) (\S{1,32}) (\d{1,15}) (\d{1,15})(?: |$)');

/// Carries the connections of one client in a socket that belongs to your platform. Your server passes the messages to
/// a `TunnelServer`. Pass it as the client's `network`.
///
/// The socket may lose, repeat, delay and reorder messages. A missing message makes the client reconnect, and its calls
/// go on. docs/clients/protocol-tunnels.md has the rules.
final class TunnelClient implements Network {
  /// [send] sends a text to your server. While the socket is down, it should drop the text or throw.
  ///
  /// [links] requests the links of pushes, which do not pass through your socket.
  TunnelClient(void Function(String message) send, {Network? links, Clock? clock})
    : _send = send,
      _links = links ?? Network.system(),
      _clock = clock ?? Clock.system();

  final void Function(String message) _send;
  final Network _links;
  final Clock _clock;
  final _tunnels = <_Tunnel>{};

  /// Handles a text of the `TunnelServer`, and ignores any other text.
  void receive(String message) {
    final header = _header.matchAsPrefix(message);
    if (header == null) return;
    final (kind, id) = (header[1]!, header[2]!);
    final text = message.substring(header.end);
    if (kind == 'opened') {
      _tunnels.where((t) => t.request == id).firstOrNull?.open(text);
    } else if (_tunnels.where((t) => t.id == id).firstOrNull case final tunnel?) {
      tunnel.receive(kind, int.parse(header[3]!), int.parse(header[4]!), text);
    } else {
      _trySend('close $id 0 0 ');
    }
  }

  /// Reports that your socket has ended. The client then opens a new tunnel.
  void disconnected() {
    for (final tunnel in _tunnels.toList()) {
      tunnel.lose("the platform's socket has ended");
    }
  }

  @override
  NodeSocket connect(Uri url, String protocol, void Function(SocketEvent event) onEvent) {
    final tunnel = _Tunnel(this, onEvent);
    _tunnels.add(tunnel);
    return tunnel..ask();
  }

  @override
  Future<({int status, String body})> request(String method, Uri url, {String body = '', required Duration timeout}) =>
      _links.request(method, url, body: body, timeout: timeout);

  bool _trySend(String message) {
    try {
      _send(message);
      return true;
    } on Object {
      return false; // a closed sink throws an Error, and not an Exception
    }
  }
}

/// One connection of the client.
final class _Tunnel implements NodeSocket {
  _Tunnel(this._client, this._onEvent);

  final TunnelClient _client;
  final void Function(SocketEvent event) _onEvent;

  /// It only has to differ from the ids of earlier runs of the app, so it need not be secret.
  final request = [for (var i = 0; i < 2; i++) Random().nextInt(1 << 30).toRadixString(36)].join();

  /// It is null until the node has answered.
  String? id;
  var _sent = 0;
  var _received = 0;
  var _confirmed = 0;
  Timer? _timer;

  /// The number of frames that the node has sent.
  var _announced = 0;
  var _isClosing = false;

  /// The frames that wait for an earlier frame, by their number.
  final _early = <int, String>{};
  var _earlyLength = 0;
  Timer? _gap;

  @override
  void send(String text) {
    if (!_client._tunnels.contains(this)) return;
    _sent++;
    _awaitAnswer();
    if (!_post('frame', text)) _end("the platform's socket has refused a message");
  }

  @override
  void close() {
    if (_forget() && id != null) _post('close');
  }

  void open(String given) {
    if (id != null) return;
    id = given;
    _report(const SocketOpened());
  }

  void receive(String kind, int sent, int received, String text) {
    _confirmed = max(_confirmed, received);
    _announced = max(_announced, sent);
    if (kind == 'close') {
      _isClosing = true;
    } else if (kind == 'frame' && sent == _received + 1) {
      _pass(text);
    } else if (kind == 'frame' && sent > _received) {
      _hold(sent, text);
    }
    if (_received < _announced) {
      _gap ??= _client._clock.timer(_gapTime, () => _end('a message of the tunnel was lost'));
    } else if (_isClosing) {
      _end('the node has closed the tunnel');
    }
    if (kind == 'check') _post('ack');
  }

  /// Passes on the next frame, and those that have waited for it.
  void _pass(String next) {
    _gap?.cancel();
    _gap = null;
    String? frame = next;
    while (frame != null) {
      _received++;
      _report(SocketReceived(frame));
      frame = _early.remove(_received + 1);
      _earlyLength -= frame?.length ?? 0;
    }
  }

  void _hold(int number, String frame) {
    final isFull = _early.length == _maxEarly || _earlyLength + frame.length > _maxEarlyLength;
    if (isFull || _early.containsKey(number)) return;
    _early[number] = frame;
    _earlyLength += frame.length;
  }

  /// Asks the node for what is missing: the answer to the request, or the confirmation of the frames.
  void ask() {
    if (id != null && _confirmed >= _sent) return;
    _awaitAnswer();
    _post(id == null ? 'open' : 'check');
  }

  /// Ends the tunnel, and tells only the client.
  void lose(String reason) {
    if (_forget()) _report(SocketClosed(detail: reason));
  }

  /// Ends the tunnel, and tells both the client and the node.
  void _end(String reason) {
    lose(reason);
    _post('close');
  }

  /// Returns false if the tunnel had already ended.
  bool _forget() {
    _timer?.cancel();
    _gap?.cancel();
    return _client._tunnels.remove(this);
  }

  bool _post(String kind, [String text = '']) => _client._trySend('$kind ${id ?? request} $_sent $_received $text');

  /// The client expects no event of a socket while it calls that socket.
  void _report(SocketEvent event) => scheduleMicrotask(() => _onEvent(event));

  void _awaitAnswer() {
    _timer ??= _client._clock.timer(_repeatAfter, () {
      _timer = null;
      ask();
    });
  }
}
