import 'add_test.dart';
import 'bundle_test.dart';
import 'client_test.dart';
import 'connect_test.dart';
import 'early_offer_test.dart';
import 'machine_test.dart';
import 'screen_test.dart';
import 'stats_test.dart';
import 'support/harness.dart';
import 'tunnel_test.dart';

Future<void> main(List<String> filters) {
  machineTests();
  clientTests();
  addTests();
  bundleTests();
  connectTests();
  earlyOfferTests();
  screenTests();
  statsTests();
  tunnelTests();
  return runTests(filters);
}
