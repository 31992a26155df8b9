// Starts a node, and runs Dart with the given arguments. The node's address is the compile-time constant URL.

import 'dart:io';

import 'node.dart';

Future<void> main(List<String> arguments) async {
  final node = await TestNode.start();
  try {
    final dart = await Process.start(Platform.resolvedExecutable, [
      '-DURL=${node.url}',
      ...arguments,
    ], mode: ProcessStartMode.inheritStdio);
    exitCode = await dart.exitCode;
  } finally {
    await node.stop();
  }
}
