// An app in Objective-C against real nodes. It gets each callback and each failure of the guide to call invitations of
// Agora's RTM SDK 1.x for iOS. sdk/objc/check starts the nodes, and the variables that name them are in capitals.

#import "App.h"

#import <signal.h>
#import <spawn.h>
#import <sys/wait.h>
#import <unistd.h>

extern char **environ;

static const char *program;
static pid_t callerProcess;
static App *alice, *bob;
static AgoraRtmLocalInvitation *local;

static AgoraRtmLocalInvitation *InvitationTo(NSString *callee) {
    return [[AgoraRtmLocalInvitation alloc] initWithCalleeId:callee];
}

static void LogIn(const char *node) {
    alice = [App loggedIn:@"alice" node:node];
    bob = [App loggedIn:@"bob" node:node];
    local = InvitationTo(bob->user);
}

static void Ring(void) {
    CHECK([alice send:local] == AgoraRtmInvitationApiCallErrorOk);
    UNTIL([alice->events count] > 0 && [bob->events count] > 0);
}

/// Has characters that JSON escapes, and characters of three and of four bytes.
static NSString *DifficultText(void) {
    const unichar characters[] = {'"', '\\', '\n', 0x547C, 0xD83D, 0xDCDE};
    return [NSString stringWithCharacters:characters length:sizeof characters / sizeof *characters];
}

#pragma mark - Invitations

static void theCalleeAccepts(void) {
    LogIn("NODE");
    local.channelId = @"room-7";
    local.content = DifficultText();
    CHECK(local.state == AgoraRtmLocalInvitationStateIdle);
    Ring();
    CHECK(local.state == AgoraRtmLocalInvitationStateReceivedByRemote);
    CHECK(bob->remote.state == AgoraRtmRemoteInvitationStateInvitationReceived);
    CHECK([bob->remote.callerId isEqual:alice->user]);
    CHECK([bob->remote.channelId isEqual:@"room-7"]);
    CHECK([bob->remote.content isEqual:DifficultText()]);

    bob->remote.response = @"at noon";
    [bob->kit.rtmCallKit acceptRemoteInvitation:bob->remote completion:nil];
    CHECK(bob->remote.state == AgoraRtmRemoteInvitationStateAcceptSentToLocal);
    [alice sees:@"receivedByPeer, accepted(at noon)"];
    [bob sees:@"received, accepted"];
    CHECK(alice->local == local);
    CHECK([local.response isEqual:@"at noon"]);
    CHECK(local.state == AgoraRtmLocalInvitationStateAcceptedByRemote);
    CHECK(bob->remote.state == AgoraRtmRemoteInvitationStateAccepted);
}

static void theCalleeRefuses(void) {
    LogIn("NODE");
    Ring();
    bob->remote.response = @"busy";
    CHECK([bob refuse] == AgoraRtmInvitationApiCallErrorOk);
    [alice sees:@"receivedByPeer, refused(busy)"];
    [bob sees:@"received, refused"];
    CHECK(local.state == AgoraRtmLocalInvitationStateRefusedByRemote);
    CHECK(bob->remote.state == AgoraRtmRemoteInvitationStateRefused);
}

static void theCallerCancels(void) {
    LogIn("NODE");
    Ring();
    CHECK([alice cancel:local] == AgoraRtmInvitationApiCallErrorOk);
    [alice sees:@"receivedByPeer, canceled"];
    [bob sees:@"received, canceled"];
    CHECK(local.state == AgoraRtmLocalInvitationStateCanceled);
    CHECK(bob->remote.state == AgoraRtmRemoteInvitationStateCanceled);
}

static void nobodyAnswers(void) {
    LogIn("NODE_EXPIRE");
    Ring();
    [alice sees:@"receivedByPeer, failure(expire)"];
    [bob sees:@"received, failure(expire)"];
    CHECK(local.state == AgoraRtmLocalInvitationStateFailure);
    CHECK(bob->remote.state == AgoraRtmRemoteInvitationStateFailure);
}

static void theCalleeIsOffline(void) {
    alice = [App loggedIn:@"alice" node:"NODE_NO_RESPONSE"];
    CHECK([alice send:InvitationTo(@"nobody")] == AgoraRtmInvitationApiCallErrorOk);
    [alice sees:@"failure(remoteOffline)"];
}

