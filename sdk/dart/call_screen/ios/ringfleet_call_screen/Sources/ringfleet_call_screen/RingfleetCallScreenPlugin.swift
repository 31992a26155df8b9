import AVFoundation
import CallKit
import Flutter
import Foundation
import PushKit
import UIKit
import flutter_callkit_incoming

/// Reports VoIP pushes, which cannot wait for Dart, and serves lib/src/ios_calls.dart. It runs on the main queue.
///
/// PushKit starts when the plugin is registered, so the app delegate must do that at launch, and not in a scene.
public final class RingfleetCallScreenPlugin: NSObject, FlutterPlugin, PKPushRegistryDelegate, CXCallObserverDelegate {
  private typealias CallData = flutter_callkit_incoming.Data

  private static let shared = RingfleetCallScreenPlugin()

  /// The numbers that the plugin's `saveEndCall` takes.
  private static let endReasons = [
    "failed": 1, "remoteEnded": 2, "unanswered": 3, "answeredElsewhere": 4, "declinedElsewhere": 5,
  ]

  /// The plugin's event for the audio session. Its own constant is not public.
  private static let audioEvent = "com.hiennv.flutter_callkit_incoming.ACTION_CALL_TOGGLE_AUDIO_SESSION"

  /// How long the app keeps running after a call, in seconds.
  private static let timeAfterCall = 10.0

  private let registry = PKPushRegistry(queue: .main)
  private let controller = CXCallController()
  private let audio = CallAudio()

  /// The pushes that have rung before Dart started, by UUID. It is nil once Dart has taken them.
  private var earlyPushes: [String: [String: String]]? = [:]

  /// Whether CallKit has activated the audio session in this process.
  private var wasActivated = false

  /// The app's own `isIdleTimerDisabled`, while a call keeps the display on.
  private var idleTimerBeforeCall: Bool?

  private var backgroundTask = UIBackgroundTaskIdentifier.invalid

  private var plugin: SwiftFlutterCallkitIncomingPlugin { SwiftFlutterCallkitIncomingPlugin.sharedInstance }

