import 'dart:convert';
import 'dart:io';

import 'harness.dart';
import 'node.dart';

/// A real node whose pushes go to a local server in the place of FCM. It needs `openssl`.
///
/// The app `ios-voip` also uses FCM, because `dart:io` has no HTTP/2 for APNs. A ring has the same data in both.
final class PushNode {
  PushNode._(this._folder, this._provider, this._node) {
    _provider.listen(_serve);
  }

  static const _apps = ['android', 'ios-voip'];

  static Future<PushNode> start() async {
    final folder = await Directory.systemTemp.createTemp('ringfleet-push-');
    final [key, certificate, account, apps, secret] = [
      for (final name in ['key.pem', 'ca.pem', 'account.json', 'apps.yaml', 'secret']) File('${folder.path}/$name'),
    ];
    final made = await Process.run('openssl', [
      ...'req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1'.split(' '),
      ...['-keyout', key.path, '-out', certificate.path],
    ]);
    expect(made.exitCode, 0, '${made.stderr}');
    final context = SecurityContext()
      ..useCertificateChain(certificate.path)
      ..usePrivateKey(key.path);
    final provider = await HttpServer.bindSecure(InternetAddress.loopbackIPv4, 0, context);
    final url = 'https://127.0.0.1:${provider.port}';
    account.writeAsStringSync(
      jsonEncode({
        'type': 'service_account',
        'project_id': 'test',
        'client_email': 'test@example.com',
        'private_key': key.readAsStringSync(),
        'token_uri': '$url/token',
      }),
    );
    final settings = "provider: fcm, key-file: account.json, ca-file: ca.pem, url: '$url'";
    apps.writeAsStringSync('apps: ${[for (final name in _apps) '{name: $name, $settings}']}');
    secret.writeAsStringSync('0123456789abcdef' * 3);
    final node = await TestNode.start(
      flags: (address) => [
        ...['--push-apps-file', apps.path, '--store', '${folder.path}/store.db'],
        ...['--links-key-file', secret.path, '--links-url', 'http://$address'],
      ],
    );
    return PushNode._(folder, provider, node);
  }

  final Directory _folder;
  final HttpServer _provider;
  final TestNode _node;

  /// The data of the pushes that were not delivered yet, oldest first.
  final pushes = <Map<String, String>>[];

  String get url => _node.url;

  Future<void> _serve(HttpRequest request) async {
    final body = await utf8.decodeStream(request);
    final isLogin = request.uri.path == '/token';
    final Object? json = isLogin ? null : jsonDecode(body);
    if (json case {'message': {'data': final Map<String, Object?> data}}) pushes.add(data.cast());
    request.response
      ..headers.contentType = ContentType.json
      ..write(jsonEncode(isLogin ? {'access_token': 'test', 'expires_in': 3600} : {'name': 'sent'}))
      ..close().ignore();
  }

  Future<void> stop() async {
    await _provider.close(force: true);
    await _node.stop();
    await _folder.delete(recursive: true);
  }
}