static void theCalleeHasNoDelegate(void) {
    alice = [App loggedIn:@"alice" node:"NODE_NO_RESPONSE"];
    bob = [[App alloc] initWithUser:NewUser(@"bob") node:"NODE_NO_RESPONSE"];
    CHECK([bob login:nil] == AgoraRtmLoginErrorOk);
    CHECK([alice send:InvitationTo(bob->user)] == AgoraRtmInvitationApiCallErrorOk);
    [alice sees:@"failure(remoteNoResponse)"];
}

static void theCallerIsNotLoggedIn(void) {
    alice = [[App alloc] initWithUser:@"alice" node:"NODE"];
    alice->kit.rtmCallKit.callDelegate = alice;
    [alice->kit.rtmCallKit sendLocalInvitation:InvitationTo(@"bob") completion:nil];
    [alice sees:@"failure(notLoggedIn)"];
}

/// This is the caller's process in the next three tests.
static void CallUntilKilled(NSString *caller, NSString *callee) {
    alice = [[App alloc] initWithUser:caller node:"NODE_ACCEPT_WINDOW"];
    [alice login:nil];
    [alice send:InvitationTo(callee)];
    UNTIL(NO);
}

static void KillCaller(void) {
    kill(callerProcess, SIGKILL);
}

static void PauseCaller(void) {
    kill(callerProcess, SIGSTOP);
    waitpid(callerProcess, NULL, WUNTRACED);
}

static void RingFromAnotherProcess(void) {
    bob = [App loggedIn:@"bob" node:"NODE_ACCEPT_WINDOW"];
    const char *arguments[] = {program, [NewUser(@"alice") UTF8String], [bob->user UTF8String], NULL};
    CHECK(posix_spawn(&callerProcess, program, NULL, NULL, (char **)arguments, environ) == 0);
    atexit(KillCaller);
    [bob sees:@"received"];
}

static void theCallerDoesNotConfirm(void) {
    RingFromAnotherProcess();
    PauseCaller();
    CHECK([bob accept] == AgoraRtmInvitationApiCallErrorOk);
    [bob sees:@"received, failure(acceptFailure)"];
}

static void theCallerIsOfflineAtTheAccept(void) {
    RingFromAnotherProcess();
    KillCaller();
    NSString *caller = bob->remote.callerId;
    [bob->kit subscribePeersOnlineStatus:@[ caller ] completion:nil];
    [bob hears:[caller stringByAppendingString:@" is offline"]];
    CHECK([bob accept] == AgoraRtmInvitationApiCallErrorOk);
    [bob sees:@"received, failure(localOffline)"];
}

static void aSecondAcceptGetsItsError(void) {
    RingFromAnotherProcess();
    PauseCaller();
    [bob->kit.rtmCallKit acceptRemoteInvitation:bob->remote completion:nil];
    CHECK([bob accept] == AgoraRtmInvitationApiCallErrorAlreadyAccept);
}

static void requestsThatBreakARuleGetTheirErrors(void) {
    LogIn("NODE");
    CHECK([alice cancel:local] == AgoraRtmInvitationApiCallErrorNotStarted);
    CHECK([alice send:nil] == AgoraRtmInvitationApiCallErrorInvalidAugment);
    CHECK([bob accept] == AgoraRtmInvitationApiCallErrorInvalidAugment);
    local.content = [@"" stringByPaddingToLength:8193 withString:@"a" startingAtIndex:0];
    CHECK([alice send:local] == AgoraRtmInvitationApiCallErrorInvalidAugment);

    local.content = nil;
    Ring();
    CHECK([alice send:local] == AgoraRtmInvitationApiCallErrorAlreadySent);
    CHECK([bob accept] == AgoraRtmInvitationApiCallErrorOk);
    [alice sees:@"receivedByPeer, accepted()"];
    [bob sees:@"received, accepted"];
    CHECK([alice cancel:local] == AgoraRtmInvitationApiCallErrorAlreadyEnd);
    CHECK([bob refuse] == AgoraRtmInvitationApiCallErrorAlreadyEnd);
}

