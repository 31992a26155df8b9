// The media of a phone: a generated picture and tone, which the camera and the microphone can replace.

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

// generate returns a stream with the picture and the tone of a user, and a function that stops it.
function generate(user) {
  const hue = hueOf(user);
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const context = canvas.getContext("2d", { willReadFrequently: true });
  const timer = setInterval(() => draw(context, hue, performance.now() / 1000 + hue), frameTime);

  const audio = new AudioContext();
  const output = audio.createMediaStreamDestination();
  const tone = new OscillatorNode(audio, { frequency: 260 + hue });
  tone.connect(new GainNode(audio, { gain: 0.05 })).connect(output);
  tone.start();

  return {
    stream: new MediaStream([...output.stream.getTracks(), ...canvas.captureStream().getTracks()]),
    stop() {
      clearInterval(timer);
      audio.close();
    },
  };
}

// openCamera returns the camera, with the microphone if there is one. It returns undefined if there is no camera, if
// the user says no, or if the page is not a secure context.
async function openCamera() {
  const devices = navigator.mediaDevices;
  return devices
    ?.getUserMedia({ video: true, audio: true })
    .catch((error) => (error.name === "NotFoundError" ? devices.getUserMedia({ video: true }) : undefined))
    .catch(() => undefined);
}

const stopTracks = (stream) => stream?.getTracks().forEach((track) => track.stop());

// newMedia adds the generated picture and tone to a connection, and shows them in a video element.
export function newMedia(user, connection, preview) {
  const generated = generate(user);
  const senders = generated.stream.getTracks().map((track) => [track, connection.addTrack(track, generated.stream)]);
  let camera;
  let changes = 0; // a camera that opens after a later change is closed again

  const use = (stream) => {
    stopTracks(camera);
    camera = stream;
    preview.srcObject = camera ?? generated.stream;
    for (const [track, sender] of senders)
      sender.replaceTrack(camera?.getTracks().find(({ kind }) => kind === track.kind) ?? track).catch(() => {});
  };
  use(undefined);

  return {
    // setCamera resolves to false if the camera was wanted and cannot be opened.
    async setCamera(on) {
      const change = ++changes;
      const stream = on ? await openCamera() : undefined;
      if (change === changes) use(stream);
      else stopTracks(stream);
      return !on || !!stream;
    },
    stop() {
      changes++;
      stopTracks(camera);
      stopTracks(generated.stream);
      generated.stop();
    },
  };
}
