import 'dart:async';

import 'package:ringfleet/platform.dart';
import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'lines.dart';
import 'refs.dart';

var _lastAsk = 0;

/// One client, and the commands of its app.
final class Device {
  Device(Command create, this._emit, Network? network, Clock? clock) : _refs = Refs(_emit, clock ?? Clock.system()) {
    _client = Client(
      create.texts('urls').firstOrNull ?? '',
      moreUrls: create.texts('urls').skip(1),
      user: create.optionalText('user'),
      device: create.optionalText('device'),
      token: create.flag('tokens') ? _askForToken : null,
      freshToken: create.flag('tokens') ? () => _askForToken(refused: true) : null,
      name: create.text('name'),
      picture: create.text('picture'),
      callWaiting: create.flag('callWaiting'),
      joinable: create.flag('joinable'),
      groups: create.flag('groups'),
      network: network,
      clock: clock,
    );
    _client
      ..connectionChanges.listen((c) => _emit('connection', {'state': c.status.name, 'code': c.error?.code.name}))
      ..turnedAway.listen((call) => _emit('turnedAway', {'caller': call.peer}));
    if (create.flag('messages')) _client.messages.listen((m) => _emit('message', {'from': m.from, 'text': m.text}));
    if (create.flag('joinCrossing')) {
      _client.joinCrossing().listen((joined) {
        _emit('joined', {'ref': 'in:${joined.incoming.id}', 'own': _refs.refOf(joined.own)});
        _refs.addInvitation('in:${joined.incoming.id}', joined.incoming);
      });
    }
    _listen(create.text('listen'));
  }

  final Emit _emit;
  final Refs _refs;
  final _asks = <int, Completer<String>>{};
  late final Client _client;
  var _missed = <PastCall>[];

  /// Carries out a command, and returns the fields of its result.
  Future<Fields?> handle(Command command) async {
    final (ref, text, response) = (command.text('ref'), command.text('text'), command.text('response'));
    final time = command.duration('ms') ?? Duration.zero;
    switch (command.name) {
      case 'listen':
        _listen(command.text('listen'));
      case 'token':
        final (ask, error) = (_asks.remove(command.number('ask')), command.optionalText('error'));
        error == null ? ask?.complete(command.text('token')) : ask?.completeError(Exception(error));
      case 'login':
        await _client.login();
        return {'user': _client.user};
      case 'logout':
        await _client.logout();
      case 'suspend':
        _client.suspend();
      case 'resume':
        _client.resume();
      case 'networkChanged':
        _client.networkChanged();
      case 'invite' || 'inviteGroup' || 'call':
        return _start(ref, command);
      case 'expect':
        final call = _client.expect(command.fields['push'] as Fields? ?? {});
        _refs.addCall('in:${call.id}', call);
        return {'ref': 'in:${call.id}'};
      case 'accept':
        final target = _refs[ref];
        final outcome = target is Call ? target.accept(response) : (target as IncomingInvitation).accept(response);
        // The future fails at once if the response is invalid. Otherwise it waits for the outcome.
        await Future.any([outcome, Future.microtask(() {}).then((_) => Future.microtask(() {}))]);
      case 'refuse':
        final target = _refs[ref];
        unawaited(((target is Call ? target.invitation : target) as IncomingInvitation).refuse(response));
      case 'cancel':
        final target = _refs[ref];
        target is GroupInvitation ? target.cancel() : unawaited((target as OutgoingInvitation).cancel());
      case 'hangUp':
        unawaited((_refs[ref] as Call).hangUp(text));
      case 'send':
        final (call, user) = (_refs[ref] as Call, command.optionalText('user'));
        return {'delivered': await (user == null ? call.send(text) : call.sendTo(user, text))};
      case 'add':
        final (call, content) = (_refs[ref] as Call, command.text('content'));
        return outcomeFields(
          await call.add(command.text('callee'), content: content, consulted: command.flag('consulted')),
        );
      case 'transfer':
        final (call, content) = (_refs[ref] as Call, command.text('content'));
        await call.transfer(command.text('callee'), content: content);
      case 'takeBack':
        await (_refs[ref] as Call).takeBack();
      case 'returned':
        final returned = (_refs[ref] as Call).returned;
        return {'from': returned?.from, 'reason': returned?.reason};
      case 'iceConfiguration':
        return {'relayOnly': (await (_refs[ref] as Call).iceConfiguration()).relayOnly};
      case 'cancelAdd':
        (_refs[ref] as Call).cancelAdd(command.text('callee'));
      case 'reportMedia':
        (_refs[ref] as Call).reportMedia(connected: command.flag('on'), user: command.optionalText('user'));
      case 'hold':
        (_refs[ref] as Call).hold(on: command.flag('on'));
      case 'mute':
        (_refs[ref] as Call).mute(on: command.flag('on'));
      case 'setCameraOff':
        (_refs[ref] as Call).setCameraOff(off: command.flag('on'));
      case 'reportMicrophone':
        (_refs[ref] as Call).reportMicrophone(MicrophoneState.values.byName(command.text('state')));
      case 'reportMicrophoneSilence':
        final silence = MicrophoneSilence.values.where((value) => silenceWords[value] == command.text('silence'));
        (_refs[ref] as Call).reportMicrophoneSilence(silence.firstOrNull);
      case 'reportStats':
        final stats = MediaStats(
          received: command.number('received'),
          lost: command.number('lost'),
          outgoingLoss: command.number('outgoingLoss'),
          roundTrip: command.duration('roundTripMs'),
          relayed: command.flag('relayed'),
          concealed: command.number('concealed'),
          outgoingLossRepeated: command.flag('outgoingLossRepeated'),
        );
        (_refs[ref] as Call).reportStats(stats, user: command.optionalText('user'));
      case 'members':
        return {'members': memberFields(_refs[ref] as Call)};
      case 'join':
        _refs.addCall(ref, await _client.join(command.text('id')));
      case 'ongoingCalls':
        return {
          'calls': [...(await _client.ongoingCalls()).map(_ongoing)],
        };
      case 'sendMessage':
        return {'delivered': await _client.sendMessage(command.text('user'), text)};
      case 'presence':
        const words = {true: 'yes', false: 'no', null: 'unknown'};
        final details = await _client.presence(command.texts('users'));
        return {
          'presence': {
            for (final MapEntry(:key, :value) in details.entries)
              key: {
                'online': words[value.online],
                'inCall': words[value.inCall],
                'doNotDisturb': words[value.doNotDisturb],
              },
          },
        };
      case 'online':
        return {'online': await _client.online(command.texts('users'))};
      case 'setBusy':
        _client.setBusy(time, response: response);
      case 'setDoNotDisturb':
        await _client.setDoNotDisturb(time, response: response);
      case 'doNotDisturb':
        final state = await _client.doNotDisturb();
        return {'remainingMs': state?.remaining.inMilliseconds ?? 0, 'response': state?.response};
      case 'missedCalls':
        _missed = await _client.missedCallDetails();
        return {
          'calls': [
            for (final call in _missed)
              {..._listed(call), 'caller': call.peer, 'reason': call.reason?.name, 'seen': call.seen},
          ],
        };
      case 'markMissedCallsSeen':
        await _client.markMissedCallsSeen(_missed);
      case 'deleteCalls':
        await _client.deleteCalls([command.text('id')]);
      case 'clearCallLog':
        await _client.clearCallLog(_missed.first.endedAt);
      case 'recentCalls':
        final (:calls, :next) = await _client.recentCalls(next: command.optionalText('next'));
        return {
          'calls': [
            for (final call in calls) {..._listed(call), 'missed': call.missed, 'talkMs': call.talkTime.inMilliseconds},
          ],
          'next': next,
        };
      case 'registerPush':
        final (app, token) = (command.text('app'), command.text('token'));
        await _client.registerPush(app: app, token: token, sandbox: command.flag('sandbox'));
      case 'unregisterPush':
        await _client.unregisterPush(app: command.optionalText('app'), token: command.optionalText('token'));
      default:
        throw UnsupportedError('the adapter has no command ${command.name}');
    }
    return null;
  }

