// The module has no rules of its own. Each object forwards to its counterpart in the Swift module AgoraRtmKit.
//
// The classes declare their instance variables in the headers, synthesize their properties, and use no subscripts,
// because GCC's runtime for Objective-C needs that. The tests use that runtime on Linux.

#import "include/AgoraRtmKit/AgoraRtmKit.h"

#pragma mark - The C functions of sdk/swift/Sources/AgoraRtmKit/C

// A handle is a Swift object. Requests, answers and events are JSON, whose fields are listed in JSON.swift.

/// Gets an event on the main queue. With the event `received` it becomes the owner of the invitation's handle.
typedef void (^RingfleetListener)(const char *event, void *invitation);
typedef void (^RingfleetReader)(const char *answer);

/// Returns NULL if the request has no address of a node.
void *RingfleetCreateKit(const char *request, RingfleetListener listener);
void *RingfleetCreateCallKit(void *kit, RingfleetListener listener);
void *RingfleetCreateInvitation(void);
void RingfleetRelease(void *handle);
/// Calls a method of a kit or a call kit. The completion comes on the main queue.
void RingfleetPerform(void *target, const char *request, void *invitation, RingfleetReader completion);
/// Calls the reader before it returns.
void RingfleetReadInvitation(void *invitation, RingfleetReader reader);

#pragma mark - Values

/// Returns a value for a request. It turns nil, and an object that is no string, into null.
id RingfleetText(id text);
/// The result lasts as long as the current autorelease pool.
const char *RingfleetEncode(NSDictionary *request);
NSDictionary *RingfleetDecode(const char *json);
NSInteger RingfleetNumber(NSDictionary *answer, NSString *key);
/// Makes the target pass incoming messages or invitations to its listener.
void RingfleetListen(void *target);

#pragma mark - What the classes share

@interface AgoraRtmLocalInvitation (Bridge)
- (void *)handle;
@end

@interface AgoraRtmRemoteInvitation (Bridge)
- (instancetype)initWithHandle:(void *)handle;
- (void *)handle;
@end

@interface AgoraRtmCallKit (Bridge)
- (instancetype)initWithKit:(AgoraRtmKit *)kit handle:(void *)kitHandle;
@end

@interface AgoraRtmMessage (Bridge)
+ (AgoraRtmMessage *)messageInEvent:(NSDictionary *)event;
@end

@interface AgoraRtmPeerOnlineStatus (Bridge)
+ (NSArray<AgoraRtmPeerOnlineStatus *> *)statusesInAnswer:(NSDictionary *)answer;
@end
