import '../exception.dart';

/// The limit of a content or a response, in bytes.
const maxTextBytes = 8192;
const maxChannelBytes = 64;
const _maxNameBytes = 128;
const _maxPictureBytes = 512;
const connectPath = '/v1/connect';

final _user = RegExp(r'^[ -~]{1,255}$');
final _device = RegExp(r'^[\w !#$%&()+\-:;<=.>?@\[\]^{}|~,]{1,64}$');

RingfleetException invalid(String message, {String? cause}) =>
    RingfleetException(ErrorCode.invalidArgument, message, cause: cause);

int utf8Length(int rune) => switch (rune) {
  < 0x80 => 1,
  < 0x800 => 2,
  < 0x10000 => 3,
  _ => 4,
};

/// Whether nodes reject a character: U+0000, or half of a surrogate pair.
bool _isForbidden(int rune) => rune == 0 || (rune >= 0xd800 && rune <= 0xdfff);

/// Throws unless nodes accept [text] in a field of [maxBytes].
void checkText(String name, String text, int maxBytes, {String? cause}) {
  var bytes = 0;
  for (final rune in text.runes) {
    if (_isForbidden(rune)) throw invalid('$name has U+0000 or half of a surrogate pair', cause: cause);
    bytes += utf8Length(rune);
    if (bytes > maxBytes) throw invalid('$name has more than $maxBytes bytes of UTF-8', cause: cause);
  }
}

/// Returns as much of [text] as [checkText] accepts, with U+FFFD for the characters that it rejects.
String repairText(String text, int maxBytes) {
  var bytes = 0;
  return String.fromCharCodes(
    text.runes
        .map((rune) => _isForbidden(rune) ? 0xfffd : rune)
        .takeWhile((rune) => (bytes += utf8Length(rune)) <= maxBytes)
        .toList(),
  );
}

/// Returns the fields of a Login for a name and a picture. Neither may make the login fail.
Map<String, String> profileFields(String name, String picture) => {
  'name': repairText(name, _maxNameBytes),
  if (repairText(picture, _maxPictureBytes) == picture) 'picture': picture,
};

bool isUser(String id) => _user.hasMatch(id);

void checkUser(String name, String id) {
  if (!isUser(id)) throw invalid('$name must have 1 to 255 characters of printable ASCII, not "$id"');
}

void checkDevice(String id) {
  if (!_device.hasMatch(id)) throw invalid('device must have 1 to 64 letters, digits or signs like .-_@, not "$id"');
}

void checkTimer(String name, Duration? time) {
  if (time != null && (time < const Duration(seconds: 1) || time > const Duration(minutes: 10))) {
    throw invalid('$name must be from 1 second to 10 minutes, not $time');
  }
}

/// Returns the address of a WebSocket. A path other than the root is kept, because a proxy may need it.
Uri nodeAddress(String text) {
  final url = Uri.tryParse(text);
  final scheme = switch (url?.scheme) {
    'ws' || 'http' => 'ws',
    'wss' || 'https' => 'wss',
    _ => null,
  };
  if (url == null || scheme == null || url.host.isEmpty) {
    throw invalid('the address of a node is like wss://ring.example.com, not "$text"');
  }
  return url.replace(scheme: scheme, path: url.path.length > 1 ? url.path : connectPath).removeFragment();
}
