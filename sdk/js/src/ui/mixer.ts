/**
 * Mixes the sound of a shared screen with the microphone. The result replaces the microphone's track on each
 * connection, because many apps play only one audio track of a member.
 *
 * @module
 */

export class Mixer {
  private readonly context = new AudioContext();
  private readonly output = new MediaStreamAudioDestinationNode(this.context, { channelCount: 1 });
  private readonly screenSource: AudioNode;
  private microphone: { track: MediaStreamTrack; source: AudioNode } | undefined;

  /** The mixer owns `sound`, and stops it in `close`. */
  constructor(
    private readonly sound: MediaStreamTrack,
    changed: () => void,
  ) {
    this.screenSource = this.add(sound);
    this.context.onstatechange = sound.onended = changed;
  }

  /** The mix. It is undefined while the browser suspends the context, because the user's voice would be lost too. */
  get track(): MediaStreamTrack | undefined {
    const works = this.context.state === "running" && this.sound.readyState === "live";
    return works ? this.output.stream.getTracks()[0] : undefined;
  }

  /** The mixer reads the track itself and not a copy, so a muted microphone adds only zeros. */
  setMicrophone(track: MediaStreamTrack | undefined): void {
    if (track === this.microphone?.track) return;
    this.microphone?.source.disconnect();
    this.microphone = track && { track, source: this.add(track) };
  }

  close(): void {
    this.context.onstatechange = null;
    this.screenSource.disconnect();
    for (const track of [this.sound, ...this.output.stream.getTracks()]) track.stop();
    this.context.close().catch(() => undefined);
  }

  private add(track: MediaStreamTrack) {
    const source = this.context.createMediaStreamSource(new MediaStream([track]));
    source.connect(this.output);
    return source;
  }
}
