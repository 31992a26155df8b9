import 'machine_test.dart';
import 'support/harness.dart';

Future<void> main(List<String> filters) {
  machineTests();
  return runTests(filters);
}
