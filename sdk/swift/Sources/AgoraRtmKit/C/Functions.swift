import Foundation

// The C functions on which the module for Objective-C is built. sdk/objc/Sources/Bridge.h declares and explains them.
// They are no part of the public API.

@_spi(C) public typealias Listener = @convention(block) (UnsafePointer<CChar>, UnsafeMutableRawPointer?) -> Void
@_spi(C) public typealias Reader = @convention(block) (UnsafePointer<CChar>) -> Void

@_spi(C) @_cdecl("RingfleetCreateKit")
public func createKit(_ request: UnsafePointer<CChar>, _ listener: @escaping Listener) -> UnsafeMutableRawPointer? {
    guard let kit = AgoraRtmKit(appId: Request(request).address ?? "", delegate: nil) else { return nil }
    return Unmanaged.passRetained(KitBridge(kit, listener: listener)).toOpaque()
}

@_spi(C) @_cdecl("RingfleetCreateCallKit")
public func createCallKit(_ kit: UnsafeMutableRawPointer, _ listener: @escaping Listener) -> UnsafeMutableRawPointer? {
    guard let calls = (object(kit) as? KitBridge)?.kit.rtmCallKit else { return nil }
    return Unmanaged.passRetained(CallKitBridge(calls, listener: listener)).toOpaque()
}

@_spi(C) @_cdecl("RingfleetCreateInvitation")
public func createInvitation() -> UnsafeMutableRawPointer {
    Unmanaged.passRetained(AgoraRtmLocalInvitation()).toOpaque()
}

@_spi(C) @_cdecl("RingfleetRelease")
public func release(_ handle: UnsafeMutableRawPointer?) {
    if let handle { Unmanaged<AnyObject>.fromOpaque(handle).release() }
}

@_spi(C) @_cdecl("RingfleetPerform")
public func perform(
    _ target: UnsafeMutableRawPointer, _ request: UnsafePointer<CChar>, _ invitation: UnsafeMutableRawPointer?,
    _ completion: @escaping Reader
) {
    let complete = { (answer: Answer) in answer.withJSON(completion) }
    switch object(target) {
    case let kit as KitBridge: kit.perform(Request(request), complete)
    case let calls as CallKitBridge: calls.perform(Request(request), on: invitation.map(object), complete)
    default: preconditionFailure("the handle is no kit")
    }
}

@_spi(C) @_cdecl("RingfleetReadInvitation")
public func readInvitation(_ invitation: UnsafeMutableRawPointer, _ reader: Reader) {
    switch object(invitation) {
    case let local as AgoraRtmLocalInvitation: Answer(local).withJSON(reader)
    case let remote as AgoraRtmRemoteInvitation: Answer(remote).withJSON(reader)
    default: preconditionFailure("the handle is no invitation")
    }
}

private func object(_ handle: UnsafeMutableRawPointer) -> AnyObject {
    Unmanaged<AnyObject>.fromOpaque(handle).takeUnretainedValue()
}
