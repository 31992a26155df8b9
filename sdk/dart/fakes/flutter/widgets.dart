import 'fake.dart';

export 'foundation.dart' show debugPrint;

void runApp(Widget app) => FakeApp.current.root = app;

enum AppLifecycleState { detached, resumed, inactive, hidden, paused }

/// Flutter has this name, so ringfleet must not export it.
enum ConnectionState { none, waiting, active, done }

class WidgetsBinding {
  static final instance = WidgetsBinding();

  AppLifecycleState? get lifecycleState => FakeApp.current.lifecycle;
}

abstract class WidgetsFlutterBinding {
  static WidgetsBinding ensureInitialized() => WidgetsBinding.instance;
}

class AppLifecycleListener {
  AppLifecycleListener({this.onResume, this.onPause}) {
    FakeApp.current.lifecycleListeners.add(this);
  }

  final void Function()? onResume;
  final void Function()? onPause;

  void dispose() => FakeApp.current.lifecycleListeners.remove(this);
}

class BuildContext {}

class AsyncSnapshot<T> {}

abstract class Key {}

class ValueKey<T> implements Key {
  const ValueKey(T value);
}

abstract class Widget {
  const Widget([this.parts = const []]);

  /// The widgets below this widget. Flutter does not have this member.
  final List<Widget> parts;
}

abstract class StatelessWidget implements Widget {
  const StatelessWidget({Key? key});

  static final _built = Expando<Widget>();

  Widget build(BuildContext context);

  @override
  List<Widget> get parts => [_built[this] ??= build(BuildContext())];
}

/// It builds again only after an event, so a test notices an event that is missing.
class StreamBuilder<T> implements Widget {
  StreamBuilder({required Stream<T>? stream, required this.builder}) {
    stream?.listen((_) => _built = null);
  }

  final Widget Function(BuildContext, AsyncSnapshot<T>) builder;
  Widget? _built;

  @override
  List<Widget> get parts => [_built ??= builder(BuildContext(), AsyncSnapshot())];
}

class ListView extends Widget {
  ListView({List<Widget> children = const []}) : super(children);
}

class Column extends Widget {
  Column({List<Widget> children = const []}) : super(children);
}

class Wrap extends Widget {
  Wrap({List<Widget> children = const []}) : super(children);
}

class SizedBox extends Widget {
  SizedBox({double? height, Widget? child}) : super([?child]);
}

class Text extends Widget {
  const Text(this.data);

  final String data;
}
