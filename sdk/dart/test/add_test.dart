import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'support/harness.dart';
import 'support/scripted.dart';

/// Runs [body] while bob talks to alice.
void _test(String name, Future<void> Function(ScriptedNode node, Call call) body) => test('add: $name', () async {
  final node = ScriptedNode();
  final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock, groups: true);
  client.incomingCalls.listen((call) => call.accept().ignore());
  client.login().ignore();
  await node.welcome({'maxMembers': 16});
  await node.remote('INVITATION_RECEIVED');
  await node.remote('ACCEPTED', {'settled': true});
  await body(node, client.calls.single);
});

Future<void> _answer(ScriptedNode node, Fields add, [String? state]) => node.say('addState', {
  'requestId': add['requestId'],
  if (state != null) 'local': {'invitationId': 'other', 'state': 'LOCAL_INVITATION_STATE_$state'},
});

void addTests() {
  for (final (joinable, groups, announced) in [(null, null, true), (null, false, null), (false, null, null)]) {
    test('add: media for groups after the login, with joinable: $joinable and groups: $groups', () async {
      final node = ScriptedNode();
      final client = Client(
        'ws://node.test',
        user: 'bob',
        network: node,
        clock: node.clock,
        joinable: joinable,
        groups: groups,
      );
      client.login().ignore();
      await node.welcome();
      final changes = <ConnectionChange>[];
      client.connectionChanges.listen(changes.add);
      handleGroups(client);
      await node.clock.advance(const Duration(milliseconds: 10));
      if (node.connects > 1) await node.welcome();
      final login = node.sent('login').last;
      expect([login['groups'], login['resume'], changes.length], [announced, announced, 0]);
    });
  }

  for (final (state, isAccepted) in [(null, false), ('CANCELED', false), ('ACCEPTED_BY_REMOTE', true)]) {
    _test('the answer $state to a cancel is the outcome', (node, call) async {
      final outcome = call.add('carol');
      call.cancelAdd('carol');
      final [first, cancel] = [...node.sent('add')];
      expect([cancel['key'], cancel['cancel']], [first['key'], true]);
      await _answer(node, cancel, state);
      expect(isAccepted ? await outcome is Accepted : await outcome is Canceled, true);
      await node.clock.advance(const Duration(seconds: 4));
      expect(node.sent('add').length, 2);
    });
  }

  _test('a canceled transfer stays in the call', (node, call) async {
    final error = failure<RingfleetException>(() => call.transfer('carol'));
    call.cancelAdd('carol');
    final [first, cancel] = [...node.sent('add')];
    await _answer(node, first, 'SENT_TO_REMOTE');
    await _answer(node, cancel, 'CANCELED');
    expect([(await error).cause, call.state], ['NOT_RINGING', CallState.active]);
  });

  _test('an add without an answer fails, and is canceled', (node, call) async {
    final outcome = call.add('carol', noResponse: const Duration(seconds: 1));
    await node.clock.advance(const Duration(seconds: 1));
    expect((await outcome as Failed).code, ErrorCode.unavailable);
    expect(node.sent('add').last['cancel'], true);
  });
}
