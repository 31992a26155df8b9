import 'dart:async';

import 'package:ringfleet/ringfleet.dart';

import 'support/fake_system.dart';
import 'support/harness.dart';
import 'support/scripted.dart';

const _otherUuid = '11111111-1111-4111-8111-111111111111';
const _zoe = {'caller_name': 'Dr. Zoë Müller', 'caller_picture': 'https://a.test/zoe.png', 'video': 'true'};
const _canceled = {'valid': false, 'reason': 'CALLER_CANCELED'};

/// Bob's phone.
final class _Phone {
  final node = ScriptedNode();
  final system = FakeSystem();
  late final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock, joinable: true);
  late final coordinator = CallCoordinator(client, system, network: node, clock: node.clock);
  late final background = BackgroundCalls(system, user: 'bob', network: node, clock: node.clock);

  Future<void> settle() => node.clock.advance();

  Future<void> logIn() async {
    await coordinator.start();
    client.login().ignore();
    await node.welcome();
  }

  Future<void> ring() async {
    await logIn();
    await node.remote('INVITATION_RECEIVED');
  }
}

void _test(String name, Future<void> Function(_Phone phone) body) => test(name, () => body(_Phone()));

void screenTests() {
  _coordinatorTests();
  _titleTests();
  _coldStartTests();
  _backgroundTests();
}

void _titleTests() {
  const roster = {
    'callId': 'c',
    'members': [
      {'user': 'alice', 'state': 'MEMBER_STATE_CONNECTED'},
      {'user': 'carol', 'state': 'MEMBER_STATE_CONNECTED'},
      {'user': 'dave', 'state': 'MEMBER_STATE_RINGING'},
      {'user': 'erin', 'state': 'MEMBER_STATE_LEFT'},
    ],
  };

  _test('title: the roster of an offer counts the others until the answer', (phone) async {
    await phone.logIn();
    await phone.node.remote('INVITATION_RECEIVED', {'roster': roster});
    phone.system.answer(callUuid);
    await phone.settle();
    await phone.node.remote('ACCEPTED');
    expect(phone.system.log, ['incoming alice +2', 'updated alice', 'connected']);
  });

  _test('title: the push of a group counts the others, also for the missed call', (phone) async {
    await phone.logIn();
    await phone.coordinator.handlePush(push({'others': '2'}));
    await phone.settle();
    await phone.node.remote('CANCELED', {'reason': 'REASON_CALLER_CANCELED'});
    expect(phone.system.log, ['incoming alice +2', 'ended unanswered', 'missed alice +2']);
  });

  _test('title: the push of a transfer names the user who waits', (phone) async {
    await phone.logIn();
    await phone.coordinator.handlePush(push({'others': '1', 'transferred': 'p', 'transferred_name': 'Pat'}));
    await phone.settle();
    expect(phone.system.log, ['incoming Pat (alice)']);
  });

  for (final (others, title) in [('2', 'alice +2'), ('-1', 'alice'), ('many', 'alice')]) {
    _test('title: a close with $others others in the background', (phone) async {
      await phone.background.handlePush(push({'kind': 'close', 'missed': 'true', 'others': others}));
      expect(phone.system.log, ['missed $title']);
    });
  }
}

