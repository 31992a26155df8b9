part of 'client.dart';

/// The four ways to call, with or without video. The methods are the same as those of [Client].
final class Dialing {
  Dialing._(this._board, {required bool video}) : _video = video;

  final Switchboard _board;
  final bool _video;

  Call call(String callee, {String content = '', String channelId = '', Duration? expire, Duration? noResponse}) {
    final terms = Terms(content, channelId, expire, noResponse, video: _video);
    return _board.phone.call({callee}, () => [_board.invite(callee, terms)], video: _video);
  }

  Call callTeam(
    Iterable<String> callees, {
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) {
    final (users, terms) = (_board.members(callees), Terms(content, channelId, expire, noResponse, video: _video));
    return _board.phone.call(users, () => _board.inviteGroup(users, terms, isOpen: false).invitations, video: _video);
  }

  OutgoingInvitation invite(
    String callee, {
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) => _board.invite(callee, Terms(content, channelId, expire, noResponse, video: _video));

  GroupInvitation inviteGroup(
    Iterable<String> callees, {
    bool open = false,
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) {
    final (users, terms) = (_board.members(callees), Terms(content, channelId, expire, noResponse, video: _video));
    return _board.inviteGroup(users, terms, isOpen: open);
  }
}
