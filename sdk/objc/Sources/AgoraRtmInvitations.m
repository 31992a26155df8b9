#import "Bridge.h"

/// Returns the properties that the Swift object has now.
static NSDictionary *Properties(void *handle) {
    __block NSDictionary *properties = nil;
    if (handle) RingfleetReadInvitation(handle, ^(const char *json) { properties = RingfleetDecode(json); });
    return properties;
}

@implementation AgoraRtmLocalInvitation

@synthesize calleeId = _calleeId;
@synthesize content = _content;
@synthesize channelId = _channelId;

- (instancetype)init {
    return [self initWithCalleeId:@""];
}

- (instancetype)initWithCalleeId:(NSString *)calleeId {
    if ((self = [super init])) {
        _handle = RingfleetCreateInvitation();
        _calleeId = [calleeId copy];
    }
    return self;
}

- (void)dealloc {
    RingfleetRelease(_handle);
}

- (NSString *)response {
    return [Properties(_handle) objectForKey:@"response"];
}

- (AgoraRtmLocalInvitationState)state {
    return RingfleetNumber(Properties(_handle), @"state");
}

- (void *)handle {
    return _handle;
}

@end

@implementation AgoraRtmRemoteInvitation

@synthesize response = _response;

- (instancetype)initWithHandle:(void *)handle {
    if ((self = [super init])) _handle = handle;
    return self;
}

- (void)dealloc {
    RingfleetRelease(_handle);
}

- (NSString *)callerId {
    return [Properties(_handle) objectForKey:@"user"] ?: @"";
}

- (NSString *)content {
    return [Properties(_handle) objectForKey:@"content"];
}

- (NSString *)channelId {
    return [Properties(_handle) objectForKey:@"channelId"];
}

- (AgoraRtmRemoteInvitationState)state {
    return RingfleetNumber(Properties(_handle), @"state");
}

- (void *)handle {
    return _handle;
}

@end
