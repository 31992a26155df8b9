import 'dart:convert';
import 'dart:io';

typedef Fields = Map<String, Object?>;
typedef Emit = void Function(String event, Fields fields);

void emit(String event, Fields fields) => stdout.add(utf8.encode('${jsonEncode({'event': event, ...fields})}\n'));

/// A command of the runner. An absent field is zero or empty.
extension type Command(Fields fields) {
  String get name => text('do');

  String text(String field) => fields[field] as String? ?? '';

  String? optionalText(String field) => text(field).isEmpty ? null : text(field);

  int number(String field) => fields[field] as int? ?? 0;

  bool flag(String field) => fields[field] == true;

  Duration? duration(String field) => number(field) == 0 ? null : Duration(milliseconds: number(field));

  List<String> texts(String field) => (fields[field] as List<Object?>? ?? []).cast();
}
