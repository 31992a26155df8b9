// swift-tools-version: 6.0

// The Swift SDK is in sdk/swift (docs/swift.md). This file is here because a package that is installed by its git URL
// needs it in the root of the repository.

import PackageDescription

let package = Package(
    name: "ringfleet",
    platforms: [.iOS(.v16), .macOS(.v13)],
    products: [
        .library(name: "Ringfleet", targets: ["Ringfleet"]),
        .library(name: "AgoraRtmKit", targets: ["AgoraRtmKit"]),
    ],
    targets: [
        .target(name: "Ringfleet", path: "sdk/swift/Sources/Ringfleet"),
        .target(name: "AgoraRtmKit", dependencies: ["Ringfleet"], path: "sdk/swift/Sources/AgoraRtmKit"),
        .executableTarget(name: "ConformanceAdapter", dependencies: ["Ringfleet"], path: "sdk/swift/Adapter"),
        .testTarget(name: "RingfleetTests", dependencies: ["Ringfleet", "AgoraRtmKit"], path: "sdk/swift/Tests"),
    ]
)