static void aDelegateNeedsNoMethod(void) {
    LogIn("NODE");
    id silent = [[NSObject alloc] init];
    alice->kit.agoraRtmDelegate = silent;
    alice->kit.rtmCallKit.callDelegate = silent;
    CHECK([alice send:local] == AgoraRtmInvitationApiCallErrorOk);
    [bob sees:@"received"];
    [bob accept];
    UNTIL(local.state == AgoraRtmLocalInvitationStateAcceptedByRemote);
    CHECK(alice->kit.rtmCallKit.callDelegate == silent);
}

#pragma mark - The kit

static void anAppIdOfAgoraIsRefused(void) {
    CHECK([[AgoraRtmKit alloc] initWithAppId:@"0123456789abcdef0123456789abcdef" delegate:nil] == nil);
}

static void aUserLogsInAndOut(void) {
    alice = [App loggedIn:@"alice" node:"NODE"];
    [alice hears:@"connected"];
    CHECK(alice->kit.rtmCallKit.rtmKit == alice->kit);
    CHECK([alice login:nil] == AgoraRtmLoginErrorAlreadyLogin);

    App *second = [[App alloc] initWithUser:alice->user node:"NODE"];
    CHECK([second login:nil] == AgoraRtmLoginErrorOk);
    [alice hears:@"remoteLogin"];
    __block NSInteger result = -1;
    [second->kit logoutWithCompletion:^(AgoraRtmLogoutErrorCode code) { result = code; }];
    UNTIL(result == AgoraRtmLogoutErrorOk);
}

static NSString *SignToken(NSString *lifetime) {
    FILE *output = popen([[Setting("SIGN_TOKEN") stringByAppendingString:lifetime] UTF8String], "r");
    char token[1024];
    CHECK(fscanf(output, "%1023s", token) == 1);
    pclose(output);
    return [NSString stringWithUTF8String:token];
}

static void aTokenExpiresAndIsRenewed(void) {
    alice = [[App alloc] initWithUser:@"alice" node:"NODE_TOKENS"];
    CHECK([alice login:@"forged"] == AgoraRtmLoginErrorInvalidToken);
    UNTIL([alice login:SignToken(@"3s")] == AgoraRtmLoginErrorOk);  // On a slow machine a token may expire unused.
    [alice hears:@"tokenWillExpire"];
    [alice hears:@"tokenDidExpire"];

    [alice->kitEvents removeAllObjects];
    NSString *next = SignToken(@"1h");
    __block BOOL isRenewed = NO;
    [alice->kit renewToken:next completion:^(NSString *token, AgoraRtmRenewTokenErrorCode code) {
        isRenewed = [token isEqual:next] && code == AgoraRtmRenewTokenErrorOk;
    }];
    UNTIL(isRenewed);
    [alice hears:@"connected"];
}

static void peersExchangeMessages(void) {
    LogIn("NODE");
    NSString *arrival = [@"message from " stringByAppendingString:alice->user];
    const unichar zero[] = {0, 'z'};
    NSString *words = [DifficultText() stringByAppendingString:[NSString stringWithCharacters:zero length:2]];
    AgoraRtmMessage *text = [[AgoraRtmMessage alloc] initWithText:words];
    CHECK([alice send:text to:bob->user] == AgoraRtmSendPeerMessageErrorOk);
    [bob hears:arrival];
    CHECK(bob->message.type == AgoraRtmMessageTypeText);
    CHECK([bob->message.text isEqual:words]);
    CHECK(bob->message.serverReceivedTs > 1700000000000);

    NSData *bytes = [NSData dataWithBytes:"\0\xff\x01" length:3];
    AgoraRtmMessage *raw = [[AgoraRtmRawMessage alloc] initWithRawData:bytes description:@"three"];
    CHECK([alice send:raw to:bob->user] == AgoraRtmSendPeerMessageErrorOk);
    UNTIL(bob->message.type == AgoraRtmMessageTypeRaw);
    CHECK([((AgoraRtmRawMessage *)bob->message).rawData isEqual:bytes]);
    CHECK([bob->message.text isEqual:@"three"]);

    CHECK([alice send:text to:@"nobody"] == AgoraRtmSendPeerMessageErrorPeerUnreachable);
    CHECK([alice send:text to:nil] == AgoraRtmSendPeerMessageErrorInvalidUserId);
}

