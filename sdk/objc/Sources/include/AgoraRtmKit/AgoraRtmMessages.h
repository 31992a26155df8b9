#import "AgoraRtmCodes.h"

NS_ASSUME_NONNULL_BEGIN

/// A peer message with a text of up to 32,768 bytes.
@interface AgoraRtmMessage : NSObject {
  @private
    NSString *_text;
    long long _serverReceivedTs;
}

@property (nonatomic, readonly) AgoraRtmMessageType type;
@property (nonatomic, copy) NSString *text;
/// When the message has arrived at this device, in milliseconds since 1970.
@property (nonatomic, readonly) long long serverReceivedTs;
/// It is always NO, because nodes do not store messages.
@property (nonatomic, readonly) BOOL isOfflineMessage;

- (instancetype)initWithText:(NSString *)text;

@end

/// A peer message with up to about 24,000 bytes. Its `text` is the description.
@interface AgoraRtmRawMessage : AgoraRtmMessage {
  @private
    NSData *_rawData;
}

@property (nonatomic, copy) NSData *rawData;

- (instancetype)initWithRawData:(NSData *)rawData description:(NSString *)description;

@end

/// The options have no effect, because nodes do not store messages.
@interface AgoraRtmSendMessageOptions : NSObject {
  @private
    BOOL _enableOfflineMessaging;
    BOOL _enableHistoricalMessaging;
}

@property (nonatomic) BOOL enableOfflineMessaging;
@property (nonatomic) BOOL enableHistoricalMessaging;

@end

@interface AgoraRtmPeerOnlineStatus : NSObject {
  @private
    NSString *_peerId;
    AgoraRtmPeerOnlineState _state;
    BOOL _isInCall;
    BOOL _hasDoNotDisturb;
}

@property (nonatomic, copy, readonly) NSString *peerId;
@property (nonatomic, readonly) BOOL isOnline;
/// It is never `AgoraRtmPeerOnlineStateUnreachable`.
@property (nonatomic, readonly) AgoraRtmPeerOnlineState state;
/// Agora's SDK lacks this property and the next. They are `NO` in a subscription, and unless the nodes run with
/// `--presence-activity`.
@property (nonatomic, readonly) BOOL isInCall;
@property (nonatomic, readonly) BOOL hasDoNotDisturb;

@end

NS_ASSUME_NONNULL_END
