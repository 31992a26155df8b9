// The login, invitations, online status and peer messages of Agora's RTM SDK 1.x, on ringfleet's nodes
// (docs/apps/objective-c.md).
//
// This module is ringfleet's own work. It is not made or endorsed by Agora, and does not talk to Agora's servers.

#import "AgoraRtmCallKit.h"
#import "AgoraRtmMessages.h"

NS_ASSUME_NONNULL_BEGIN

typedef void (^AgoraRtmLoginBlock)(AgoraRtmLoginErrorCode errorCode);
typedef void (^AgoraRtmLogoutBlock)(AgoraRtmLogoutErrorCode errorCode);
typedef void (^AgoraRtmRenewTokenBlock)(NSString *token, AgoraRtmRenewTokenErrorCode errorCode);
typedef void (^AgoraRtmSendPeerMessageBlock)(AgoraRtmSendPeerMessageErrorCode errorCode);
typedef void (^AgoraRtmQueryPeersOnlineBlock)(NSArray<AgoraRtmPeerOnlineStatus *> *_Nullable peerOnlineStatus,
                                              AgoraRtmQueryPeersOnlineErrorCode errorCode);
typedef void (^AgoraRtmSubscriptionRequestBlock)(AgoraRtmPeerSubscriptionStatusErrorCode errorCode);

@protocol AgoraRtmDelegate <NSObject>
@optional

- (void)rtmKit:(AgoraRtmKit *)kit
    connectionStateChanged:(AgoraRtmConnectionState)state
                    reason:(AgoraRtmConnectionChangeReason)reason;
- (void)rtmKit:(AgoraRtmKit *)kit messageReceived:(AgoraRtmMessage *)message fromPeer:(NSString *)peerId;
- (void)rtmKit:(AgoraRtmKit *)kit PeersOnlineStatusChanged:(NSArray<AgoraRtmPeerOnlineStatus *> *)onlineStatus;
/// The token expires in about a minute. Pass a new one to `renewToken:completion:`.
- (void)rtmKitTokenPrivilegeWillExpire:(AgoraRtmKit *)kit;
/// The token has expired. The kit reconnects after `renewToken:completion:`.
- (void)rtmKitTokenDidExpire:(AgoraRtmKit *)kit;

@end

/// Completions and delegates are called on the main queue. The kit logs out when the app releases it.
@interface AgoraRtmKit : NSObject {
  @private
    void *_handle;
    __weak id<AgoraRtmDelegate> _agoraRtmDelegate;
    AgoraRtmCallKit *_rtmCallKit;
}

/// Peer messages are confirmed only after the first delegate was set.
@property (nonatomic, weak, nullable) id<AgoraRtmDelegate> agoraRtmDelegate;
@property (nonatomic, nullable, readonly) AgoraRtmCallKit *rtmCallKit;

- (instancetype)init __attribute__((unavailable));

/// @param appId The address of a node, such as `wss://ring.example.com`. With an app id of Agora the result is nil.
- (nullable instancetype)initWithAppId:(NSString *)appId delegate:(nullable id<AgoraRtmDelegate>)delegate;

- (nullable AgoraRtmCallKit *)getRtmCallKit;

/// @param token A JWT whose subject is the user, or nil for a node in development mode.
- (void)loginByToken:(nullable NSString *)token
                user:(NSString *)userId
          completion:(nullable AgoraRtmLoginBlock)completion;
- (void)logoutWithCompletion:(nullable AgoraRtmLogoutBlock)completion;
- (void)renewToken:(NSString *)token completion:(nullable AgoraRtmRenewTokenBlock)completion;

/// The nodes need `--peer-messages`.
- (void)sendMessage:(AgoraRtmMessage *)message
             toPeer:(NSString *)peerId
         completion:(nullable AgoraRtmSendPeerMessageBlock)completion;
- (void)sendMessage:(AgoraRtmMessage *)message
                toPeer:(NSString *)peerId
    sendMessageOptions:(AgoraRtmSendMessageOptions *)options
            completion:(nullable AgoraRtmSendPeerMessageBlock)completion;

- (void)queryPeersOnlineStatus:(NSArray<NSString *> *)peerIds
                    completion:(nullable AgoraRtmQueryPeersOnlineBlock)completion;
/// Subscribes to at most 512 users. A change may take 5 seconds to show.
- (void)subscribePeersOnlineStatus:(NSArray<NSString *> *)peerIds
                        completion:(nullable AgoraRtmSubscriptionRequestBlock)completion;
- (void)unsubscribePeersOnlineStatus:(NSArray<NSString *> *)peerIds
                          completion:(nullable AgoraRtmSubscriptionRequestBlock)completion;

// The kit writes no log and has no parameters. These methods do nothing, and return 0 for success.

- (int)setLogFile:(NSString *)logFile;
- (int)setLogFileSize:(int)fileSize;
- (int)setLogFilters:(AgoraRtmLogFilter)filter;
- (int)setParameters:(NSString *)parameters;

+ (NSString *)getSDKVersion;

@end

NS_ASSUME_NONNULL_END
