#import "Bridge.h"

typedef void (^Completion)(AgoraRtmInvitationApiCallErrorCode errorCode);

/// `_invitations` keeps each invitation from its beginning until its last event, by its handle. The delegate thus gets
/// the same object each time, even if the app does not keep it. Only the main queue uses that table.
@implementation AgoraRtmCallKit

@synthesize rtmKit = _rtmKit;
@synthesize callDelegate = _callDelegate;

- (instancetype)initWithKit:(AgoraRtmKit *)kit handle:(void *)kitHandle {
    if (!(self = [super init])) return nil;
    _rtmKit = kit;
    _invitations = [[NSMutableDictionary alloc] init];
    __weak AgoraRtmCallKit *weakSelf = self;
    _handle = RingfleetCreateCallKit(kitHandle, ^(const char *json, void *handle) {
        NSDictionary *event = RingfleetDecode(json);
        BOOL isNew = [[event objectForKey:@"event"] isEqual:@"received"];
        // This object releases the handle, also if the call kit has gone.
        AgoraRtmRemoteInvitation *received = isNew ? [[AgoraRtmRemoteInvitation alloc] initWithHandle:handle] : nil;
        if (received) [weakSelf keep:received handle:handle];
        [weakSelf receive:event handle:handle];
    });
    return self;
}

- (void)dealloc {
    RingfleetRelease(_handle);
}

- (void)setCallDelegate:(id<AgoraRtmCallDelegate>)delegate {
    _callDelegate = delegate;
    if (delegate) RingfleetListen(_handle);
}

#pragma mark - Requests

- (void)sendLocalInvitation:(AgoraRtmLocalInvitation *)invitation completion:(Completion)completion {
    NSDictionary *request = @{
        @"method" : @"send",
        @"user" : RingfleetText(invitation.calleeId),
        @"content" : RingfleetText(invitation.content),
        @"channelId" : RingfleetText(invitation.channelId),
    };
    [self perform:request
            handle:[invitation handle]
        completion:^(AgoraRtmInvitationApiCallErrorCode errorCode) {
            if (errorCode == AgoraRtmInvitationApiCallErrorOk) [self keep:invitation handle:[invitation handle]];
            if (completion) completion(errorCode);
        }];
}

- (void)cancelLocalInvitation:(AgoraRtmLocalInvitation *)invitation completion:(Completion)completion {
    [self perform:@{@"method" : @"cancel"} handle:[invitation handle] completion:completion];
}

- (void)acceptRemoteInvitation:(AgoraRtmRemoteInvitation *)invitation completion:(Completion)completion {
    NSDictionary *request = @{@"method" : @"accept", @"response" : RingfleetText(invitation.response)};
    [self perform:request handle:[invitation handle] completion:completion];
}

- (void)refuseRemoteInvitation:(AgoraRtmRemoteInvitation *)invitation completion:(Completion)completion {
    NSDictionary *request = @{@"method" : @"refuse", @"response" : RingfleetText(invitation.response)};
    [self perform:request handle:[invitation handle] completion:completion];
}

- (void)perform:(NSDictionary *)request handle:(void *)handle completion:(Completion)completion {
    RingfleetPerform(_handle, RingfleetEncode(request), handle, ^(const char *answer) {
        if (completion) completion(RingfleetNumber(RingfleetDecode(answer), @"code"));
    });
}

#pragma mark - Events

- (void)keep:(id)invitation handle:(void *)handle {
    [_invitations setObject:invitation forKey:[NSValue valueWithPointer:handle]];
}

- (void)receive:(NSDictionary *)event handle:(void *)handle {
    NSValue *key = [NSValue valueWithPointer:handle];
    id invitation = [_invitations objectForKey:key];
    NSString *name = [event objectForKey:@"event"];
    NSInteger code = RingfleetNumber(event, @"code");
    if ([invitation isKindOfClass:[AgoraRtmLocalInvitation class]]) {
        [self tell:name local:invitation code:code];
    } else if (invitation) {
        [self tell:name remote:invitation code:code];
    }
    BOOL continues = [name isEqual:@"received"] || [name isEqual:@"receivedByPeer"];
    if (!continues) [_invitations removeObjectForKey:key];
}

- (void)tell:(NSString *)event local:(AgoraRtmLocalInvitation *)invitation code:(NSInteger)code {
    id<AgoraRtmCallDelegate> delegate = _callDelegate;
    BOOL (^wants)(NSString *, SEL) = ^BOOL(NSString *name, SEL method) {
        return [event isEqual:name] && [delegate respondsToSelector:method];
    };
    if (wants(@"receivedByPeer", @selector(rtmCallKit:localInvitationReceivedByPeer:))) {
        [delegate rtmCallKit:self localInvitationReceivedByPeer:invitation];
    } else if (wants(@"accepted", @selector(rtmCallKit:localInvitationAccepted:withResponse:))) {
        [delegate rtmCallKit:self localInvitationAccepted:invitation withResponse:invitation.response];
    } else if (wants(@"refused", @selector(rtmCallKit:localInvitationRefused:withResponse:))) {
        [delegate rtmCallKit:self localInvitationRefused:invitation withResponse:invitation.response];
    } else if (wants(@"canceled", @selector(rtmCallKit:localInvitationCanceled:))) {
        [delegate rtmCallKit:self localInvitationCanceled:invitation];
    } else if (wants(@"failure", @selector(rtmCallKit:localInvitationFailure:errorCode:))) {
        [delegate rtmCallKit:self localInvitationFailure:invitation errorCode:code];
    }
}

- (void)tell:(NSString *)event remote:(AgoraRtmRemoteInvitation *)invitation code:(NSInteger)code {
    id<AgoraRtmCallDelegate> delegate = _callDelegate;
    BOOL (^wants)(NSString *, SEL) = ^BOOL(NSString *name, SEL method) {
        return [event isEqual:name] && [delegate respondsToSelector:method];
    };
    if (wants(@"received", @selector(rtmCallKit:remoteInvitationReceived:))) {
        [delegate rtmCallKit:self remoteInvitationReceived:invitation];
    } else if (wants(@"accepted", @selector(rtmCallKit:remoteInvitationAccepted:))) {
        [delegate rtmCallKit:self remoteInvitationAccepted:invitation];
    } else if (wants(@"refused", @selector(rtmCallKit:remoteInvitationRefused:))) {
        [delegate rtmCallKit:self remoteInvitationRefused:invitation];
    } else if (wants(@"canceled", @selector(rtmCallKit:remoteInvitationCanceled:))) {
        [delegate rtmCallKit:self remoteInvitationCanceled:invitation];
    } else if (wants(@"failure", @selector(rtmCallKit:remoteInvitationFailure:errorCode:))) {
        [delegate rtmCallKit:self remoteInvitationFailure:invitation errorCode:code];
    }
}

@end
