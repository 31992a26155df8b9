// A test starts and ends the app's process, its window and its engines through this library. It needs the Dart VM.

import 'dart:async';
import 'dart:io';

import 'fake.dart';
import 'foundation.dart';
import 'widgets.dart';

/// A FlutterEngine with its isolate. After [destroy] none of its code runs, and its sockets are closed.
final class FakeEngine {
  FakeEngine(this._process);

  final FakeProcess _process;
  final _timers = <Timer>{};
  final _sockets = <Socket>{};
  bool isAlive = true;

  late final Zone _zone = _process.app.run(
    () => HttpOverrides.runWithHttpOverrides(() => Zone.current.fork(specification: _mortal), _Network(this)),
  );

  late final _mortal = ZoneSpecification(
    scheduleMicrotask: (_, parent, zone, task) => parent.scheduleMicrotask(zone, () => isAlive ? task() : null),
    createTimer: (_, parent, zone, delay, task) => _own(parent.createTimer(zone, delay, task)),
    createPeriodicTimer: (_, parent, zone, period, task) => _own(parent.createPeriodicTimer(zone, period, task)),
  );

  /// The result belongs to the caller's zone, so that the caller can still use it after [destroy].
  Future<void> run(Future<void> Function() entryPoint) async => await _zone.run(entryPoint);

  void destroy() {
    isAlive = false;
    for (final socket in _sockets) {
      socket.destroy();
    }
    for (final timer in _timers) {
      timer.cancel();
    }
  }

  Timer _own(Timer timer) {
    isAlive ? _timers.add(timer) : timer.cancel();
    return timer;
  }

  /// It runs outside the engine's zone, so that it can close a socket that opens after [destroy].
  Future<ConnectionTask<Socket>> _connect(Uri url) => _zone.parent!.run(() async {
    if (_process.isOffline) {
      _process.lostRequests.add(url);
      throw const SocketException('the network is down');
    }
    if (_process.failingConnections > 0) {
      _process.failingConnections--;
      throw const SocketException('the network is unreachable');
    }
    final task = await Socket.startConnect(_process.node.host, _process.node.port);
    task.socket.then((socket) => isAlive ? _sockets.add(socket) : socket.destroy()).ignore();
    return task;
  });
}

final class _Network extends HttpOverrides {
  _Network(this._engine);

  final FakeEngine _engine;

  @override
  HttpClient createHttpClient(SecurityContext? context) =>
      super.createHttpClient(context)..connectionFactory = (url, _, _) => _engine._connect(url);
}

/// The process of an app. A push starts it without a window.
///
/// In Flutter's templates the window owns the engine that runs `main`. On Android, FlutterActivityAndFragmentDelegate
/// destroys that engine in `onDetach`. On iOS, the FlutterViewController of a scene creates it, and only then are the
/// plugins registered. With [ownsEngine] the app's native code has changed that.
final class FakeProcess {
  FakeProcess(this._main, {required this.node, required this.ownsEngine, required this.onEngineDestroyed});

  final app = FakeApp.current;
  final Future<void> Function() _main;

  /// Every connection of the app goes to this address.
  final Uri node;
  final bool ownsEngine;

  /// Lets the fake plugins detach from the engine of `main`.
  final void Function() onEngineDestroyed;

  /// The engine of `main`.
  FakeEngine? engine;
  FakeEngine? _backgroundEngine;
  bool hasWindow = false;

  /// How many of the next connections fail.
  int failingConnections = 0;

  /// Whether all new connections fail. [lostRequests] has their URLs.
  bool isOffline = false;
  final lostRequests = <Uri>[];

  /// The engine in which Android's plugins run their background handlers.
  FakeEngine get backgroundEngine => _backgroundEngine ??= FakeEngine(this);

  /// Starts the process if it does not run. On iOS that calls the app delegate.
  Future<void> launch() async {
    if (ownsEngine && app.platform == TargetPlatform.iOS) await _runMain();
  }

  Future<void> openWindow() async {
    await launch();
    hasWindow = true;
    enter(AppLifecycleState.resumed);
    await _runMain();
  }

  void destroyWindow() {
    hasWindow = false;
    enter(AppLifecycleState.paused);
    enter(AppLifecycleState.detached);
    if (!ownsEngine) _destroyEngine();
  }

  void kill() {
    hasWindow = false;
    _destroyEngine();
    _backgroundEngine?.destroy();
    _backgroundEngine = null;
  }

  /// Runs [action] in the isolate of `main`, as Flutter does for the user's input.
  void dispatch(void Function() action) => engine!._zone.run(action);

  void enter(AppLifecycleState state) => engine == null ? app.enter(state) : dispatch(() => app.enter(state));

  Future<void> _runMain() async {
    if (engine == null) await (engine = FakeEngine(this)).run(_main);
  }

  void _destroyEngine() {
    engine?.destroy();
    engine = null;
    app
      ..lifecycleListeners.clear()
      ..lifecycle = null
      ..root = null;
    onEngineDestroyed();
  }
}
