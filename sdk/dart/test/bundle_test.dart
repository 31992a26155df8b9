import 'package:ringfleet/ringfleet.dart';

import 'support/harness.dart';
import 'support/scripted.dart';

/// Runs [body] while bob talks to alice. The node has no earlier frames then.
void _test(String name, Future<void> Function(ScriptedNode node, Client client, Call call) body) =>
    test('bundles: $name', () async {
      final node = ScriptedNode();
      final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock);
      client.incomingCalls.listen((call) => call.accept().ignore());
      client.login().ignore();
      await node.welcome({'takesBundles': true});
      await node.remote('INVITATION_RECEIVED');
      await node.remote('ACCEPTED', {'settled': true});
      await node.say('leg', {
        'invitationId': invitationId,
        'legId': node.sent('leg').last['legId'],
        'peers': [
          {'device': 'a', 'legId': 7, 'connected': true},
        ],
      });
      node.frames.clear();
      await body(node, client, client.calls.single);
    });

/// Each frame as its texts, or as its kind if it is no CallMessage.
List<String> _sent(ScriptedNode node) => [
  for (final frame in node.frames)
    switch (frame['callMessage']) {
      final Fields message => [message['text'], ...?message['moreTexts'] as List<Object?>?].join(' '),
      _ => frame.keys.single,
    },
];

void bundleTests() {
  _test('the texts of one turn are one frame, which waits for no timer', (node, client, call) async {
    for (final text in ['one', 'two', 'three']) {
      call.send(text).ignore();
    }
    await Future<void>.value();
    expect(_sent(node), ['one two three']);
    call.send('alone').ignore();
    await Future<void>.value();
    expect(_sent(node), ['one two three', 'alone']);
  });

  _test('texts go out before a hang-up', (node, client, call) async {
    call.send('one').ignore();
    call.send('two').ignore();
    call.hangUp().ignore();
    await node.clock.advance();
    expect(_sent(node), ['one two', 'leg']);
  });

  _test('a text goes out before a logout', (node, client, call) async {
    call.send('bye').ignore();
    client.logout().ignore();
    await node.clock.advance();
    expect([_sent(node).first, _sent(node).last], ['bye', 'logout']);
  });
}