void _coordinatorTests() {
  _test('coordinator: a call is connected only when both sides have agreed', (phone) async {
    await phone.ring();
    phone.system.answer(callUuid);
    await phone.settle();
    expect(phone.node.sent('accept').length, 1);
    expect(phone.system.log, ['incoming alice']);
    await phone.node.remote('ACCEPTED');
    expect(phone.system.log, ['incoming alice', 'connected']);

    phone.system.end(callUuid);
    await phone.settle();
    expect((phone.node.sent('leg').last['end']! as Fields)['reason'], 'CALL_END_REASON_HUNG_UP');
    expect(phone.system.log.length, 2);
  });

  _test('coordinator: the screen closes if the accept fails', (phone) async {
    await phone.ring();
    phone.system.answer(callUuid);
    await phone.settle();
    await phone.node.remote('FAILURE', {'reason': 'REASON_ACCEPT_NOT_CONFIRMED'});
    expect(phone.system.log, ['incoming alice', 'ended failed']);
  });

  for (final (reason, reports) in [
    ('CALLER_CANCELED', ['ended unanswered', 'missed alice']),
    ('ANSWERED_ELSEWHERE', ['ended answeredElsewhere']),
    ('REJECTED_ELSEWHERE', ['ended declinedElsewhere']),
  ]) {
    _test('coordinator: $reason closes the screen, and its echo declines nothing', (phone) async {
      await phone.logIn();
      await phone.coordinator.handlePush(push());
      await phone.node.remote('INVITATION_RECEIVED');
      expect(phone.system.screen[callUuid]?.push, push());
      await phone.node.remote('CANCELED', {'reason': 'REASON_$reason'});
      await phone.coordinator.handlePush(push({'kind': 'close', 'missed': '${reason == 'CALLER_CANCELED'}'}));
      expect(phone.system.log, ['incoming alice', ...reports]);
      expect(phone.node.requests, ['POST /ringing']);
    });
  }

  _test('coordinator: a call that voicemail has taken is missed', (phone) async {
    await phone.ring();
    await phone.node.remote('CANCELED', {'reason': 'REASON_ANSWERED_ELSEWHERE'});
    await phone.coordinator.handlePush(push({'kind': 'close', 'missed': 'true'}));
    expect(phone.system.log.last, 'missed alice');
  });

  _test('coordinator: a push does not log in if its call ends while the socket opens', (phone) async {
    await phone.coordinator.start();
    phone.node.responses['/ringing'] = {'valid': true};
    await phone.coordinator.handlePush(push());
    await phone.settle();
    expect(phone.client.connection, ConnectionStatus.connecting);
    await phone.client.calls.single.hangUp();
    await phone.node.open();
    expect((phone.client.connection, phone.node.sent('login').length), (ConnectionStatus.disconnected, 0));
  });

  _test('coordinator: a joined call does not ring, and a moved one was answered elsewhere', (phone) async {
    const call = {'invitationId': invitationId, 'side': 'SIDE_CALLEE', 'legId': 5, 'peer': 'alice'};
    final node = phone.node;
    await phone.coordinator.start();
    phone.client.login().ignore();
    await node.welcome({'maxAbsenceMs': 1800000});
    unawaited(phone.client.join(invitationId));
    await node.say('ongoingCalls', {
      ...node.sent('queryCalls').last,
      'calls': [call],
    });
    final view = {'invitationId': invitationId, 'legId': node.sent('leg').last['legId']};
    await node.say('leg', {...view, 'joined': call});
    await node.say('leg', {
      ...view,
      'settled': true,
      'end': {'reason': 'CALL_END_REASON_HUNG_UP', 'by': 'SIDE_CALLEE', 'moved': true},
    });
    expect(phone.system.log, ['outgoing alice', 'connected', 'ended answeredElsewhere']);
  });

  _test('coordinator: an outgoing call is on the screen before it has an id', (phone) async {
    await phone.logIn();
    final call = phone.client.call('alice');
    await phone.settle();
    expect((call.id, phone.system.log.single), ('', 'outgoing alice'));
    await phone.node.answerSend('REFUSED_BY_REMOTE');
    expect(phone.system.log.last, 'ended remoteEnded');
  });

  _test('coordinator: a hang-up in the app closes the screen without waiting for the node', (phone) async {
    await phone.ring();
    unawaited(phone.client.calls.single.hangUp());
    await phone.settle();
    expect(phone.client.calls.single.state, CallState.ending);
    expect(phone.system.log, ['incoming alice', 'ended localEnded']);
  });

  _test('coordinator: a call that the system refuses is silent here, and then missed', (phone) async {
    phone.system.refuses = true;
    await phone.ring();
    expect(phone.node.sent('refuse').length, 0);
    await phone.node.remote('FAILURE', {'reason': 'REASON_EXPIRED'});
    expect(phone.system.log, ['missed alice']);
  });

  _test('coordinator: a pushed call and its missed call show the name', (phone) async {
    await phone.coordinator.start();
    await phone.coordinator.handlePush(push(_zoe));
    await phone.settle();
    final SystemCall(:peerPicture, :video) = phone.system.screen[callUuid]!;
    expect((peerPicture, video), (_zoe['caller_picture'], true));
    await phone.node.clock.advance(const Duration(seconds: 30));
    expect(phone.system.log, ['incoming Dr. Zoë Müller', 'ended unanswered', 'missed Dr. Zoë Müller']);
  });

  _test('coordinator: the name of the callee appears when it rings', (phone) async {
    await phone.logIn();
    phone.client.call('alice');
    await phone.settle();
    await phone.node.answerSend('RECEIVED_BY_REMOTE', {'calleeName': 'Dr. Zoë Müller'});
    expect(phone.system.log, ['outgoing alice', 'updated Dr. Zoë Müller']);
  });

  _test('coordinator: a call that is refused for another call is missed', (phone) async {
    await phone.ring();
    await phone.node.remote('INVITATION_RECEIVED', {'invitationId': '13q2g10vbs2no0l5kf2r32d3uk', 'caller': 'carol'});
    phone.system.answer(callUuid);
    await phone.settle();
    expect(phone.system.log, ['incoming alice', 'incoming carol', 'ended unanswered', 'missed carol']);
  });

  _test('coordinator: the end of a call waits for the slow report of its start', (phone) async {
    final delay = phone.system.delay = Completer();
    await phone.ring();
    await phone.node.remote('CANCELED', {'reason': 'REASON_ANSWERED_ELSEWHERE'});
    delay.complete();
    await phone.settle();
    expect(phone.system.log, ['incoming alice', 'ended answeredElsewhere']);
  });
}

