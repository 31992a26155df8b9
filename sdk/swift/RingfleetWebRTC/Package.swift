// swift-tools-version: 6.0

// This is a package of its own, because SwiftPM would otherwise download the WebRTC framework for every app that uses
// ringfleet.

import PackageDescription

let package = Package(
    name: "RingfleetWebRTC",
    platforms: [.iOS(.v16)],
    products: [.library(name: "RingfleetWebRTC", targets: ["RingfleetWebRTC"])],
    dependencies: [
        .package(name: "ringfleet", path: "../../.."),
        // Each release of Chromium is a new major version.
        .package(url: "https://github.com/stasel/WebRTC.git", "124.0.0"..<"1000.0.0"),
    ],
    targets: [
        .target(
            name: "RingfleetWebRTC", dependencies: [.product(name: "Ringfleet", package: "ringfleet"), "WebRTC"],
            path: "Sources")
    ]
)
