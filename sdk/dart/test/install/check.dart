// Installs both packages outside the checkout from a git URL, and runs the first program of docs/dart.md on the Dart VM
// and in Chromium.

import 'dart:convert';
import 'dart:io';

import '../support/harness.dart';
import '../support/node.dart';
import '../support/scripted.dart';

/// Runs the manual's program, then the old API, and then an HTTP request. The request tells the test what was printed.
const _program = r'''
import 'dart:async';

import 'package:agora_rtm/agora_rtm.dart';
import 'package:ringfleet/ringfleet.dart';

import 'ring.dart' as ring;

Future<void> main() async {
  final lines = <String>[];
  try {
    await runZoned(ring.main, zoneSpecification: ZoneSpecification(print: (_, _, _, line) => lines.add(line)));
    final old = await AgoraRtmClient.createInstance('NODE');
    old.onConnectionStateChanged = (state, reason) => lines.add('state $state');
    await old.login(null, 'carol');
    await old.release();
    lines.add(Push.parse({'invitation': '13qbliacib1dfh7kl2vt8av5p0'}).callUuid);
  } catch (error) {
    lines.add('$error');
  }
  await Push.parse({'decline_url': 'REPORT'}).decline(lines.join('\n'));
}
''';

const _call = 'alice calls: lunch?\nbob says yes\n';

Future<void> main(List<String> filters) async {
  final folder = await Directory.systemTemp.createTemp('ringfleet-dart-');
  final app = await Directory('${folder.path}/app').create();
  final server = await HttpServer.bind(InternetAddress.loopbackIPv4, 0);
  final origin = 'http://127.0.0.1:${server.port}';
  final reports = <String>[];
  final log = StringBuffer();
  server.listen((request) async {
    final response = request.response;
    log.writeln('${request.method} ${request.uri}');
    switch (request.uri.path) {
      case '/report':
        reports.add(await utf8.decodeStream(request));
      case '/main.js':
        response
          ..headers.contentType = ContentType('text', 'javascript')
          ..add(await File('${app.path}/main.js').readAsBytes());
      default:
        response
          ..headers.contentType = ContentType.html
          ..write('<!doctype html><meta charset="utf-8"><script src="main.js"></script>');
    }
    await response.close();
  });
  final node = await TestNode.start();
  final environment = {'PUB_CACHE': '${folder.path}/cache'};
  Future<Object?> dart(List<String> arguments) => _run(Platform.resolvedExecutable, arguments, app.path, environment);

  final repository = await _publish(folder.path);
  final [ringfleet, agoraRtm] = [..._blocks('yaml')];
  void write(String name, String text) => File('${app.path}/$name').writeAsStringSync(text);
  Future<void> install(String dependencies) {
    final local = dependencies.replaceAll(RegExp(r'url: \S+'), 'url: file://$repository');
    write('pubspec.yaml', 'name: app\nenvironment:\n  sdk: ^3.8.0\n$local');
    return dart(['pub', 'get', '--offline']);
  }

  write('ring.dart', _blocks('dart').first.replaceAll('ws://localhost:8080', node.url));
  write('main.dart', _program.replaceFirst('NODE', node.url).replaceFirst('REPORT', '$origin/report'));

  test("the manual's program makes a call on the VM, and exits by itself", () async {
    await install(ringfleet);
    expect(await dart(['ring.dart']), _call);
  });

  test('both packages work in Chromium', () async {
    await install(agoraRtm);
    await install(agoraRtm + ringfleet.replaceFirst('dependencies', 'dependency_overrides'));
    await dart(['compile', 'js', '-O2', '--no-source-maps', '--output', 'main.js', 'main.dart']);
    final chromium = await Process.start('chromium', [
      '--headless',
      '--no-sandbox', // Root cannot have the sandbox, nor can most containers.
      '--disable-gpu',
      '--enable-logging=stderr',
      '--disable-background-networking',
      '--disable-component-update',
      '--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1',
      '--remote-debugging-port=0', // It keeps a headless browser running.
      '--user-data-dir=${folder.path}/chromium',
      origin,
    ]);
    chromium.stdout.drain<void>().ignore();
    chromium.stderr.listen((bytes) => log.write(String.fromCharCodes(bytes)));
    try {
      await until(() => reports.isNotEmpty, () => log);
    } finally {
      chromium.kill();
      await chromium.exitCode;
    }
    expect(reports, ['${_call}state 2\nstate 3\nstate 1\n$callUuid']);
  });

  await runTests(filters);
  await node.stop();
  await server.close(force: true);
  // Chromium's helpers may still write into their folder.
  await until(() => folder.delete(recursive: true).then((_) => true, onError: (_) => false));
}

/// Returns the manual's code blocks in one language.
Iterable<String> _blocks(String language) {
  final page = File('../../docs/dart.md').readAsStringSync();
  return RegExp('```$language\n(.*?)```', dotAll: true).allMatches(page).map((match) => match[1]!);
}

/// Commits the working copy of the SDK to a new repository, and returns its path.
Future<String> _publish(String folder) async {
  final repository = '$folder/ringfleet';
  await _run('git', ['init', '--quiet', repository], folder);
  final git = [
    '--git-dir',
    '$repository/.git',
    '--work-tree',
    '.',
    '-c',
    'user.name=test',
    '-c',
    'user.email=test@test',
  ];
  await _run('git', [...git, 'add', 'sdk/dart'], '../..');
  await _run('git', [...git, 'commit', '--quiet', '--no-gpg-sign', '--message', 'test'], '../..');
  return repository;
}

/// Returns what the program has printed.
Future<Object?> _run(String program, List<String> arguments, String folder, [Map<String, String>? environment]) async {
  final result = await Process.run(program, arguments, workingDirectory: folder, environment: environment);
  expect(result.exitCode, 0, '$program ${arguments.join(' ')}\n${result.stdout}${result.stderr}');
  return result.stdout;
}
