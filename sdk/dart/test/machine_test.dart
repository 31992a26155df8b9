// Replays the vectors of the machines (sdk/conformance/machines.md).

import 'dart:convert';
import 'dart:io';

import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/src/invitations/machine.dart';
import 'package:ringfleet/src/wire/endings.dart';
import 'package:ringfleet/src/wire/json.dart';
import 'package:ringfleet/src/wire/view.dart';

import 'support/harness.dart';

void machineTests() {
  final vectors = jsonDecode(File('../conformance/machines.json').readAsStringSync()) as Frame;

  test("a caller's machine takes each step of the vectors", () => _replay(vectors, 'local', CallerMachine.new));
  test("a callee's machine takes each step of the vectors", () => _replay(vectors, 'remote', CalleeMachine.new));

  test('the ends of connections have their names', () {
    for (final MapEntry(:key, :value) in (vectors['ends']! as Frame).entries) {
      expect(Ending(int.parse(key)).name.name, value);
    }
    expect(const Ending(4999).name.name, '4999');
  });
}

void _replay(Frame vectors, String side, Machine Function() create) {
  List<Frame> list(String name) => ((vectors[side]! as Frame)[name]! as List<Object?>).cast();
  final (inputs, outputs, states) = (list('inputs'), list('outputs'), list('states'));

  // A machine cannot be copied, so each state is reached again by the inputs that first led to it.
  final paths = {0: <Frame>[]};
  Machine reach(List<Frame> path) => path.fold(create(), (machine, input) {
    _step(machine, input, side);
    return machine;
  });

  for (final (number, state) in states.indexed) {
    final steps = (state['steps']! as List<Object?>).cast<List<Object?>>();
    expect(steps.length, inputs.length);
    for (final (index, input) in inputs.indexed) {
      final [next, output] = steps[index].cast<int>();
      final about = '$side, state $number, input $input';
      final machine = reach(paths[number]!);
      final step = _step(machine, input, side);
      expect(
        _onWire({
          'event': step.event ? _event(machine) : null,
          'request': step.request?.name,
          'error': step.error?.name,
          'word': step.report,
        }),
        outputs[output],
        about,
      );
      expect(_describe(machine, states[next].containsKey('resumed')), {...states[next]}..remove('steps'), about);
      paths[next] ??= [...paths[number]!, input];
    }
  }
}

Step _step(Machine machine, Frame input, String side) => switch ((machine, input['do'])) {
  (final CallerMachine caller, 'send') => caller.send(),
  (final CallerMachine caller, 'cancel') => caller.cancel(),
  (final CallerMachine caller, 'withdraw') => caller.id.isEmpty ? caller.withdraw(Reason.callerCanceled) : Step.none,
  (CallerMachine(), 'notLoggedIn') => machine.stage == Stage.idle ? machine.fail(ErrorCode.notLoggedIn) : Step.none,
  (final CalleeMachine callee, 'accept') => callee.reply(accept: true),
  (final CalleeMachine callee, 'refuse') => callee.reply(accept: false),
  (_, 'forget') => machine.forget(),
  (_, 'rejected') => machine.rejected(ErrorCode(input['error']! as String)),
  (_, 'update') => machine.update(View.within(Json({side: input['view']}))!),
  _ => throw StateError('unknown input $input'),
};

String _event(Machine machine) => switch (machine.stage) {
  Stage.accepted => 'Accepted',
  Stage.refused => 'Refused',
  Stage.canceled => 'Canceled',
  Stage.failed => 'Failure',
  _ => machine is CallerMachine ? 'ReceivedByPeer' : 'Received',
};

Object? _describe(Machine machine, bool withResumed) => _onWire({
  'state': machine.side.stageName(machine.stage).split('_STATE_').last,
  'code': machine.code?.name,
  'reason': machine.reason?.name,
  'response': machine.response,
  'settled': machine.settled,
  'word': machine.report,
  'report': machine.fullReport(5000, 'yes'),
  if (machine is CallerMachine && withResumed) 'resumed': machine.resumed(5000),
});

Object? _onWire(Frame frame) => jsonDecode(encodeFrame(frame));
