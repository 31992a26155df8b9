// The adapter through which the conformance suite drives this SDK (sdk/conformance/README.md).

import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:ringfleet/ringfleet.dart';

import 'device.dart';
import 'lines.dart';
import 'script.dart';
import 'tunneled.dart';

final _devices = <String, Device>{};

/// Null in a process with real clients.
Script? _script;

Future<void> main() async {
  emit('ready', {});
  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    final command = Command(jsonDecode(line) as Fields);
    final n = command.number('n');
    if (command.name == 'reset') {
      // The earlier clients stay silent, because nothing fires their timers or sockets any more.
      _devices.clear();
      _script = Script();
    } else if (command.flag('scripted')) {
      _script ??= Script();
    }
    final script = _script;
    if (script != null && await script.handle(command)) {
      emit('result', {'n': n});
    } else {
      unawaited(_handle(command).then((fields) => emit('result', {'n': n, ...fields})));
    }
    if (script == null) continue;
    await script.clock.advance();
    emit('idle', {'n': n});
  }
  await stdout.flush();
  exit(0); // Connections and timers would keep the process alive.
}

Future<Fields> _handle(Command command) async {
  final client = command.text('client');
  try {
    if (command.name != 'create') return await _devices[client]!.handle(command) ?? {};
    void emitForClient(String event, Fields fields) => emit(event, {'client': client, ...fields});
    final network = command.flag('tunnel') ? Tunneled() : _script?.network(emitForClient);
    _devices[client] = Device(command, emitForClient, network, _script?.clock);
    return {};
  } on RingfleetException catch (error) {
    return {
      'error': {'code': error.code.name, 'message': error.message, 'cause': error.cause},
    };
  }
}
