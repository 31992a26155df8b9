# Builds the apps for phones with their real toolchains. .ci/run tests them only on fakes of the frameworks.
name: Examples

on:
  pull_request:
    paths:
      - .github/examples/**
      - .github/workflows/examples.yml
      - Package.swift
      - examples/android/**
      - examples/flutter/**
      - examples/ios/**
      - sdk/dart/**
      - sdk/kotlin/**
      - sdk/swift/**
  schedule:
    - cron: "43 3 * * 1" # the toolchains and libraries also change
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: examples-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  ios:
    runs-on: macos-15
    timeout-minutes: 30
    defaults:
      run:
        working-directory: .github/examples/ios
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: brew install xcodegen
      - run: xcodegen generate
      - run: xcodebuild build -project Ring.xcodeproj -scheme Ring -destination generic/platform=iOS

  android:
    runs-on: ubuntu-24.04 # has the Android SDK and Maven
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
      - uses: gradle/actions/setup-gradle@v5
        with:
          gradle-version: "8.13"
      - run: mvn --batch-mode --no-transfer-progress -f sdk/kotlin -P android install -Dmaven.test.skip
      - run: gradle --project-dir .github/examples/android assembleRelease

  flutter:
    name: flutter (${{ matrix.platform }})
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - {platform: android, runner: ubuntu-24.04}
          - {platform: ios, runner: macos-26}
    defaults:
      run:
        working-directory: examples/flutter
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-java@v5
        if: matrix.platform == 'android'
        with:
          distribution: temurin
          java-version: 17
      - uses: subosito/flutter-action@v2
        with:
          channel: stable
      - run: flutter config --no-enable-swift-package-manager # the call screen's package needs CocoaPods
      - run: flutter create --platforms ${{ matrix.platform }} .
      - name: Build for Android
        if: matrix.platform == 'android'
        run: |
          echo '-keep class com.hiennv.flutter_callkit_incoming.** { *; }' >android/app/proguard-rules.pro
          flutter build apk --release
      - name: Build for iOS
        if: matrix.platform == 'ios'
        # The example's Firebase needs iOS 15.
        run: |
          sed -i '' -E 's/(IPHONEOS_DEPLOYMENT_TARGET = )1[0-4]\.0/\115.0/' ios/Runner.xcodeproj/project.pbxproj
          flutter build ios --release --no-codesign
