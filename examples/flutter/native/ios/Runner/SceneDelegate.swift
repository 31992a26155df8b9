import Flutter
import UIKit

/// Shows the app delegate's engine. Info.plist must not name the storyboard Main, which would start another engine.
class SceneDelegate: FlutterSceneDelegate {
  override func scene(
    _ scene: UIScene, willConnectTo session: UISceneSession, options connectionOptions: UIScene.ConnectionOptions
  ) {
    guard let windowScene = scene as? UIWindowScene, let app = UIApplication.shared.delegate as? AppDelegate else {
      return
    }
    _ = registerSceneLifeCycle(with: app.engine)
    window = UIWindow(windowScene: windowScene)
    window?.rootViewController = FlutterViewController(engine: app.engine, nibName: nil, bundle: nil)
    window?.makeKeyAndVisible()
    super.scene(scene, willConnectTo: session, options: connectionOptions)
  }
}
