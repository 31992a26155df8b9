// swift-tools-version: 6.0

// This is a package of its own, because SwiftPM would otherwise download the WebRTC framework for every app that uses
// ringfleet. sdk/swift/export-webrtc makes the copy that apps add by its URL.

import PackageDescription

let package = Package(
    name: "RingfleetWebRTC",
    platforms: [.iOS(.v16)],
    products: [.library(name: "RingfleetWebRTC", targets: ["RingfleetWebRTC"])],
    dependencies: [
        .package(name: "ringfleet", path: "../../.."),
        // Each release of Chromium is a new major version. The headers of 141 do not compile, and 149 has a wrong
        // checksum (stasel/WebRTC issues 134 and 152). Raise the limit when the workflow Examples passes with it.
        .package(url: "https://github.com/stasel/WebRTC.git", "124.0.0"..<"149.0.0"),
    ],
    targets: [
        .target(
            name: "RingfleetWebRTC", dependencies: [.product(name: "Ringfleet", package: "ringfleet"), "WebRTC"],
            path: "Sources")
    ]
)
