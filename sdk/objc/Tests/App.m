#import "App.h"

#import <unistd.h>

#ifdef __APPLE__
static void RunMainQueue(void) {
    [[NSRunLoop mainRunLoop] runUntilDate:[NSDate dateWithTimeIntervalSinceNow:0.005]];
}
#else
// GNUstep's run loop does not know the main queue of Swift's libdispatch. Foundation's run loop uses these functions.
int _dispatch_get_main_queue_handle_4CF(void);
void _dispatch_main_queue_callback_4CF(void *message);

static void RunMainQueue(void) {
    _dispatch_get_main_queue_handle_4CF();
    _dispatch_main_queue_callback_4CF(NULL);
    usleep(5000);
}
#endif

void Until(NSString *what, BOOL (^condition)(void)) {
    NSDate *deadline = [NSDate dateWithTimeIntervalSinceNow:60];
    while (!condition()) {
        if ([deadline timeIntervalSinceNow] < 0) Fail([@"waited in vain for " stringByAppendingString:what]);
        RunMainQueue();
    }
}

void Fail(NSString *what) {
    fprintf(stderr, "%s\n", [what UTF8String]);
    exit(1);
}

NSString *Setting(const char *name) {
    const char *value = getenv(name);
    if (!value) Fail(@"a variable is missing: run make objc-test");
    return [NSString stringWithUTF8String:value];
}

NSString *NewUser(NSString *name) {
    return [NSString stringWithFormat:@"%@-%d", name, getpid()];
}

/// Sends a request whose completion has a code, and returns that code.
#define RESULT(Code, request)                                                                                          \
    __block NSInteger result = -1;                                                                                     \
    void (^done)(Code) = ^(Code code) { result = code; };                                                              \
    request;                                                                                                           \
    UNTIL(result != -1);                                                                                               \
    return result

@implementation App

- (instancetype)initWithUser:(NSString *)name node:(const char *)node {
    if (!(self = [super init])) return nil;
    user = name;
    events = [NSMutableArray array];
    kitEvents = [NSMutableArray array];
    kit = [[AgoraRtmKit alloc] initWithAppId:Setting(node) delegate:self];
    return self;
}

+ (App *)loggedIn:(NSString *)name node:(const char *)node {
    App *app = [[App alloc] initWithUser:NewUser(name) node:node];
    [app->kit getRtmCallKit].callDelegate = app;
    CHECK([app login:nil] == AgoraRtmLoginErrorOk);
    return app;
}

- (AgoraRtmLoginErrorCode)login:(NSString *)token {
    RESULT(AgoraRtmLoginErrorCode, [kit loginByToken:token user:user completion:done]);
}

- (AgoraRtmInvitationApiCallErrorCode)send:(AgoraRtmLocalInvitation *)invitation {
    RESULT(AgoraRtmInvitationApiCallErrorCode, [kit.rtmCallKit sendLocalInvitation:invitation completion:done]);
}

- (AgoraRtmInvitationApiCallErrorCode)cancel:(AgoraRtmLocalInvitation *)invitation {
    RESULT(AgoraRtmInvitationApiCallErrorCode, [kit.rtmCallKit cancelLocalInvitation:invitation completion:done]);
}

- (AgoraRtmInvitationApiCallErrorCode)accept {
    RESULT(AgoraRtmInvitationApiCallErrorCode, [kit.rtmCallKit acceptRemoteInvitation:remote completion:done]);
}

- (AgoraRtmInvitationApiCallErrorCode)refuse {
    RESULT(AgoraRtmInvitationApiCallErrorCode, [kit.rtmCallKit refuseRemoteInvitation:remote completion:done]);
}

- (AgoraRtmSendPeerMessageErrorCode)send:(AgoraRtmMessage *)sent to:(NSString *)peer {
    AgoraRtmSendMessageOptions *options = [[AgoraRtmSendMessageOptions alloc] init];
    RESULT(AgoraRtmSendPeerMessageErrorCode, [kit sendMessage:sent toPeer:peer sendMessageOptions:options completion:done]);
}

- (void)sees:(NSString *)expected {
    NSUInteger count = [[expected componentsSeparatedByString:@", "] count];
    Until(expected, ^BOOL { return [self->events count] >= count; });
    NSString *seen = [events componentsJoinedByString:@", "];
    if (![seen isEqual:expected]) Fail([NSString stringWithFormat:@"%@ instead of %@", seen, expected]);
}

- (void)hears:(NSString *)kitEvent {
    Until(kitEvent, ^BOOL { return [self->kitEvents containsObject:kitEvent]; });
}

