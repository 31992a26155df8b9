import 'dart:async';

import 'package:ringfleet/platform.dart';

import '../support/fakes.dart';
import 'lines.dart';

typedef _Response = ({int status, String body});

/// The fake clock and the fake network of scripted clients. The runner moves the clock and plays the network.
final class Script {
  final clock = FakeClock();
  final _sockets = <void Function(SocketEvent event)>[];
  final _requests = <Completer<_Response>>[];

  Network network(Emit emit) =>
      _Network(this, (event, fields) => emit(event, {...fields, 'at': clock.sinceStart.inMilliseconds}));

  /// Carries out a command of the clock or the network. Returns false for any other command.
  Future<bool> handle(Command command) async {
    void deliver(SocketEvent event) => _sockets[command.number('socket') - 1](event);
    final status = command.number('status');
    switch (command.name) {
      case 'reset':
        break;
      case 'advance':
        await clock.advance(command.duration('ms') ?? Duration.zero);
      case 'sleep':
        clock.sleep(command.duration('ms') ?? Duration.zero);
      case 'opened':
        deliver(const SocketOpened());
      case 'received':
        deliver(SocketReceived(command.text('text')));
      case 'closed':
        deliver(
          SocketClosed(code: command.number('code'), status: status, retryAfter: command.duration('retryAfterMs')),
        );
      case 'responded' when status == 0:
        _requests[command.number('request') - 1].completeError(Exception('the network has failed'));
      case 'responded':
        _requests[command.number('request') - 1].complete((status: status, body: command.text('body')));
      default:
        return false;
    }
    return true;
  }
}

final class _Network implements Network {
  _Network(this._script, this._emit);

  final Script _script;
  final Emit _emit;

  @override
  NodeSocket connect(Uri url, String protocol, void Function(SocketEvent) onEvent) {
    final number = (_script._sockets..add(onEvent)).length;
    _emit('connect', {'socket': number, 'url': '$url'});
    return _Socket(number, _emit);
  }

  @override
  Future<_Response> request(String method, Uri url, {String body = '', required Duration timeout}) {
    final requests = _script._requests..add(Completer());
    _emit('request', {'request': requests.length, 'method': method, 'url': '$url'});
    return requests.last.future;
  }
}

final class _Socket implements NodeSocket {
  _Socket(this._number, this._emit);

  final int _number;
  final Emit _emit;

  @override
  void send(String text) => _emit('sent', {'socket': _number, 'text': text});

  @override
  void close() => _emit('close', {'socket': _number});
}
