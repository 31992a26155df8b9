// A stub for the analyzer. It declares only what the example uses.

export 'foundation.dart' show debugPrint;

external void runApp(Widget app);

enum AppLifecycleState { detached, resumed, inactive, hidden, paused }

/// Flutter has this name, so ringfleet must not export it.
enum ConnectionState { none, waiting, active, done }

abstract class BuildContext {}

abstract class AsyncSnapshot<T> {}

abstract class Key {}

class ValueKey<T> implements Key {
  external const ValueKey(T value);
}

abstract class WidgetsBinding {
  external static WidgetsBinding get instance;
  AppLifecycleState? get lifecycleState;
}

abstract class WidgetsFlutterBinding {
  external static WidgetsBinding ensureInitialized();
}

class AppLifecycleListener {
  external AppLifecycleListener({void Function()? onPause, void Function()? onRestart});
}

abstract class Widget {}

abstract class StatelessWidget implements Widget {
  external const StatelessWidget({Key? key});

  Widget build(BuildContext context);
}

class StreamBuilder<T> implements Widget {
  external StreamBuilder({
    required Stream<T>? stream,
    required Widget Function(BuildContext, AsyncSnapshot<T>) builder,
  });
}

class MaterialApp implements Widget {
  external MaterialApp({Widget? home});
}

class Scaffold implements Widget {
  external Scaffold({AppBar? appBar, Widget? body});
}

class AppBar implements Widget {
  external AppBar({Widget? title});
}

class ListView implements Widget {
  external ListView({List<Widget> children});
}

class ListTile implements Widget {
  external ListTile({
    Key? key,
    Widget? leading,
    Widget? title,
    Widget? subtitle,
    Widget? trailing,
    void Function()? onTap,
  });
}

class Text implements Widget {
  external const Text(String data);
}

class TextButton implements Widget {
  external TextButton({required void Function()? onPressed, required Widget child});
}

class InputDecoration {
  external const InputDecoration({String? labelText});
}

class TextField implements Widget {
  external TextField({InputDecoration? decoration, void Function(String)? onSubmitted});
}

class SnackBar implements Widget {
  external SnackBar({required Widget content});
}

abstract class ScaffoldMessenger {
  external static ScaffoldMessenger of(BuildContext context);
  void showSnackBar(SnackBar snackBar);
}
