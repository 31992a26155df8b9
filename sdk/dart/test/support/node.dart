import 'dart:io';

import 'harness.dart';
import 'ports.dart';

/// A real node in development mode on loopback. `TEST_NODE` names its binary.
final class TestNode {
  TestNode._(this._process, this.url);

  /// [flags] gets the address for clients, and returns further flags.
  static Future<TestNode> start({List<String> Function(String address)? flags}) async {
    final binary = Platform.environment['TEST_NODE'] ?? (throw StateError('set TEST_NODE, or run "make dart"'));
    final locks = <ServerSocket>[];
    final [client, admin, peer] = [for (var i = 0; i < 3; i++) '127.0.0.1:${await reservePort(locks)}'];
    final process = await Process.start(binary, [
      ...['--client-address', client, '--admin-address', admin, '--peer-address', peer],
      ...['--gossip-address', 'off', '--api-address', 'off'],
      ...?flags?.call(client),
    ], includeParentEnvironment: false);
    final log = StringBuffer();
    process
      ..stdout.drain<void>().ignore()
      ..stderr.listen((bytes) => log.write(String.fromCharCodes(bytes)));
    try {
      await until(() => _isReady(admin), () => log);
    } on StateError {
      process.kill(ProcessSignal.sigkill);
      rethrow;
    } finally {
      await releasePorts(locks);
    }
    return TestNode._(process, 'ws://$client');
  }

  final Process _process;
  final String url;

  static Future<bool> _isReady(String admin) async {
    final http = HttpClient();
    try {
      return (await (await http.getUrl(Uri.http(admin, '/readyz'))).close()).statusCode == HttpStatus.ok;
    } on IOException {
      return false;
    } finally {
      http.close(force: true);
    }
  }

  Future<void> stop() {
    _process.kill(ProcessSignal.sigkill);
    return _process.exitCode;
  }
}
