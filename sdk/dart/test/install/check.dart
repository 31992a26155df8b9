// Runs each code block of docs/apps/dart.md. It installs the packages outside the checkout from a git URL, compiles the
// Flutter app, runs one program on the Dart VM and in Chromium, and lets the other program talk to the demo page.

import 'dart:convert';
import 'dart:io';

import '../support/chromium.dart';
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
  final blocks = [for (var i = 0; i < 6; i++) '${folder.path}/block-$i'];
  await _run('../../scripts/page-blocks', ['../../docs/apps/dart.md', ...blocks], '.');
  final [flutter, phone, ringfleet, ring, ringBrowser, agoraRtm] = [
    for (final block in blocks) File(block).readAsStringSync(),
  ];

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
  void write(String name, String text) => File('${app.path}/$name').writeAsStringSync(text);
  Future<void> install(String dependencies) {
    final local = dependencies.replaceAll(RegExp(r'url: \S+'), 'url: file://$repository');
    write('pubspec.yaml', 'name: app\nenvironment:\n  sdk: ^3.8.0\n$local');
    return dart(['pub', 'get', '--offline']);
  }

  write('ring.dart', ring.replaceAll('ws://localhost:8080', node.url));
  write('browser.dart', ringBrowser.replaceAll('ws://localhost:8080', node.url));
  write('main.dart', _program.replaceFirst('NODE', node.url).replaceFirst('REPORT', '$origin/report'));

  test("the manual's snippets install together, and its Flutter app compiles against the fakes", () async {
    final overrides = StringBuffer();
    for (final name in ['flutter', 'flutter_webrtc', 'flutter_callkit_incoming']) {
      Link('${folder.path}/$name/lib').createSync(Directory('fakes/$name').absolute.path, recursive: true);
      File('${folder.path}/$name/pubspec.yaml').writeAsStringSync('name: $name\nenvironment:\n  sdk: ^3.8.0\n');
      overrides.writeln('  $name: {path: ../$name}');
    }
    await install('${flutter}dependency_overrides:\n$overrides');
    // The snippet for signalling ends in its own overrides.
    await install('$flutter${_entries(agoraRtm)}${_entries(ringfleet)}$overrides');
    write('phone.dart', phone);
    await dart(['compile', 'kernel', 'phone.dart']);
  });

  test("the manual's program makes a call on the VM, and exits by itself", () async {
    await install(ringfleet);
    expect(await dart(['ring.dart']), _call);
  });

  test("the manual's second program and the demo page call each other", () async {
    await install(ringfleet);
    final page = await Chromium.open('${node.url.replaceFirst('ws', 'http')}/#bob', '${folder.path}/demo');
    final output = StringBuffer();
    Process? program;
    Future<void> start() async {
      program?.kill();
      await program?.exitCode;
      output.clear();
      program = await Process.start(Platform.resolvedExecutable, ['browser.dart'], workingDirectory: app.path)
        ..stdout.transform(utf8.decoder).listen(output.write)
        ..stderr.transform(utf8.decoder).listen(output.write);
    }

    Future<void> prints(String text) async {
      await until(() => '$output'.contains(text), () => output);
      output.clear();
    }

    Future<void> talk() async {
      await page.shows('“hello”');
      await prints('bob: {"webrtc":');
      await page.click('Hang up');
      await prints('HUNG_UP');
      await page.click('Close');
      await page.click('Clear');
    }

    try {
      await page.shows('bob: connected');
      await start();
      await page.shows('“lunch?”');
      await page.click('Accept');
      await talk();
      await page.click('Call alice');
      await talk();

      await start();
      await page.click('Decline');
      await prints('refused or canceled');
    } finally {
      program?.kill();
      await page.close();
    }
  });

  test('both packages work in Chromium', () async {
    await install(agoraRtm);
    await install(agoraRtm + _entries(ringfleet));
    await dart(['compile', 'js', '-O2', '--no-source-maps', '--output', 'main.js', 'main.dart']);
    final page = await Chromium.open(origin, '${folder.path}/chromium');
    try {
      await until(() => reports.isNotEmpty, () => '$log${page.log}');
    } finally {
      await page.close();
    }
    expect(reports, ['${_call}state 2\nstate 3\nstate 1\n$callUuid']);
  });

  await runTests(filters);
  await node.stop();
  await server.close(force: true);
  // Chromium's helpers may still write into their folder.
  await until(() => folder.delete(recursive: true).then((_) => true, onError: (_) => false));
}

/// Returns a snippet of pubspec.yaml without its first line, so that it continues the dependencies of another snippet.
String _entries(String snippet) => snippet.replaceFirst('dependencies:\n', '');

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
