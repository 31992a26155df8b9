#import "AgoraRtmInvitations.h"

NS_ASSUME_NONNULL_BEGIN

@class AgoraRtmCallKit;
@class AgoraRtmKit;

typedef void (^AgoraRtmLocalInvitationSendBlock)(AgoraRtmInvitationApiCallErrorCode errorCode);
typedef void (^AgoraRtmLocalInvitationCancelBlock)(AgoraRtmInvitationApiCallErrorCode errorCode);
typedef void (^AgoraRtmRemoteInvitationAcceptBlock)(AgoraRtmInvitationApiCallErrorCode errorCode);
typedef void (^AgoraRtmRemoteInvitationRefuseBlock)(AgoraRtmInvitationApiCallErrorCode errorCode);

/// The events of invitations (docs/spec.md, "Callbacks").
@protocol AgoraRtmCallDelegate <NSObject>
@optional

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit localInvitationReceivedByPeer:(AgoraRtmLocalInvitation *)invitation;
- (void)rtmCallKit:(AgoraRtmCallKit *)callKit
    localInvitationAccepted:(AgoraRtmLocalInvitation *)invitation
               withResponse:(nullable NSString *)response;
- (void)rtmCallKit:(AgoraRtmCallKit *)callKit
    localInvitationRefused:(AgoraRtmLocalInvitation *)invitation
              withResponse:(nullable NSString *)response;
- (void)rtmCallKit:(AgoraRtmCallKit *)callKit localInvitationCanceled:(AgoraRtmLocalInvitation *)invitation;
- (void)rtmCallKit:(AgoraRtmCallKit *)callKit
    localInvitationFailure:(AgoraRtmLocalInvitation *)invitation
                 errorCode:(AgoraRtmLocalInvitationErrorCode)errorCode;

- (void)rtmCallKit:(AgoraRtmCallKit *)callKit remoteInvitationReceived:(AgoraRtmRemoteInvitation *)invitation;
- (void)rtmCallKit:(AgoraRtmCallKit *)callKit remoteInvitationAccepted:(AgoraRtmRemoteInvitation *)invitation;
- (void)rtmCallKit:(AgoraRtmCallKit *)callKit remoteInvitationRefused:(AgoraRtmRemoteInvitation *)invitation;
- (void)rtmCallKit:(AgoraRtmCallKit *)callKit remoteInvitationCanceled:(AgoraRtmRemoteInvitation *)invitation;
- (void)rtmCallKit:(AgoraRtmCallKit *)callKit
    remoteInvitationFailure:(AgoraRtmRemoteInvitation *)invitation
                  errorCode:(AgoraRtmRemoteInvitationErrorCode)errorCode;

@end

/// Sends and answers invitations. Completions and the delegate are called on the main queue.
@interface AgoraRtmCallKit : NSObject {
  @private
    void *_handle;
    __weak AgoraRtmKit *_rtmKit;
    __weak id<AgoraRtmCallDelegate> _callDelegate;
    NSMutableDictionary *_invitations;
}

@property (nonatomic, weak, nullable, readonly) AgoraRtmKit *rtmKit;
/// An invitation that arrives before the first delegate is set waits for that delegate.
@property (nonatomic, weak, nullable) id<AgoraRtmCallDelegate> callDelegate;

/// Use `getRtmCallKit` of the kit.
- (instancetype)init __attribute__((unavailable));

/// The completion comes when the node has taken or refused the invitation, and before the delegate hears of it. After
/// an error the delegate is not called.
- (void)sendLocalInvitation:(AgoraRtmLocalInvitation *)invitation
                 completion:(nullable AgoraRtmLocalInvitationSendBlock)completion;

- (void)cancelLocalInvitation:(AgoraRtmLocalInvitation *)invitation
                   completion:(nullable AgoraRtmLocalInvitationCancelBlock)completion;

/// Begin the call on `remoteInvitationAccepted`, and not on the completion: the caller may have canceled meanwhile.
- (void)acceptRemoteInvitation:(AgoraRtmRemoteInvitation *)invitation
                    completion:(nullable AgoraRtmRemoteInvitationAcceptBlock)completion;

/// A response that is too long is cut, so that the refusal is not lost.
- (void)refuseRemoteInvitation:(AgoraRtmRemoteInvitation *)invitation
                    completion:(nullable AgoraRtmRemoteInvitationRefuseBlock)completion;

@end

NS_ASSUME_NONNULL_END
