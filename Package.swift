// swift-tools-version: 6.0

// The Swift SDK is in sdk/swift (docs/apps/swift.md). This file is here because a package that is installed by its git
// URL needs it in the root of the repository.

import PackageDescription

let core = Target.target(name: "Ringfleet", path: "sdk/swift/Sources/Ringfleet")
let callKit = Target.target(
    name: "RingfleetCallKit", dependencies: ["Ringfleet"], path: "sdk/swift/Sources/RingfleetCallKit")
let tests = Target.testTarget(
    name: "RingfleetTests", dependencies: ["Ringfleet", "AgoraRtmKit"], path: "sdk/swift/Tests", exclude: ["iOS"])

let package = Package(
    name: "ringfleet",
    platforms: [.iOS(.v16), .macOS(.v13)],
    products: [
        .library(name: "Ringfleet", targets: ["Ringfleet"]),
        .library(name: "RingfleetCallKit", targets: ["RingfleetCallKit"]),
        .library(name: "AgoraRtmKit", targets: ["AgoraRtmKit"]),
    ],
    targets: [
        core, callKit, tests,
        .target(name: "AgoraRtmKit", dependencies: ["Ringfleet"], path: "sdk/swift/Sources/AgoraRtmKit"),
        .executableTarget(name: "ConformanceAdapter", dependencies: ["Ringfleet"], path: "sdk/swift/Adapter"),
    ]
)

#if os(macOS)  // SwiftPM on Linux cannot build Objective-C. sdk/objc/build does that there.
package.products.append(.library(name: "RingfleetObjC", targets: ["RingfleetObjC"]))
package.targets.append(.target(name: "RingfleetObjC", dependencies: ["AgoraRtmKit"], path: "sdk/objc/Sources"))
#endif

// sdk/swift/swiftpm sets this variable on Linux, so that the code for iOS runs on fakes of the frameworks. Apps never
// see these targets.
if Context.environment["RINGFLEET_STUBS"] != nil {
    let stubs: KeyValuePairs<String, [Target.Dependency]> = [
        "AVFoundation.swift": [], "CallKit.swift": ["AVFoundation"], "Combine.swift": [], "Network.swift": [],
        "PushKit.swift": [], "Security.swift": [], "SwiftUI.swift": ["Combine", "UIKit"], "UIKit.swift": [],
        "UserNotifications.swift": [], "WebRTC": ["AVFoundation", "UIKit"],
    ]
    package.targets += stubs.map { source, dependencies in
        .target(
            name: String(source.prefix { $0 != "." }), dependencies: dependencies, path: "sdk/swift/Stubs",
            exclude: stubs.map(\.key).filter { $0 != source }, sources: [source],
            swiftSettings: [.swiftLanguageMode(.v5)])
    }
    let phone: [Target.Dependency] = ["RingfleetCallKit", "RingfleetWebRTC"]
    package.targets += [
        .target(
            name: "RingfleetWebRTC", dependencies: ["Ringfleet", "Security", "SwiftUI", "WebRTC"],
            path: "sdk/swift/RingfleetWebRTC/Sources"),
        .executableTarget(name: "Example", dependencies: phone, path: "examples/ios/App"),
        .executableTarget(name: "TestPhone", dependencies: phone, path: "sdk/swift/TestPhone"),
    ]
    core.dependencies += ["Combine", "Security"]
    callKit.dependencies += ["CallKit", "Network", "PushKit", "UIKit", "UserNotifications"]
    callKit.swiftSettings = [.define("RINGFLEET_STUBS")]
    tests.dependencies += phone + ["Example"]
    tests.exclude = []
}
