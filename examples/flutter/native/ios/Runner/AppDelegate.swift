import Flutter
import UIKit

/// Starts Dart and the plugins at every launch. Flutter's template does that only when a scene connects, and a launch
/// for a VoIP push may have no scene.
@main
@objc class AppDelegate: FlutterAppDelegate {
  let engine = FlutterEngine(name: "main")

  override func application(
    _ application: UIApplication, didFinishLaunchingWithOptions launchOptions: [UIApplication.LaunchOptionsKey: Any]?
  ) -> Bool {
    engine.run()
    GeneratedPluginRegistrant.register(with: engine)
    return super.application(application, didFinishLaunchingWithOptions: launchOptions)
  }
}
