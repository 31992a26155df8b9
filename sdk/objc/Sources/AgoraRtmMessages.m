#import "Bridge.h"

@implementation AgoraRtmMessage

@synthesize text = _text;
@synthesize serverReceivedTs = _serverReceivedTs;

+ (AgoraRtmMessage *)messageInEvent:(NSDictionary *)event {
    NSString *text = [event objectForKey:@"text"];
    NSString *base64 = [event objectForKey:@"rawData"];
    AgoraRtmMessage *message;
    if (base64) {
        NSData *rawData = [[NSData alloc] initWithBase64EncodedString:base64 options:0];
        message = [[AgoraRtmRawMessage alloc] initWithRawData:rawData description:text];
    } else {
        message = [[AgoraRtmMessage alloc] initWithText:text];
    }
    message->_serverReceivedTs = [[event objectForKey:@"time"] longLongValue];
    return message;
}

- (instancetype)initWithText:(NSString *)text {
    if ((self = [super init])) _text = [text copy];
    return self;
}

- (AgoraRtmMessageType)type {
    return AgoraRtmMessageTypeText;
}

- (BOOL)isOfflineMessage {
    return NO;
}

@end

@implementation AgoraRtmRawMessage

@synthesize rawData = _rawData;

- (instancetype)initWithRawData:(NSData *)rawData description:(NSString *)description {
    if ((self = [super initWithText:description])) _rawData = [rawData copy];
    return self;
}

- (AgoraRtmMessageType)type {
    return AgoraRtmMessageTypeRaw;
}

@end

@implementation AgoraRtmSendMessageOptions

@synthesize enableOfflineMessaging = _enableOfflineMessaging;
@synthesize enableHistoricalMessaging = _enableHistoricalMessaging;

@end

@implementation AgoraRtmPeerOnlineStatus

@synthesize peerId = _peerId;
@synthesize state = _state;
@synthesize isInCall = _isInCall;
@synthesize hasDoNotDisturb = _hasDoNotDisturb;

+ (NSArray<AgoraRtmPeerOnlineStatus *> *)statusesInAnswer:(NSDictionary *)answer {
    NSArray *list = [answer objectForKey:@"statuses"];
    if (!list) return nil;
    NSMutableArray *statuses = [NSMutableArray array];
    for (NSDictionary *fields in list) {
        AgoraRtmPeerOnlineStatus *status = [[AgoraRtmPeerOnlineStatus alloc] init];
        status->_peerId = [[fields objectForKey:@"user"] copy];
        status->_state = RingfleetNumber(fields, @"state");
        status->_isInCall = RingfleetNumber(fields, @"inCall") != 0;
        status->_hasDoNotDisturb = RingfleetNumber(fields, @"doNotDisturb") != 0;
        [statuses addObject:status];
    }
    return statuses;
}

- (BOOL)isOnline {
    return _state == AgoraRtmPeerOnlineStateOnline;
}

@end
