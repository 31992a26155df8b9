import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'harness.dart';

/// One page in a headless Chromium, driven by the DevTools protocol.
final class Chromium {
  Chromium._(this._process, this._socket, this.log) : _replies = StreamIterator(_socket);

  /// [profile] is a new folder for the browser's files.
  static Future<Chromium> open(String url, String profile) async {
    final process = await Process.start('chromium', [
      '--headless',
      '--no-sandbox', // Root cannot have the sandbox, nor can most containers.
      '--disable-gpu',
      '--enable-logging=stderr',
      '--disable-background-networking',
      '--disable-component-update',
      '--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1',
      '--remote-debugging-port=0',
      '--user-data-dir=$profile',
      url,
    ]);
    final log = StringBuffer();
    process
      ..stdout.drain<void>().ignore()
      ..stderr.listen((bytes) => log.write(String.fromCharCodes(bytes)));
    try {
      String? page;
      await until(() async => (page = await _findPage('$log')) != null, () => log);
      return Chromium._(process, await WebSocket.connect(page!), log);
    } on Object {
      process.kill();
      rethrow;
    }
  }

  final Process _process;
  final WebSocket _socket;
  final StreamIterator<Object?> _replies;

  /// The browser's own output, which includes the page's console.
  final StringBuffer log;

  /// Returns the address of the page's DevTools socket, or null while the browser is starting.
  static Future<String?> _findPage(String log) async {
    final address = RegExp('DevTools listening on ws://([^/]+)/').firstMatch(log)?[1];
    if (address == null) return null;
    final http = HttpClient();
    try {
      final response = await (await http.getUrl(Uri.http(address, '/json'))).close();
      for (final target in jsonDecode(await utf8.decodeStream(response)) as List<Object?>) {
        if (target case {'type': 'page', 'webSocketDebuggerUrl': final String url}) return url;
      }
      return null;
    } finally {
      http.close(force: true);
    }
  }

  /// Waits until the page has a text.
  Future<void> shows(String text) => _waitFor('$_areas.some((area) => area.innerText.includes(${jsonEncode(text)}))');

  /// The body and the visible call screens, whose shadow roots are not part of the body's text.
  static const _areas = """
    [document.body, ...[...document.querySelectorAll('ringfleet-call')]
      .flatMap((screen) => screen.shadowRoot?.querySelector('[part=panel]:not([hidden])') ?? [])]""";

  /// Waits for a button whose text includes [name], and clicks it.
  Future<void> click(String name) => _waitFor("""
    $_areas.flatMap((area) => [...area.querySelectorAll('button')])
      .filter((button) => button.checkVisibility())
      .some((button) => button.innerText.includes(${jsonEncode(name)}) && (button.click(), true))""");

  Future<void> _waitFor(String expression) => until(() async {
    _socket.add(
      jsonEncode({
        'id': 1,
        'method': 'Runtime.evaluate',
        'params': {'expression': expression},
      }),
    );
    // No events are enabled, so the next message is the reply.
    if (!await _replies.moveNext()) throw StateError('Chromium has exited: $log');
    return switch (jsonDecode(_replies.current! as String)) {
      {'result': {'result': {'value': true}}} => true,
      _ => false,
    };
  }, () => expression);

  Future<void> close() async {
    _process.kill();
    await _process.exitCode;
    await _replies.cancel();
    _socket.close().ignore();
  }
}
