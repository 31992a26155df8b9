#import "Bridge.h"

id RingfleetText(id text) {
    if (![text isKindOfClass:[NSString class]]) return [NSNull null];
    if ([text canBeConvertedToEncoding:NSUTF8StringEncoding]) return text;
    // The app has cut the text inside a surrogate pair, which JSON cannot hold.
    NSData *repaired = [text dataUsingEncoding:NSUTF8StringEncoding allowLossyConversion:YES];
    return [[NSString alloc] initWithData:repaired encoding:NSUTF8StringEncoding] ?: [NSNull null];
}

const char *RingfleetEncode(NSDictionary *request) {
    NSData *json = [NSJSONSerialization dataWithJSONObject:request options:0 error:NULL];
    return [[[NSString alloc] initWithData:json encoding:NSUTF8StringEncoding] UTF8String];
}

NSDictionary *RingfleetDecode(const char *json) {
    NSData *data = [NSData dataWithBytes:json length:strlen(json)];
    return [NSJSONSerialization JSONObjectWithData:data options:0 error:NULL];
}

NSInteger RingfleetNumber(NSDictionary *answer, NSString *key) {
    return [[answer objectForKey:key] integerValue];
}

void RingfleetListen(void *target) {
    RingfleetPerform(target, RingfleetEncode(@{@"method" : @"listen"}), NULL, ^(const char *answer) {});
}
