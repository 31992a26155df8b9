#import "AgoraRtmCodes.h"

NS_ASSUME_NONNULL_BEGIN

/// The caller's view of an invitation. Set its properties, and pass it to `sendLocalInvitation:completion:`.
@interface AgoraRtmLocalInvitation : NSObject {
  @private
    void *_handle;
    NSString *_calleeId;
    NSString *_content;
    NSString *_channelId;
}

@property (nonatomic, copy) NSString *calleeId;
/// At most 8,192 bytes of UTF-8.
@property (nonatomic, copy, nullable) NSString *content;
/// At most 64 bytes of UTF-8.
@property (nonatomic, copy, nullable) NSString *channelId;
@property (nonatomic, copy, nullable, readonly) NSString *response;
/// The state changes right before the delegate is called.
@property (nonatomic, readonly) AgoraRtmLocalInvitationState state;

- (instancetype)initWithCalleeId:(NSString *)calleeId;

@end

/// The callee's view of an invitation.
@interface AgoraRtmRemoteInvitation : NSObject {
  @private
    void *_handle;
    NSString *_response;
}

@property (nonatomic, copy, readonly) NSString *callerId;
@property (nonatomic, copy, nullable, readonly) NSString *content;
@property (nonatomic, copy, nullable, readonly) NSString *channelId;
/// The text for the caller, of at most 8,192 bytes of UTF-8. Set it before you accept or refuse.
@property (nonatomic, copy, nullable) NSString *response;
/// The state changes with the accept, and right before the delegate gets the outcome.
@property (nonatomic, readonly) AgoraRtmRemoteInvitationState state;

@end

NS_ASSUME_NONNULL_END
