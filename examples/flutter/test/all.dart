// sdk/dart/tool/test-flutter runs this file on the Dart VM, with the fakes of sdk/dart/fakes in place of Flutter.

import '../../../sdk/dart/call_screen/test/call_screen_test.dart';
import '../../../sdk/dart/test/support/harness.dart';
import '../../../sdk/dart/webrtc/test/connection_test.dart';
import 'android.dart';
import 'calls.dart';
import 'ios.dart';
import 'screens.dart';

Future<void> main(List<String> filters) {
  screenScenarios();
  callScenarios();
  iosScenarios();
  androidScenarios();
  callScreenTests();
  connectionTests();
  return runTests(filters);
}
