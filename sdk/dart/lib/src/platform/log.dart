import 'log_web.dart' if (dart.library.io) 'log_io.dart';

/// Tells the developer of a fault that the program may not be listening for.
void logWarning(String text) => writeLog('ringfleet: $text');