void _coldStartTests() {
  _test('coordinator: an answer on the lock screen waits for the connection', (phone) async {
    phone.system
      ..voipPush(callUuid, push())
      ..answer(callUuid, lost: true);
    await phone.coordinator.start();
    await phone.node.welcome();
    expect(phone.node.sent('accept').length, 0);
    await phone.node.remote('INVITATION_RECEIVED');
    expect(phone.node.sent('accept').length, 1);
    await phone.node.remote('ACCEPTED');
    expect(phone.system.log, ['connected']);
  });

  _test('coordinator: resume finds an answer that was lost while the client was suspended', (phone) async {
    await phone.logIn();
    phone.client.suspend();
    await phone.settle();
    expect(phone.client.connection, ConnectionStatus.suspended);
    phone.system.screen[callUuid] = SystemCall(callUuid, push: push(), answered: true);
    await phone.coordinator.resume();
    await phone.node.welcome();
    await phone.node.remote('INVITATION_RECEIVED');
    expect(phone.node.sent('accept').length, 1);
  });

  _test('coordinator: a decline on the lock screen needs no connection', (phone) async {
    await phone.coordinator.start();
    phone.system
      ..voipPush(callUuid, push())
      ..end(callUuid);
    await phone.settle();
    expect(phone.node.requests, ['POST /ringing', 'POST /decline']);
    expect(phone.system.log, <String>[]);
  });

  _test('coordinator: a stale VoIP push is ended, and so is its repetition', (phone) async {
    phone.node.responses['/ringing'] = _canceled;
    await phone.coordinator.start();
    for (var i = 0; i < 2; i++) {
      phone.system.voipPush(callUuid, push());
      await phone.settle();
      expect(phone.system.screen.isEmpty, true);
    }
    expect(phone.system.log, ['ended unanswered', 'missed alice', 'ended failed']);
  });

  _test('coordinator: a repeated VoIP push leaves the ringing call alone', (phone) async {
    await phone.ring();
    phone.system.voipPush(callUuid, push());
    await phone.settle();
    expect(phone.system.log, ['incoming alice']);
    expect(phone.client.calls.single.state, CallState.ringing);
  });

  _test('coordinator: a broken push and a call of an earlier run are ended', (phone) async {
    phone.system.screen[callUuid] = const SystemCall(callUuid, answered: true);
    await phone.coordinator.start();
    phone.system.voipPush(_otherUuid, {'kind': 'test'});
    await phone.settle();
    expect(phone.system.log, ['ended failed', 'ended failed']);
    expect(phone.node.connects, 0);
  });

  _test('coordinator: a push rings until it expires if no node can be reached', (phone) async {
    await phone.coordinator.start();
    phone.system.voipPush(callUuid, push());
    await phone.node.clock.advance(const Duration(seconds: 29));
    expect(phone.system.log, <String>[]);
    await phone.node.clock.advance(const Duration(seconds: 1));
    expect(phone.system.log, ['ended unanswered', 'missed alice']);
  });

  _test('coordinator: a call that another isolate has shown is not reported again', (phone) async {
    await phone.logIn();
    phone.system.screen[callUuid] = SystemCall(callUuid, push: push());
    await phone.node.remote('INVITATION_RECEIVED');
    await phone.node.remote('CANCELED', {'reason': 'REASON_ANSWERED_ELSEWHERE'});
    expect(phone.system.log, ['ended answeredElsewhere']);
  });
}

