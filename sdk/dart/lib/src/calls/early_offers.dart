import '../invitation.dart';
import '../invitations/record.dart';
import 'exchange.dart';
import 'leg.dart';
import 'limits.dart';

/// The early offer that one call sends or has received (docs/clients/protocol-calls.md, "Early offers").
final class EarlyOffers {
  static const _maxReceivers = 8;

  /// The caller's offer. Null until `connect` has made it.
  SizedText? own;

  final _receivers = <Exchange>{};
  ({int legId, String sdp})? _received;

  /// Returns the legs of the callee that ring for [leg], and are connected.
  static Iterable<Exchange> ringing(Leg leg) {
    if (leg.record is! Outgoing || leg.roster != null) return const [];
    final state = leg.record.state;
    if (state != InvitationState.sending && state != InvitationState.ringing) return const [];
    return leg.exchanges.values.where((exchange) => exchange.connected);
  }

  /// Reports whether the leg of [exchange] must still get [own]. [markSent] follows when it is sent.
  bool isDueFor(Exchange exchange) => _receivers.length < _maxReceivers && !_receivers.contains(exchange);

  void markSent(Exchange exchange) => _receivers.add(exchange);

  /// Keeps the offer of the caller's leg [legId], which a view may list only later.
  void keep(int legId, String sdp) => _received ??= (legId: legId, sdp: sdp);

  /// Returns the offer that the leg of [exchange] has sent, if any.
  String? receivedFrom(Exchange? exchange) => _received?.legId == exchange?.legId ? _received?.sdp : null;
}