#pragma mark - The caller's callbacks

- (void)note:(NSString *)event local:(AgoraRtmLocalInvitation *)invitation {
    local = invitation;
    [events addObject:event];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit localInvitationReceivedByPeer:(AgoraRtmLocalInvitation *)invitation {
    [self note:@"receivedByPeer" local:invitation];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit
    localInvitationAccepted:(AgoraRtmLocalInvitation *)invitation
               withResponse:(NSString *)response {
    [self note:[NSString stringWithFormat:@"accepted(%@)", response] local:invitation];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit
    localInvitationRefused:(AgoraRtmLocalInvitation *)invitation
              withResponse:(NSString *)response {
    [self note:[NSString stringWithFormat:@"refused(%@)", response] local:invitation];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit localInvitationCanceled:(AgoraRtmLocalInvitation *)invitation {
    [self note:@"canceled" local:invitation];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit
    localInvitationFailure:(AgoraRtmLocalInvitation *)invitation
                 errorCode:(AgoraRtmLocalInvitationErrorCode)errorCode {
    NSDictionary *names = @{
        @(AgoraRtmLocalInvitationErrorRemoteOffline) : @"remoteOffline",
        @(AgoraRtmLocalInvitationErrorRemoteNoResponse) : @"remoteNoResponse",
        @(AgoraRtmLocalInvitationErrorExpire) : @"expire",
        @(AgoraRtmLocalInvitationErrorNotLoggedIn) : @"notLoggedIn",
    };
    [self note:[NSString stringWithFormat:@"failure(%@)", [names objectForKey:@(errorCode)]] local:invitation];
}

#pragma mark - The callee's callbacks

- (void)note:(NSString *)event remote:(AgoraRtmRemoteInvitation *)invitation {
    [events addObject:invitation == remote ? event : @"an event of another object"];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit remoteInvitationReceived:(AgoraRtmRemoteInvitation *)invitation {
    remote = invitation;
    [self note:@"received" remote:invitation];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit remoteInvitationAccepted:(AgoraRtmRemoteInvitation *)invitation {
    [self note:@"accepted" remote:invitation];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit remoteInvitationRefused:(AgoraRtmRemoteInvitation *)invitation {
    [self note:@"refused" remote:invitation];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit remoteInvitationCanceled:(AgoraRtmRemoteInvitation *)invitation {
    [self note:@"canceled" remote:invitation];
}

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit
    remoteInvitationFailure:(AgoraRtmRemoteInvitation *)invitation
                  errorCode:(AgoraRtmRemoteInvitationErrorCode)errorCode {
    NSDictionary *names = @{
        @(AgoraRtmRemoteInvitationErrorLocalOffline) : @"localOffline",
        @(AgoraRtmRemoteInvitationErrorAcceptFailure) : @"acceptFailure",
        @(AgoraRtmRemoteInvitationErrorExpire) : @"expire",
    };
    [self note:[NSString stringWithFormat:@"failure(%@)", [names objectForKey:@(errorCode)]] remote:invitation];
}

#pragma mark - The kit's callbacks

- (void)rtmKit:(AgoraRtmKit *)kit
    connectionStateChanged:(AgoraRtmConnectionState)state
                    reason:(AgoraRtmConnectionChangeReason)reason {
    if (state == AgoraRtmConnectionStateConnected && reason == AgoraRtmConnectionChangeReasonLoginSuccess) {
        [kitEvents addObject:@"connected"];
    } else if (state == AgoraRtmConnectionStateAborted && reason == AgoraRtmConnectionChangeReasonRemoteLogin) {
        [kitEvents addObject:@"remoteLogin"];
    }
}

- (void)rtmKit:(AgoraRtmKit *)kit messageReceived:(AgoraRtmMessage *)received fromPeer:(NSString *)peerId {
    message = received;
    [kitEvents addObject:[@"message from " stringByAppendingString:peerId]];
}

- (void)rtmKit:(AgoraRtmKit *)kit PeersOnlineStatusChanged:(NSArray<AgoraRtmPeerOnlineStatus *> *)onlineStatus {
    for (AgoraRtmPeerOnlineStatus *status in onlineStatus) {
        [kitEvents addObject:[status.peerId stringByAppendingString:status.isOnline ? @" is online" : @" is offline"]];
    }
}

- (void)rtmKitTokenPrivilegeWillExpire:(AgoraRtmKit *)kit {
    [kitEvents addObject:@"tokenWillExpire"];
}

- (void)rtmKitTokenDidExpire:(AgoraRtmKit *)kit {
    [kitEvents addObject:@"tokenDidExpire"];
}

@end