void _backgroundTests() {
  _test('background: a push rings once, and is declined without a connection', (phone) async {
    phone.node.responses['/ringing'] = {'valid': true, 'remaining_ms': 60000};
    await phone.background.handlePush(push());
    await phone.background.handlePush(push());
    expect(phone.system.log, ['incoming alice']);
    expect(phone.system.screen[callUuid]?.ringTime, const Duration(minutes: 1));
    phone.node.responses['/decline'] = {};
    await phone.background.handleAction(phone.system.end(callUuid));
    expect(phone.node.requests.last, 'POST /decline');
    expect(phone.node.connects, 0);
  });

  _test('background: a decline that fails is repeated, until the call has expired', (phone) async {
    await phone.background.handlePush(push());
    var isOver = false;
    phone.background.handleAction(phone.system.end(callUuid)).then((_) => isOver = true).ignore();
    await phone.node.clock.advance(const Duration(seconds: 20));
    expect((isOver, phone.node.requests.where((request) => request == 'POST /decline').length > 1), (false, true));
    await phone.node.clock.advance(const Duration(seconds: 20));
    expect(isOver, true);
  });

  _test('background: a push rings until it expires if its link fails', (phone) async {
    await phone.background.handlePush(push());
    expect(phone.system.screen[callUuid]?.ringTime, const Duration(seconds: 30));
  });

  _test('background: a ring and its close show the name', (phone) async {
    await phone.background.handlePush(push(_zoe));
    await phone.background.handlePush(push({..._zoe, 'kind': 'close', 'reason': 'EXPIRED', 'missed': 'true'}));
    expect(phone.system.log, ['incoming Dr. Zoë Müller', 'ended unanswered', 'missed Dr. Zoë Müller']);
  });

  _test('background: a call that the system refuses is not declined', (phone) async {
    phone.system.refuses = true;
    await phone.background.handlePush(push());
    expect(phone.node.requests, ['POST /ringing']);
  });

  _test('background: a stale push shows a missed call', (phone) async {
    phone.node.responses['/ringing'] = _canceled;
    await phone.background.handlePush(push());
    expect(phone.system.log, ['missed alice']);
  });

  _test('background: a close stops the ringing, unless the user has answered', (phone) async {
    final close = push({'kind': 'close', 'reason': 'CALLER_CANCELED', 'missed': 'true'});
    await phone.background.handlePush(push());
    await phone.background.handlePush(close);
    expect(phone.system.log, ['incoming alice', 'ended unanswered', 'missed alice']);
    await phone.background.handlePush(push());
    phone.system.answer(callUuid);
    await phone.background.handlePush(close);
    expect(phone.system.screen.length, 1);
  });

  _test('background: a push for another user removes its registration, and foreign data is ignored', (phone) async {
    await phone.background.handlePush(push({'callee': 'carol'}));
    await phone.background.handlePush({'title': 'sale', 7: null});
    expect(phone.node.requests, ['POST /unregister']);
    expect(phone.system.log, <String>[]);
  });
}
