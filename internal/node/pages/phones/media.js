// The devices of a demo phone: a generated picture and tone stand in for a camera and a microphone.

const width = 240;
const height = 480;
const frameTime = 66;

export const hueOf = (user) => Array.from(user).reduce((hue, c) => (hue * 49 + c.charCodeAt(0)) % 360, 342);

// draw paints a figure that sways, blinks and talks. The time is in seconds.
function draw(context, hue, time) {
  const ellipse = (color, x, y, radiusX, radiusY = radiusX, end = 2 * Math.PI) => {
    context.fillStyle = color;
    context.beginPath();
    context.ellipse(x, y, radiusX, radiusY, 0, 0, end);
    context.fill();
  };
  const wall = context.createLinearGradient(0, 0, width, height);
  wall.addColorStop(0, `hsl(${hue} 70% 80%)`);
  wall.addColorStop(1, `hsl(${hue + 40} 60% 58%)`);
  context.fillStyle = wall;
  context.fillRect(0, 0, width, height);
  for (let i = 0; i < 5; i++)
    ellipse("rgb(255 255 255 / 18%)", (i * 97) % width, height + 50 - ((time * 12 + i * 131) % (height + 100)), 20 + i * 6);

  const x = width / 2 + 7 * Math.sin(time * 1.3);
  const y = 235 + 3 * Math.sin(time * 2.1);
  const dark = `hsl(${hue} 45% 18%)`;
  ellipse(`hsl(${hue} 55% 36%)`, width / 2, 455, 120, 150);
  ellipse(dark, x, y - 14, 72, 72);
  ellipse(`hsl(${hue} 70% 92%)`, x, y + 6, 62, 66);
  ellipse(dark, x - 16, y - 48, 48, 25);
  for (const side of [-1, 1]) {
    ellipse(dark, x + side * 23, y + 4, 6, time % 4 < 0.15 ? 1 : 8);
    ellipse(`hsl(${hue} 80% 82%)`, x + side * 38, y + 25, 10, 7);
  }
  ellipse(dark, x, y + 32, 17, 11 + 5 * Math.sin(time * 9), Math.PI);
}

// onStop returns the track of a stream, and calls `release` when the track is stopped, which fires no event.
function onStop(stream, release) {
  const [track] = stream.getTracks();
  track.stop = () => {
    delete track.stop;
    track.stop();
    release();
  };
  return track;
}

const generators = {
  video(hue) {
    const canvas = Object.assign(document.createElement("canvas"), { width, height });
    const context = canvas.getContext("2d", { willReadFrequently: true });
    const timer = setInterval(() => draw(context, hue, performance.now() / 1000 + hue), frameTime);
    return onStop(canvas.captureStream(), () => clearInterval(timer));
  },
  audio(hue) {
    const audio = new AudioContext();
    const output = audio.createMediaStreamDestination();
    const tone = new OscillatorNode(audio, { frequency: 260 + hue });
    tone.connect(new GainNode(audio, { gain: 0.05 })).connect(output);
    tone.start();
    // A browser suspends the sound of a page until its first click. A phone that answers by itself has had none.
    const resume = () => audio.resume();
    if (!navigator.userActivation?.hasBeenActive) addEventListener("click", resume, { once: true });
    return onStop(output.stream, () => {
      removeEventListener("click", resume);
      audio.close();
    });
  },
};

// newDevices returns the mediaDevices of a phone. With `real` it generates only the devices that this machine lacks.
export function newDevices(user, real) {
  const devices = real ? navigator.mediaDevices : undefined;
  return {
    getDisplayMedia: devices?.getDisplayMedia?.bind(devices),
    enumerateDevices: devices?.enumerateDevices.bind(devices),
    async getUserMedia(wanted) {
      const present = (await devices?.enumerateDevices()) ?? [];
      const has = (kind) => present.some((device) => device.kind === `${kind}input`);
      const [audio, video] = [has("audio") && wanted.audio, has("video") && wanted.video];
      const stream = audio || video ? await devices.getUserMedia({ audio, video }) : new MediaStream();
      for (const kind of ["audio", "video"]) if (wanted[kind] && !has(kind)) stream.addTrack(generators[kind](hueOf(user)));
      return stream;
    },
  };
}
