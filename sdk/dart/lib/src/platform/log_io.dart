import 'dart:async';
import 'dart:io';

import 'program.dart';

/// A script's standard output may be its result. Flutter's log has only what is printed.
void writeLog(String line) => isScript ? stderr.writeln(line) : Zone.current.print(line);
