import '../session/session.dart';
import '../wire/json.dart';
import '../wire/view.dart';
import 'record.dart';

/// Remembers invitations by their ids, and reports them to a new node (docs/clients/protocol.md, "Reconnecting").
final class Ledger {
  Ledger(this._session);

  /// How many settled invitations are remembered, so that a late offer does not ring.
  static const _maxSettled = 256;
  static const _maxLoginWords = 1000;

  final Session _session;

  /// Live and ended invitations. The invitation that has ended last is at the end.
  final _records = <String, InvitationRecord>{};

  /// The invitations whose reports did not fit into the Login.
  var _unreported = <InvitationRecord>[];
  int? _reportAt;

  InvitationRecord? operator [](String id) => _records[id];

  Iterable<InvitationRecord> get all => _records.values;

  /// The invitations whose reports a node may still need.
  Iterable<InvitationRecord> get unsettled => all.where((record) => !_isOver(record, _session.limits.linger));

  bool _isOver(InvitationRecord record, int keepMs) {
    final endedAt = record.endedAt;
    return record.machine.settled || (endedAt != null && _session.scheduler.now - endedAt > keepMs);
  }

  void add(InvitationRecord record) {
    if (record.id.isNotEmpty) _records[record.id] = record;
  }

  void remove(InvitationRecord record) => _records.remove(record.id);

  /// Notes that an invitation has ended, and forgets the oldest invitations.
  void retire(InvitationRecord record) {
    remove(record);
    add(record);
    if (_records.length <= _maxSettled) return;
    final over = all.where((old) => _isOver(old, maxTimerMs)).toList();
    over.reversed.skip(_maxSettled).forEach(remove);
  }

  /// Returns the reports that fit into [room] bytes of a Login. The reports that decide an outcome come first.
  Frame words(int room) {
    final records = unsettled.toList();
    final words = <Frame>[];
    _unreported = [];
    for (final record in [...records.where((r) => r.isDecisive), ...records.where((r) => !r.isDecisive)]) {
      final word = record.fullReport;
      if (word == null) continue;
      final size = frameBytes(word) + 1;
      if (words.length < _maxLoginWords && size <= room) {
        words.add(word);
        room -= size;
      } else {
        _unreported.add(record);
      }
    }
    return {if (words.isNotEmpty) 'words': words, 'moreWords': _unreported.isNotEmpty};
  }

  void welcomed() => _report(100);

  /// Sends further reports, at a rate that the node accepts.
  void reportDue() {
    if (_session.scheduler.isDue(_reportAt)) _report(50);
  }

  void _report(int count) {
    for (final record in _unreported.take(count)) {
      // A node that needs an unanswered outgoing invitation asks for it with a Retell.
      final waits = record.machine.side == Side.caller && record.machine.report == null;
      if (record.fullReport case final word? when !waits) _session.send({'word': word});
    }
    _unreported = _unreported.skip(count).toList();
    _reportAt = _unreported.isEmpty ? null : _session.scheduler.wakeIn(1000);
  }
}
