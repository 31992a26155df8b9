#import "Bridge.h"

static NSArray *Texts(NSArray *texts) {
    NSMutableArray *values = [NSMutableArray array];
    for (id text in texts) {
        id value = RingfleetText(text);
        [values addObject:value == [NSNull null] ? @"" : value];  // The Swift module refuses an empty id.
    }
    return values;
}

@implementation AgoraRtmKit

@synthesize agoraRtmDelegate = _agoraRtmDelegate;
@synthesize rtmCallKit = _rtmCallKit;

- (instancetype)initWithAppId:(NSString *)appId delegate:(id<AgoraRtmDelegate>)delegate {
    if (!(self = [super init])) return nil;
    __weak AgoraRtmKit *weakSelf = self;
    NSDictionary *request = @{@"address" : RingfleetText(appId)};
    _handle = RingfleetCreateKit(RingfleetEncode(request), ^(const char *event, void *invitation) {
        [weakSelf receive:RingfleetDecode(event)];
    });
    if (!_handle) return nil;
    _rtmCallKit = [[AgoraRtmCallKit alloc] initWithKit:self handle:_handle];
    self.agoraRtmDelegate = delegate;
    return self;
}

- (void)dealloc {
    RingfleetRelease(_handle);
}

- (void)setAgoraRtmDelegate:(id<AgoraRtmDelegate>)delegate {
    _agoraRtmDelegate = delegate;
    if (delegate) RingfleetListen(_handle);
}

- (AgoraRtmCallKit *)getRtmCallKit {
    return _rtmCallKit;
}

#pragma mark - Requests

- (void)loginByToken:(NSString *)token user:(NSString *)userId completion:(AgoraRtmLoginBlock)completion {
    NSDictionary *request = @{@"method" : @"login", @"token" : RingfleetText(token), @"user" : RingfleetText(userId)};
    [self perform:request completion:^(NSInteger code, NSDictionary *answer) {
        if (completion) completion(code);
    }];
}

- (void)logoutWithCompletion:(AgoraRtmLogoutBlock)completion {
    [self perform:@{@"method" : @"logout"} completion:^(NSInteger code, NSDictionary *answer) {
        if (completion) completion(code);
    }];
}

- (void)renewToken:(NSString *)token completion:(AgoraRtmRenewTokenBlock)completion {
    NSString *renewed = [token copy];
    NSDictionary *request = @{@"method" : @"renewToken", @"token" : RingfleetText(renewed)};
    [self perform:request completion:^(NSInteger code, NSDictionary *answer) {
        if (completion) completion(renewed, code);
    }];
}

- (void)sendMessage:(AgoraRtmMessage *)message
             toPeer:(NSString *)peerId
         completion:(AgoraRtmSendPeerMessageBlock)completion {
    NSData *rawData = message.type == AgoraRtmMessageTypeRaw ? ((AgoraRtmRawMessage *)message).rawData : nil;
    NSDictionary *request = @{
        @"method" : @"sendMessage",
        @"user" : RingfleetText(peerId),
        @"text" : RingfleetText(message.text),
        @"rawData" : RingfleetText([rawData base64EncodedStringWithOptions:0]),
    };
    [self perform:request completion:^(NSInteger code, NSDictionary *answer) {
        if (completion) completion(code);
    }];
}

- (void)sendMessage:(AgoraRtmMessage *)message
                toPeer:(NSString *)peerId
    sendMessageOptions:(AgoraRtmSendMessageOptions *)options
            completion:(AgoraRtmSendPeerMessageBlock)completion {
    [self sendMessage:message toPeer:peerId completion:completion];
}

- (void)queryPeersOnlineStatus:(NSArray<NSString *> *)peerIds completion:(AgoraRtmQueryPeersOnlineBlock)completion {
    NSDictionary *request = @{@"method" : @"query", @"users" : Texts(peerIds)};
    [self perform:request completion:^(NSInteger code, NSDictionary *answer) {
        if (completion) completion([AgoraRtmPeerOnlineStatus statusesInAnswer:answer], code);
    }];
}

- (void)subscribePeersOnlineStatus:(NSArray<NSString *> *)peerIds
                        completion:(AgoraRtmSubscriptionRequestBlock)completion {
    NSDictionary *request = @{@"method" : @"subscribe", @"users" : Texts(peerIds)};
    [self perform:request completion:^(NSInteger code, NSDictionary *answer) {
        if (completion) completion(code);
    }];
}

- (void)unsubscribePeersOnlineStatus:(NSArray<NSString *> *)peerIds
                          completion:(AgoraRtmSubscriptionRequestBlock)completion {
    NSDictionary *request = @{@"method" : @"unsubscribe", @"users" : Texts(peerIds)};
    [self perform:request completion:^(NSInteger code, NSDictionary *answer) {
        if (completion) completion(code);
    }];
}

- (void)perform:(NSDictionary *)request completion:(void (^)(NSInteger code, NSDictionary *answer))completion {
    RingfleetPerform(_handle, RingfleetEncode(request), NULL, ^(const char *json) {
        NSDictionary *answer = RingfleetDecode(json);
        completion(RingfleetNumber(answer, @"code"), answer);
    });
}

- (int)setLogFile:(NSString *)logFile {
    return 0;
}

- (int)setLogFileSize:(int)fileSize {
    return 0;
}

- (int)setLogFilters:(AgoraRtmLogFilter)filter {
    return 0;
}

- (int)setParameters:(NSString *)parameters {
    return 0;
}

+ (NSString *)getSDKVersion {
    return @"ringfleet";
}

#pragma mark - Events

- (void)receive:(NSDictionary *)event {
    id<AgoraRtmDelegate> delegate = _agoraRtmDelegate;
    BOOL (^wants)(NSString *, SEL) = ^BOOL(NSString *name, SEL method) {
        return [[event objectForKey:@"event"] isEqual:name] && [delegate respondsToSelector:method];
    };
    if (wants(@"connection", @selector(rtmKit:connectionStateChanged:reason:))) {
        AgoraRtmConnectionState state = RingfleetNumber(event, @"state");
        [delegate rtmKit:self connectionStateChanged:state reason:RingfleetNumber(event, @"code")];
    } else if (wants(@"message", @selector(rtmKit:messageReceived:fromPeer:))) {
        AgoraRtmMessage *message = [AgoraRtmMessage messageInEvent:event];
        [delegate rtmKit:self messageReceived:message fromPeer:[event objectForKey:@"user"]];
    } else if (wants(@"statuses", @selector(rtmKit:PeersOnlineStatusChanged:))) {
        [delegate rtmKit:self PeersOnlineStatusChanged:[AgoraRtmPeerOnlineStatus statusesInAnswer:event]];
    } else if (wants(@"tokenWillExpire", @selector(rtmKitTokenPrivilegeWillExpire:))) {
        [delegate rtmKitTokenPrivilegeWillExpire:self];
    } else if (wants(@"tokenDidExpire", @selector(rtmKitTokenDidExpire:))) {
        [delegate rtmKitTokenDidExpire:self];
    }
}

@end