static void theOnlineStatusIsQueried(void) {
    LogIn("NODE");
    NSMutableArray *states = [NSMutableArray array];
    AgoraRtmQueryPeersOnlineBlock note = ^(NSArray *statuses, AgoraRtmQueryPeersOnlineErrorCode code) {
        for (AgoraRtmPeerOnlineStatus *status in statuses) [states addObject:@(status.state)];
    };
    [alice->kit queryPeersOnlineStatus:@[ bob->user, @"nobody" ] completion:note];
    UNTIL([states count] > 0);
    CHECK([states isEqual:@[ @(AgoraRtmPeerOnlineStateOnline), @(AgoraRtmPeerOnlineStateOffline) ]]);

    __block NSInteger result = -1;
    [alice->kit unsubscribePeersOnlineStatus:@[ bob->user ] completion:^(AgoraRtmPeerSubscriptionStatusErrorCode code) {
        result = code;
    }];
    UNTIL(result == AgoraRtmPeerSubscriptionStatusErrorOk);
}

static void theOnlineStatusSaysDoNotDisturb(void) {
    LogIn("NODE_ACTIVITY");
    NSMutableArray *found = [NSMutableArray array];
    AgoraRtmQueryPeersOnlineBlock note = ^(NSArray *statuses, AgoraRtmQueryPeersOnlineErrorCode code) {
        [found addObjectsFromArray:statuses];
    };
    [alice->kit queryPeersOnlineStatus:@[ @"asleep", bob->user ] completion:note];
    UNTIL([found count] > 0);
    AgoraRtmPeerOnlineStatus *asleep = [found objectAtIndex:0], *awake = [found objectAtIndex:1];
    CHECK(asleep.hasDoNotDisturb && !asleep.isInCall && !awake.hasDoNotDisturb);
}

#if __has_feature(objc_arc)
static void theKitKeepsAnInvitationUntilItsLastCallback(void) {
    __weak AgoraRtmLocalInvitation *sent;
    @autoreleasepool {
        LogIn("NODE");
        Ring();
        sent = local;
        local = nil;
        alice->local = nil;
    }
    @autoreleasepool {
        CHECK(sent != nil);
        [bob refuse];
        [alice sees:@"receivedByPeer, refused()"];
        alice->local = nil;
    }
    CHECK(sent == nil);
}
#endif

#pragma mark - Running the tests

#define TEST(function) {#function, function}

static const struct {
    const char *name;
    void (*run)(void);
} tests[] = {
    TEST(theCalleeAccepts),
    TEST(theCalleeRefuses),
    TEST(theCallerCancels),
    TEST(nobodyAnswers),
    TEST(theCalleeIsOffline),
    TEST(theCalleeHasNoDelegate),
    TEST(theCallerIsNotLoggedIn),
    TEST(theCallerDoesNotConfirm),
    TEST(theCallerIsOfflineAtTheAccept),
    TEST(requestsThatBreakARuleGetTheirErrors),
    TEST(aSecondAcceptGetsItsError),
    TEST(aDelegateNeedsNoMethod),
    TEST(anAppIdOfAgoraIsRefused),
    TEST(aUserLogsInAndOut),
    TEST(aTokenExpiresAndIsRenewed),
    TEST(peersExchangeMessages),
    TEST(theOnlineStatusIsQueried),
    TEST(theOnlineStatusSaysDoNotDisturb),
#if __has_feature(objc_arc)
    TEST(theKitKeepsAnInvitationUntilItsLastCallback),
#endif
};

/// Without an argument it lists the tests, and with one it runs that test.
int main(int count, const char **arguments) {
    @autoreleasepool {
        program = arguments[0];
        if (count == 3) CallUntilKilled(@(arguments[1]), @(arguments[2]));
        for (size_t i = 0; i < sizeof tests / sizeof *tests; i++) {
            if (count == 1) {
                puts(tests[i].name);
            } else if (strcmp(arguments[1], tests[i].name) == 0) {
                tests[i].run();
                return 0;
            }
        }
    }
    return count == 1 ? 0 : 2;
}
