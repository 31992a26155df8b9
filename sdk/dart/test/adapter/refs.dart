import 'dart:async';

import 'package:ringfleet/platform.dart';
import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'lines.dart';

/// The invitations, groups and calls of one client by their refs, and the events about them.
final class Refs {
  Refs(this._emit, this._clock);

  final Emit _emit;
  final Clock _clock;
  final _targets = <String, Object>{};
  final _refs = Expando<String>();

  Object operator [](String ref) => _targets[ref]!;

  String? refOf(Object target) => _refs[target];

  void addInvitation(String ref, Invitation invitation) {
    if (!_add(ref, invitation)) return;
    _watch(ref, invitation.state, invitation.changes, invitation.ended, () => invitation);
  }

  void addGroup(String ref, GroupInvitation group) {
    _add(ref, group);
    for (final member in group.invitations) {
      addInvitation('$ref/${member.peer}', member);
    }
    group.ended.then((accepted) {
      final decisive = accepted ?? group.invitations.last;
      return decisive.ended.then((outcome) => _emitOutcome(ref, decisive, outcome));
    });
  }

  void addCall(String ref, Call call) {
    if (!_add(ref, call)) return;
    // The listener for invitations and expect() may both get the same invitation, which has one outcome.
    if (refOf(call.invitation) != ref) _watch(ref, call.state, call.changes, call.answered, () => call.invitation);
    _refs[call.invitation] = ref;
    // A joined call begins with its outcome, which the microtask before this one reports.
    scheduleMicrotask(() {
      _emitMembers(ref, call);
      if (call.state == CallState.active) _emitChanged(ref, call);
    });
    call
      ..changes.listen((_) {
        _emitMembers(ref, call);
        _emitChanged(ref, call);
      })
      ..memberJoins.listen((user) {
        _emitMembers(ref, call);
        _emit('memberJoined', {'ref': ref, 'user': user});
      })
      ..peerJoins.listen((_) => _emit('peerJoined', {'ref': ref}))
      ..peerChanges.listen((state) => _emit('peer', {'ref': ref, 'state': state.name}))
      ..messages.listen((message) => _emit('message', {'ref': ref, 'from': message.from, 'text': message.text}));
    call.answered.then((_) => call.ended).then((end) {
      final CallEnd(:reason, :by, :text, :talkTime) = end;
      _emit('ended', {
        'ref': ref,
        'reason': reason.name,
        'by': by.name,
        'text': text,
        'talkMs': talkTime.inMilliseconds,
        'moved': end.moved,
        'timeLimit': end.timeLimit,
        'nobodyCame': end.nobodyCame,
        'noMedia': end.noMedia,
      });
    });
  }

  void _emitChanged(String ref, Call call) => _emit('changed', {
    'ref': ref,
    'media': call.media?.name,
    'held': call.held,
    'peerHeld': call.peerHeld,
    'muted': call.muted,
    'cameraOff': call.cameraOff,
    'microphone': call.microphone.name,
    'microphoneSilence': silenceWords[call.microphoneSilence],
    'quality': call.quality.name,
    'qualityReason': call.qualityReason?.name.replaceFirst('Loss', '-loss'),
    'joinable': call.joinable,
    'canAdd': call.canAdd,
    'roomUrl': call.room?.url,
    'roomToken': call.room?.token,
    'remainingMs': call.endsAt?.difference(_clock.now).inMilliseconds,
  });

  void _emitMembers(String ref, Call call) {
    if (call.groupId.isEmpty || call.end != null) return;
    _emit('members', {'ref': ref, 'groupId': call.groupId, 'open': call.isOpen, 'members': memberFields(call)});
  }

  bool _add(String ref, Object target) {
    if (refOf(target) != null) return false;
    _targets[ref] = target;
    _refs[target] = ref;
    return true;
  }

  void _watch(String ref, Enum first, Stream<Enum> states, Future<Outcome> outcome, Invitation Function() current) {
    Enum? shown;
    void show(Enum state) {
      if (state != shown) _emit('state', {'ref': ref, 'id': current().id, 'state': (shown = state).name});
    }

    show(first);
    states.listen(show);
    outcome.then((outcome) => _emitOutcome(ref, current(), outcome));
  }

  void _emitOutcome(String ref, Invitation invitation, Outcome outcome) => _emit('outcome', {
    'ref': ref,
    'id': invitation.id,
    'peer': switch (_targets[ref]) {
      Call(:final peer) => peer,
      _ => invitation.peer,
    },
    'peerName': invitation.peerName,
    'peerPicture': invitation.peerPicture,
    'video': switch (_targets[ref]) {
      Call(:final video) => video,
      _ => invitation.video,
    },
    'direction': invitation is OutgoingInvitation ? 'outgoing' : 'incoming',
    ...outcomeFields(outcome),
  });
}

List<Fields> memberFields(Call call) => [
  for (final m in call.members)
    {
      'user': m.user,
      'name': m.name,
      'state': m.state.name,
      'held': m.held,
      'muted': m.muted,
      'cameraOff': m.cameraOff,
      'microphone': m.microphone.name,
      'microphoneSilence': silenceWords[m.microphoneSilence],
      'cancelable': m.cancelable,
    },
];

const silenceWords = <MicrophoneSilence, String>{
  MicrophoneSilence.noSignal: 'no-signal',
  MicrophoneSilence.systemMuted: 'system-muted',
};

Fields outcomeFields(Outcome outcome) => {
  'reason': outcome.reason?.name,
  ...switch (outcome) {
    Accepted(:final response) => {'outcome': 'accepted', 'response': response},
    Refused(:final response) => {'outcome': 'refused', 'response': response},
    Canceled() => {'outcome': 'canceled'},
    Failed(:final code) => {'outcome': 'failed', 'code': code.name},
  },
};
