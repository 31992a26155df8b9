#import <AgoraRtmKit/AgoraRtmKit.h>

/// Runs the main queue until the condition holds. The deadline is generous, because only a failing test reaches it.
#define UNTIL(...) Until(@"" #__VA_ARGS__, ^BOOL { return __VA_ARGS__; })
#define CHECK(...) ((__VA_ARGS__) ? (void)0 : Fail(@"" #__VA_ARGS__))

void Until(NSString *what, BOOL (^condition)(void));
void Fail(NSString *what) __attribute__((noreturn));
/// Returns a variable of the environment, such as the address of one of the nodes that sdk/objc/check has started.
NSString *Setting(const char *name);
NSString *NewUser(NSString *name);

/// An app on Agora's interface that records its callbacks. Its methods wait for their completions.
@interface App : NSObject <AgoraRtmDelegate, AgoraRtmCallDelegate> {
  @public
    NSString *user;
    AgoraRtmKit *kit;
    /// The callbacks of invitations, in order, and the other callbacks.
    NSMutableArray *events;
    NSMutableArray *kitEvents;
    /// The arguments of the last callbacks.
    AgoraRtmLocalInvitation *local;
    AgoraRtmRemoteInvitation *remote;
    AgoraRtmMessage *message;
}

- (instancetype)initWithUser:(NSString *)user node:(const char *)node;
+ (App *)loggedIn:(NSString *)name node:(const char *)node;

- (AgoraRtmLoginErrorCode)login:(NSString *)token;
- (AgoraRtmInvitationApiCallErrorCode)send:(AgoraRtmLocalInvitation *)invitation;
- (AgoraRtmInvitationApiCallErrorCode)cancel:(AgoraRtmLocalInvitation *)invitation;
- (AgoraRtmInvitationApiCallErrorCode)accept;
- (AgoraRtmInvitationApiCallErrorCode)refuse;
- (AgoraRtmSendPeerMessageErrorCode)send:(AgoraRtmMessage *)message to:(NSString *)peer;

/// Waits until the callbacks of invitations are these, separated by commas.
- (void)sees:(NSString *)expected;
- (void)hears:(NSString *)kitEvent;

@end
