#if os(iOS) || RINGFLEET_STUBS
import Foundation

enum Ringback {
    /// A WAV file with the tone of most European networks: 425 Hz for one second, and four seconds of silence.
    static let standard: Data = {
        let rate = 8000
        let size = 5 * rate * 2
        var file = Data()
        func append(_ value: Int, bytes: Int) {
            for index in 0..<bytes { file.append(UInt8(truncatingIfNeeded: value >> (8 * index))) }
        }
        file.append(contentsOf: "RIFF".utf8)
        append(36 + size, bytes: 4)
        file.append(contentsOf: "WAVEfmt ".utf8)
        append(16, bytes: 4)  // the size of the format
        append(1, bytes: 2)  // PCM
        append(1, bytes: 2)  // channels
        append(rate, bytes: 4)
        append(rate * 2, bytes: 4)  // bytes per second
        append(2, bytes: 2)  // bytes per sample
        append(16, bytes: 2)  // bits per sample
        file.append(contentsOf: "data".utf8)
        append(size, bytes: 4)
        let step = 2 * Double.pi * 425 / Double(rate)
        for index in 0..<rate { append(Int(8000 * sin(step * Double(index))), bytes: 2) }
        return file + Data(count: size - rate * 2)
    }()
}
#endif
