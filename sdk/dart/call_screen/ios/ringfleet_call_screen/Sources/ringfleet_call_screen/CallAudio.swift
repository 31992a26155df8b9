import AVFoundation
import Foundation

/// Prepares the audio session for CallKit, and plays the ringback tone.
final class CallAudio {
  private var ringback: AVAudioPlayer?

  init() {
    // flutter_callkit_incoming posts this notification whenever CallKit has activated the session. A tone that began
    // before that may have been stopped.
    _ = NotificationCenter.default.addObserver(
      forName: AVAudioSession.interruptionNotification, object: nil, queue: .main
    ) { [weak self] _ in _ = self?.ringback?.play() }
  }

  /// CallKit may never activate a session whose category is set only after the call was reported.
  func prepare() {
    let session = AVAudioSession.sharedInstance()
    // Setting the category again would change the route of a call in progress.
    guard session.category != .playAndRecord else { return }
    do {
      try session.setCategory(.playAndRecord, mode: .voiceChat, options: [.allowBluetooth])
    } catch {
      print("ringfleet: setting the audio category has failed: \(error)")
    }
  }

  func setRingback(_ on: Bool) {
    ringback?.stop()
    ringback = on ? try? AVAudioPlayer(data: Self.tone()) : nil
    ringback?.numberOfLoops = -1
    _ = ringback?.play()
  }

  /// Returns a WAV file with one second of 425 Hz and four seconds of silence.
  private static func tone() -> Foundation.Data {
    let rate = 8000
    let size = 5 * rate * 2
    var file = Foundation.Data()
    func append(_ values: Int..., bytes: Int) {
      for value in values {
        for byte in 0..<bytes { file.append(UInt8(truncatingIfNeeded: value >> (8 * byte))) }
      }
    }
    file.append(contentsOf: "RIFF".utf8)
    append(36 + size, bytes: 4)
    file.append(contentsOf: "WAVEfmt ".utf8)
    append(16, bytes: 4)
    append(1, 1, bytes: 2)  // PCM, one channel
    append(rate, rate * 2, bytes: 4)
    append(2, 16, bytes: 2)  // bytes and bits of a sample
    file.append(contentsOf: "data".utf8)
    append(size, bytes: 4)
    let step = 2 * Double.pi * 425 / Double(rate)
    for i in 0..<rate { append(Int(6000 * sin(step * Double(i))), bytes: 2) }
    file.append(Foundation.Data(count: size - rate * 2))
    return file
  }
}
