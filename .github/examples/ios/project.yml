# The Xcode project that examples/ios/README.md lets its reader create, as a specification for XcodeGen.
name: Ring
packages:
  ringfleet:
    path: ../../..
  RingfleetWebRTC:
    path: ../../../sdk/swift/RingfleetWebRTC
targets:
  Ring:
    type: application
    platform: iOS
    deploymentTarget: "16.0"
    sources: [../../../examples/ios/App]
    dependencies:
      - {package: ringfleet, product: Ringfleet}
      - {package: ringfleet, product: RingfleetCallKit}
      - {package: RingfleetWebRTC, product: RingfleetWebRTC}
    scheme: {}
    settings:
      ASSETCATALOG_COMPILER_APPICON_NAME: ""
      CODE_SIGNING_ALLOWED: false
      GENERATE_INFOPLIST_FILE: true
      INFOPLIST_FILE: ../../../examples/ios/Info.plist
      PRODUCT_BUNDLE_IDENTIFIER: com.example.ring
      SWIFT_VERSION: "6.0"
