// A small test runner, because the package has no dependencies.

import 'dart:async';
import 'dart:convert';
import 'dart:io';

final _tests = <String, FutureOr<void> Function()>{};

void test(String name, FutureOr<void> Function() body) => _tests[name] = body;

/// Runs the tests whose names contain one of [filters], or all tests. An uncaught error fails its test.
Future<void> runTests(List<String> filters) async {
  var (passed, failed) = (0, 0);
  for (final MapEntry(key: name, value: body) in _tests.entries) {
    if (filters.isNotEmpty && !filters.any(name.contains)) continue;
    final done = Completer<String?>();
    void fail(Object error, StackTrace stack) {
      if (!done.isCompleted) return done.complete('$error\n$stack');
      stdout.writeln('FAIL after "$name": $error\n$stack');
      exitCode = 1;
    }

    unawaited(
      runZonedGuarded(() async {
        await body();
        if (!done.isCompleted) done.complete();
      }, fail),
    );
    final failure = await done.future.timeout(const Duration(minutes: 5), onTimeout: () => 'timeout');
    failure == null ? passed++ : failed++;
    if (failure != null) stdout.writeln('FAIL $name: $failure');
  }
  stdout.writeln('$passed passed, $failed failed');
  if (failed > 0 || passed == 0) exitCode = 1;
}

/// Compares lists and maps by their contents.
void expect(Object? actual, Object? expected, [String about = '']) {
  if (!_same(actual, expected)) throw StateError('$about\n  got  ${_show(actual)}\n  want ${_show(expected)}');
}

/// Returns the exception that [action] must throw.
Future<T> failure<T extends Object>(FutureOr<Object?> Function() action) async {
  try {
    await action();
  } on T catch (error) {
    return error;
  }
  throw StateError('no $T was thrown');
}

/// Waits for a condition in real time.
Future<void> until(FutureOr<bool> Function() condition, [Object? Function()? describe]) async {
  final watch = Stopwatch()..start();
  while (!await condition()) {
    if (watch.elapsed > const Duration(minutes: 1)) throw StateError('the condition never held: ${describe?.call()}');
    await Future<void>.delayed(const Duration(milliseconds: 10));
  }
}

String _show(Object? value) => jsonEncode(value, toEncodable: (other) => '$other');

bool _same(Object? a, Object? b) => switch ((a, b)) {
  (final List<Object?> a, final List<Object?> b) =>
    a.length == b.length && a.indexed.every((entry) => _same(entry.$2, b[entry.$1])),
  (final Map<Object?, Object?> a, final Map<Object?, Object?> b) =>
    a.length == b.length && a.keys.every((key) => b.containsKey(key) && _same(a[key], b[key])),
  _ => a == b,
};
