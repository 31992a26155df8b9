import 'fake.dart';

class MethodChannel {
  const MethodChannel(this.name);

  final String name;

  Future<T?> invokeMethod<T>(String method, [Object? arguments]) =>
      Future(() => FakeApp.current.channels[name]!(method, arguments! as Map<String, Object?>) as T?);
}
