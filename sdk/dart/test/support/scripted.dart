import 'dart:async';
import 'dart:convert';

import 'package:ringfleet/platform.dart';

import 'fakes.dart';

typedef Fields = Map<String, Object?>;

/// An id, and its `call_uuid` from docs/clients/protocol.md.
const invitationId = '13qbliacib1dfh7kl2vt8av5p0';
const callUuid = '08f4bac9-4c92-42d7-84f4-a8bfd42be5c8';

/// A network on which a test plays the node.
final class ScriptedNode implements Network, NodeSocket {
  final clock = FakeClock();

  /// The frames that the client has sent.
  final frames = <Fields>[];

  /// The HTTP requests, as method, path and body.
  final requests = <String>[];

  /// The bodies of the responses, by path. Other requests fail.
  final responses = <String, Fields>{};
  int connects = 0;
  void Function(SocketEvent)? _onEvent;

  bool get hasSocket => _onEvent != null;

  Iterable<Fields> sent(String kind) => frames.map((frame) => frame[kind]).whereType();

  /// Opens the socket that the client has asked for.
  Future<void> open() async {
    await clock.advance();
    _onEvent!(const SocketOpened());
  }

  /// Opens the socket, and answers the Login.
  Future<void> welcome([Fields fields = const {}]) async {
    await open();
    await say('welcome', {'user': sent('login').last['user'], 'stamp': '1', 'callGraceMs': 60000, ...fields});
  }

  Future<void> say(String kind, Object? fields) => sayText(jsonEncode({kind: fields}));

  Future<void> sayText(String text) {
    _onEvent?.call(SocketReceived(text));
    return clock.advance();
  }

  /// Sends a view of alice's invitation to the callee.
  Future<void> remote(String state, [Fields fields = const {}]) => say('remote', {
    'invitationId': invitationId,
    'state': 'REMOTE_INVITATION_STATE_$state',
    'caller': 'alice',
    'remainingMs': 60000,
    ...fields,
  });

  /// Answers the last Send with a view.
  Future<void> answerSend(String state, [Fields fields = const {}]) => say('answer', {
    'requestId': sent('send').last['requestId'],
    'invitationId': invitationId,
    'local': {'invitationId': invitationId, 'state': 'LOCAL_INVITATION_STATE_$state', ...fields},
  });

  @override
  NodeSocket connect(Uri url, String protocol, void Function(SocketEvent) onEvent) {
    connects++;
    _onEvent = onEvent;
    return this;
  }

  @override
  void send(String text) => frames.add(jsonDecode(text) as Fields);

  @override
  void close() => _onEvent = null;

  @override
  Future<({int status, String body})> request(
    String method,
    Uri url, {
    String body = '',
    required Duration timeout,
  }) async {
    requests.add('$method ${url.path} $body'.trim());
    return (status: 200, body: jsonEncode(responses[url.path] ?? (throw Exception('the network has failed'))));
  }
}

/// The data of a push for bob.
Map<String, String> push([Map<String, String> fields = const {}]) => {
  'kind': 'ring',
  'invitation': invitationId,
  'caller': 'alice',
  'callee': 'bob',
  'expires_at': '2027-01-15T08:00:30Z',
  for (final link in ['ringing', 'decline', 'unregister']) '${link}_url': 'https://node.test/$link',
  ...fields,
};
