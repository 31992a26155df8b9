// swift-tools-version: 5.9
import PackageDescription

// Flutter links all plugins into one folder, and finds the dependencies between them by these relative paths. It
// expects hyphens in the name of a product. ringfleet_call_screen.podspec builds the same sources for CocoaPods.
let package = Package(
  name: "ringfleet_call_screen",
  platforms: [.iOS("13.0")],
  products: [.library(name: "ringfleet-call-screen", targets: ["ringfleet_call_screen"])],
  dependencies: [
    .package(name: "FlutterFramework", path: "../FlutterFramework"),
    .package(name: "flutter_callkit_incoming", path: "../flutter_callkit_incoming"),
  ],
  targets: [
    .target(
      name: "ringfleet_call_screen",
      dependencies: [
        .product(name: "FlutterFramework", package: "FlutterFramework"),
        .product(name: "flutter-callkit-incoming", package: "flutter_callkit_incoming"),
      ])
  ]
)
