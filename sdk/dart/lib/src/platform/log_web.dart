import 'dart:async';

void writeLog(String line) => Zone.current.print(line);
