// A test controls the fake Flutter through this library.

import 'dart:async';

import 'foundation.dart';
import 'widgets.dart';

/// One run of an app. The fakes find it in the zone, so that late callbacks of one test cannot reach the next test.
final class FakeApp {
  FakeApp(this.platform);

  static FakeApp get current => Zone.current[FakeApp] as FakeApp;

  final TargetPlatform platform;
  final channels = <String, Object? Function(String method, Map<String, Object?> arguments)>{};
  final lifecycleListeners = <AppLifecycleListener>{};
  final log = <String>[];
  final _plugins = <Type, Object>{};
  AppLifecycleState? lifecycle;
  Widget? root;

  T run<T>(T Function() body) => runZoned(body, zoneValues: {FakeApp: this});

  /// Returns the state that a fake plugin has in this app.
  T plugin<T extends Object>(T Function() create) => (_plugins[T] ??= create()) as T;

  void enter(AppLifecycleState state) {
    lifecycle = state;
    for (final listener in [...lifecycleListeners]) {
      if (state == AppLifecycleState.resumed) listener.onResume?.call();
      if (state == AppLifecycleState.paused) listener.onPause?.call();
    }
  }

  /// Returns the widgets of a type that the app shows.
  Iterable<T> find<T>() => _walk(root!).whereType();

  Iterable<Widget> _walk(Widget widget) => [widget, ...widget.parts.expand(_walk)];
}
