import 'fake.dart';

const kReleaseMode = bool.fromEnvironment('dart.vm.product');

/// The fakes behave like a phone, also in a browser.
const kIsWeb = bool.fromEnvironment('fake.web');

enum TargetPlatform { android, fuchsia, iOS, linux, macOS, windows }

TargetPlatform get defaultTargetPlatform => FakeApp.current.platform;

void debugPrint(String? message) => FakeApp.current.log.add('$message');
