// The conformance suite runs calls through tunnels. These tests have the faults of a socket.

import 'package:ringfleet/platform.dart';

import 'support/harness.dart';
import 'support/scripted.dart';

final class _Scripted {
  _Scripted() {
    socket = tunnels.connect(Uri(), '', (event) {
      _log.add(switch (event) {
        SocketOpened() => 'opened',
        SocketReceived(:final text) => 'message $text',
        SocketClosed() => 'closed',
      });
    });
    request = _log.removeLast();
  }

  final _clock = ScriptedNode().clock;

  /// The sent messages, and the events of the tunnel.
  final _log = <String>[];
  bool isUp = true;
  late final tunnels = TunnelClient(_send, clock: _clock);
  late final NodeSocket socket;
  late final String request;

  void _send(String message) => isUp ? _log.add(message.trim()) : throw StateError('the chat is down');

  Future<List<String>> after(int seconds) async {
    await _clock.advance(Duration(seconds: seconds));
    final lines = _log.toList();
    _log.clear();
    return lines;
  }

  Future<List<String>> receive(List<String> messages) {
    messages.forEach(tunnels.receive);
    return after(0);
  }
}

Future<_Scripted> _open() async {
  final s = _Scripted();
  final opened = 'opened ${s.request.split(' ')[1]} 0 0';
  expect(await s.receive(['$opened T', '$opened U']), ['opened']);
  return s;
}

void tunnelTests() {
  const nothing = <String>[];

  test('tunnel: it repeats its request, and ignores other answers', () async {
    final s = _Scripted();
    expect(await s.receive(['opened other 0 0 S', '', 'frame', 'later T 0 0 ', 'frame T x 0 ']), nothing);
    s.isUp = false;
    expect(await s.after(1), nothing);
    s.isUp = true;
    expect(await s.after(1), [s.request]);
  });

  test('tunnel: it ignores duplicates, and answers checks', () async {
    final s = await _open();
    expect(await s.after(1), nothing);
    expect(await s.receive(['frame T 1 0 a b', 'frame T 1 0 a b']), ['message a b']);
    expect(await s.receive(['check T 1 0 ']), ['ack T 0 1']);
  });

  test('tunnel: it asks for its last frame until the node has confirmed it', () async {
    final s = await _open();
    s.socket.send('hang up');
    expect(await s.after(2), ['frame T 1 0 hang up', 'check T 1 0', 'check T 1 0']);
    await s.receive(['ack T 0 1 ', 'ack T 0 0 ']);
    expect(await s.after(1), nothing);
  });

  test('tunnel: it puts frames in order, also behind a check or a close', () async {
    final s = await _open();
    expect(await s.receive(['frame T 3 0 c', 'check T 3 0 ', 'frame T 2 0 b']), ['ack T 0 0']);
    expect(await s.receive(['frame T 1 0 a']), ['message a', 'message b', 'message c']);
    expect(await s.after(1), nothing);
    expect(await s.receive(['close T 4 0 ']), nothing);
    expect(await s.receive(['frame T 4 0 d']), ['close T 0 4', 'message d', 'closed']);
    expect(await s.after(1), nothing);
  });

  test('tunnel: it holds a limited number and size of early frames', () async {
    for (final (length, held) in [(1, 1024), (1 << 18, 4)]) {
      final s = await _open();
      await s.receive([for (var n = 2; n <= held + 2; n++) 'frame T $n 0 ${'x' * length}']);
      expect((await s.receive(['frame T 1 0 a'])).length, held + 1);
    }
  });

  test('tunnel: it ends a second after a loss', () async {
    for (final message in ['frame T 2 0 second', 'check T 1 0 ', 'ack T 1 0 ', 'close T 1 0 ']) {
      final s = await _open();
      await s.receive([message]);
      expect(await s.after(1), ['close T 0 0', 'closed'], message);
      expect(await s.receive(['frame T 1 0 late']), ['close T 0 0'], message);
    }
  });

  test('tunnel: it ends at a close', () async {
    final s = await _open();
    expect(await s.receive(['close T 0 0 ']), ['close T 0 0', 'closed']);
  });

  test('tunnel: it ends with its socket, and when the socket refuses a frame', () async {
    final (ended, refusing) = (await _open(), await _open());
    ended.tunnels.disconnected();
    refusing.isUp = false;
    refusing.socket.send('refused');
    expect(await ended.after(1), ['closed']);
    expect(await refusing.after(1), ['closed']);
  });
}
