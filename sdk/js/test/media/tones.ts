/** Makes and recognizes tones. These functions run in a page. */

export function tone(hz: number): MediaStream {
  const context = new AudioContext();
  const oscillator = new OscillatorNode(context, { frequency: hz });
  const destination = context.createMediaStreamDestination();
  oscillator.connect(new GainNode(context, { gain: 0.3 })).connect(destination);
  oscillator.start();
  return destination.stream;
}

/** Reports the loudest frequency of a stream, or 0 for silence, until the stream ends. */
export function listen(stream: MediaStream, heard: (hz: number) => void): void {
  // Chromium decodes a remote track only while an element plays it.
  const element = Object.assign(new Audio(), { srcObject: stream, muted: true, autoplay: true });
  const context = new AudioContext();
  const analyser = new AnalyserNode(context, { fftSize: 4096, smoothingTimeConstant: 0 });
  context.createMediaStreamSource(stream).connect(analyser);
  const levels = new Float32Array(analyser.frequencyBinCount);
  const timer = setInterval(() => {
    if (!stream.active) {
      clearInterval(timer);
      element.pause();
      void context.close();
      return;
    }
    analyser.getFloatFrequencyData(levels);
    const peak = Math.max(...levels);
    heard(peak < -55 ? 0 : Math.round((levels.indexOf(peak) * context.sampleRate) / analyser.fftSize));
  }, 100);
}