  static Fields _ongoing(OngoingCall call) => {
    'groupId': call.groupId,
    'open': call.isOpen,
    'id': call.id,
    'peerName': call.peerName,
    'peerPicture': call.peerPicture,
    'video': call.video,
    'talkMs': call.talkTime.inMilliseconds,
  };

  static Fields _listed(PastCall call) => {
    'id': call.id,
    'peerName': call.peerName,
    'peerPicture': call.peerPicture,
    'video': call.video,
    'members': [
      for (final member in call.members) {'user': member.user, 'name': member.name},
    ],
  };

  Fields? _start(String ref, Command command) {
    final (content, channelId) = (command.text('content'), command.text('channelId'));
    final (expire, noResponse) = (command.duration('expireMs'), command.duration('noResponseMs'));
    final callees = command.texts('callees');
    final video = _client.video;
    final (invite, inviteGroup, callOne, callTeam, callOpen) = command.flag('video')
        ? (video.invite, video.inviteGroup, video.call, video.callTeam, video.callOpen)
        : (_client.invite, _client.inviteGroup, _client.call, _client.callTeam, _client.callOpen);
    switch (command.name) {
      case 'invite':
        final callee = command.text('callee');
        _refs.addInvitation(
          ref,
          invite(callee, content: content, channelId: channelId, expire: expire, noResponse: noResponse),
        );
      case 'inviteGroup':
        final group = inviteGroup(
          callees,
          open: command.flag('open'),
          content: content,
          channelId: channelId,
          expire: expire,
          noResponse: noResponse,
        );
        _refs.addGroup(ref, group);
      default:
        final callAll = command.flag('open') ? callOpen : callTeam;
        final call = callees.length == 1 && !command.flag('open')
            ? callOne(callees[0], content: content, channelId: channelId, expire: expire, noResponse: noResponse)
            : callAll(callees, content: content, channelId: channelId, expire: expire, noResponse: noResponse);
        final same = _refs.refOf(call);
        _refs.addCall(ref, call);
        return {'same': same};
    }
    return null;
  }

  void _listen(String what) {
    String announce(Invitation invitation) {
      final Invitation(:id, :callUuid, :peer, :content, :channelId) = invitation;
      final ref = 'in:$id';
      _emit('incoming', {
        'ref': ref,
        'id': id,
        'callUuid': callUuid,
        'peer': peer,
        'peerName': invitation.peerName,
        'peerPicture': invitation.peerPicture,
        'video': invitation.video,
        'content': content,
        'channelId': channelId,
      });
      return ref;
    }

    if (what == 'call') _client.incomingCalls.listen((call) => _refs.addCall(announce(call.invitation), call));
    if (what == 'invitation') _client.incomingInvitations.listen((i) => _refs.addInvitation(announce(i), i));
  }

  Future<String> _askForToken({bool refused = false}) {
    _emit('token', {'ask': ++_lastAsk, 'refused': refused});
    return (_asks[_lastAsk] = Completer()).future;
  }
}