  private override init() {
    super.init()
    controller.callObserver.setDelegate(self, queue: .main)
    NotificationCenter.default.addObserver(
      self, selector: #selector(noteInterruption(_:)), name: AVAudioSession.interruptionNotification, object: nil)
  }

  public static func register(with registrar: FlutterPluginRegistrar) {
    let channel = FlutterMethodChannel(name: "ringfleet_call_screen", binaryMessenger: registrar.messenger())
    registrar.addMethodCallDelegate(shared, channel: channel)
    shared.registry.delegate = shared
    shared.registry.desiredPushTypes = [.voIP]
  }

  public func handle(_ call: FlutterMethodCall, result: @escaping FlutterResult) {
    let arguments = call.arguments as? [String: Any] ?? [:]
    let id = arguments["id"] as? String ?? ""
    let on = arguments["on"] as? Bool ?? false
    switch (call.method, UUID(uuidString: id)) {
    case ("takeEarlyPushes", _):
      let pushes = earlyPushes ?? [:]
      earlyPushes = nil
      return result(pushes)
    case ("prepareAudio", _):
      audio.prepare()
    case ("repeatActivation", _):
      if wasActivated { reportActivation() }
    case ("keepDisplayOn", _):
      keepDisplayOn(on)
    case ("ringback", _):
      audio.setRingback(on)
    case ("connected", _):
      plugin.connectedCall(CallData(id: id, nameCaller: "", handle: "", type: 0))
    case ("mute", let uuid?):
      request(CXSetMutedCallAction(call: uuid, muted: on))
    case ("end", let uuid?):
      if let reason = Self.endReasons[arguments["reason"] as? String ?? ""] {
        plugin.saveEndCall(id, reason)
      } else {
        request(CXEndCallAction(call: uuid))
      }
    case ("update", let uuid?):
      let update = CXCallUpdate()
      update.localizedCallerName = arguments["name"] as? String
      update.hasVideo = arguments["video"] as? Bool ?? false
      // The plugin cannot update a call, and its provider is private.
      let provider = Mirror(reflecting: plugin).descendant("sharedProvider") as? CXProvider
      provider?.reportCall(with: uuid, updated: update)
    default:
      return result(FlutterMethodNotImplemented)
    }
    result(nil)
  }

  public func pushRegistry(_ registry: PKPushRegistry, didUpdate credentials: PKPushCredentials, for type: PKPushType) {
    plugin.setDevicePushTokenVoIP(credentials.token.map { String(format: "%02x", $0) }.joined())
  }

  public func pushRegistry(_ registry: PKPushRegistry, didInvalidatePushTokenFor type: PKPushType) {
    plugin.setDevicePushTokenVoIP("")
  }

  /// iOS stops an app that does not report each push. Dart ends the call if the push is stale or broken.
  public func pushRegistry(
    _ registry: PKPushRegistry, didReceiveIncomingPushWith payload: PKPushPayload, for type: PKPushType,
    completion: @escaping () -> Void
  ) {
    var push: [String: String] = [:]
    for case (let key as String, let value as String) in payload.dictionaryPayload { push[key] = value }
    let call = describe(push)
    audio.prepare()
    // With `fromPushKit: true` the plugin would connect or end this call in place of any other call. Without it the
    // plugin does not store the call's settings. This method stores them, and shows nothing because of those settings.
    plugin.handle(FlutterMethodCall(methodName: "showMissCallNotification", arguments: call.toJSON())) { _ in }
    plugin.showCallkitIncoming(
      call, fromPushKit: false,
      completion: { [push] in
        self.keepIfShown(call.uuid, push)
        // CallKit may list the call a moment later.
        DispatchQueue.main.asyncAfter(deadline: .now() + 0.3) { self.keepIfShown(call.uuid, push) }
        completion()
      })
  }

  /// Without a call iOS suspends the app, maybe before Dart has sent the decline or the hang-up.
  public func callObserver(_ callObserver: CXCallObserver, callChanged call: CXCall) {
    guard call.hasEnded else { return }
    let task = UIApplication.shared.beginBackgroundTask(withName: "ringfleet") { self.endBackgroundTask() }
    endBackgroundTask()
    backgroundTask = task
    DispatchQueue.main.asyncAfter(deadline: .now() + Self.timeAfterCall) {
      if self.backgroundTask == task { self.endBackgroundTask() }
    }
  }

  private func endBackgroundTask() {
    if backgroundTask != .invalid { UIApplication.shared.endBackgroundTask(backgroundTask) }
    backgroundTask = .invalid
  }

  /// The plugin's `provider(_:didActivate:)` always posts this notification, with itself as the object. It leaves out
  /// its event for Dart if the call is already connected.
  @objc private func noteInterruption(_ notification: Notification) {
    guard notification.object is SwiftFlutterCallkitIncomingPlugin else { return }
    wasActivated = true
    reportActivation()
  }

  private func reportActivation() {
    plugin.sendEventCustom(Self.audioEvent, body: ["isActive": true])
  }

  private func keepDisplayOn(_ on: Bool) {
    let before = idleTimerBeforeCall ?? UIApplication.shared.isIdleTimerDisabled
    idleTimerBeforeCall = on ? before : nil
    UIApplication.shared.isIdleTimerDisabled = on || before
  }

  /// A call that CallKit has refused must not look declined, because the user's other devices still ring.
  private func keepIfShown(_ id: String, _ push: [String: String]) {
    if plugin.activeCalls().contains(where: { $0["uuid"] as? String == id }) { earlyPushes?[id] = push }
  }

  /// lib/src/ios_calls.dart explains these settings.
  private func describe(_ push: [String: String]) -> CallData {
    let uuid = UUID(uuidString: push["call_uuid"] ?? "") ?? UUID()
    let caller = push["caller"] ?? "unknown"
    var name = push["caller_name"] ?? caller
    var others = Int(push["others"] ?? "") ?? 0
    if let waiting = push["transferred_name"] ?? push["transferred"], others > 0 {
      name = "\(waiting) (\(name))"
      others -= 1
    }
    let call = CallData(
      id: uuid.uuidString.lowercased(), nameCaller: others > 0 ? "\(name) +\(others)" : name, handle: caller,
      type: push["video"] == "true" ? 1 : 0)
    call.extra = NSDictionary(dictionary: push)
    call.duration = 20 * 86_400_000
    call.isShowMissedCallNotification = false
    call.normalHandle = 1
    call.supportsDTMF = false
    call.supportsGrouping = false
    call.supportsUngrouping = false
    call.configureAudioSession = false
    return call
  }

  private func request(_ action: CXAction) {
    controller.request(CXTransaction(action: action)) { error in
      if let error { print("ringfleet: CallKit has rejected an action: \(error)") }
    }
  }
}
