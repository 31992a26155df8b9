/**
 * The icons, as strokes on a square of 24 units.
 *
 * @module
 */

const microphone = "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 17.5V21";
const camera = "M5 6h8q2.5 0 2.5 2.5v7Q15.5 18 13 18H5q-2.5 0-2.5-2.5v-7Q2.5 6 5 6zM15.5 10.5l6-3v9l-6-3";
const bell = "M4.5 17.5Q6.5 15 6.5 10a5.5 6 0 0 1 11 0q0 5 2 7.5zM10 20.5q2 1.3 4 0";
const slash = "M3.5 3l17 18";
const handset = "M2 12Q12 4 22 12v2.5q0 1-1 .8l-3.5-.8q-.8-.2-.8-1v-2Q12 9.8 7.3 11.5v2q0 .8-.8 1L3 15.3q-1 .2-1-.8z";

const paths = {
  microphone,
  microphoneOff: microphone + slash,
  camera,
  cameraOff: camera + slash,
  answer: handset,
  hangUp: handset,
  screen: "M5 4h14q2 0 2 2v9q0 2-2 2H5q-2 0-2-2V6q0-2 2-2zM8 21h8M12 13.5v-6M9 10l3-2.5 3 2.5",
  pause: "M7 5h2.5v14H7zM14.5 5H17v14h-2.5z",
  play: "M8 5l11 7-11 7z",
  close: "M6 6l12 12M18 6 6 18",
  flip: "M4.5 10a7.7 7.7 0 0 1 14.5-1.5M20 4v5h-5M19.5 14A7.7 7.7 0 0 1 5 15.5M4 20v-5h5",
  expand: "M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5",
  shrink: "M4 9h5V4M15 4v5h5M20 15h-5v5M9 20v-5H4",
  sound: "M3 9.5h4L12 5v14l-5-4.5H3zM16 9q2 3 0 6M19 6q4 6 0 12",
  bell,
  bellOff: bell + slash,
  add: "M6 8a3.5 3.5 0 0 1 7 0 3.5 3.5 0 0 1-7 0M2.5 20c1-7 13-7 14 0M19 7v6M16 10h6",
  transfer: "M5 8a3.5 3.5 0 0 1 7 0 3.5 3.5 0 0 1-7 0M1.5 20c1-7 13-7 14 0M15.5 10H22M19 7l3 3-3 3",
  takeBack: "M9 4.5 4 9.5l5 5M4 9.5h11a5 5 0 0 1 0 10h-4",
  sliders:
    "M4 7.5h8M17 7.5h3M4 16.5h3M12 16.5h8M12 7.5a2.5 2.5 0 0 1 5 0 2.5 2.5 0 0 1-5 0M7 16.5a2.5 2.5 0 0 1 5 0 2.5 2.5 0 0 1-5 0",
  down: "M6 9.5l6 6 6-6",
  up: "M6 14.5l6-6 6 6",
  warning: "M12 3.5 21.5 20h-19zM12 10v4M12 17v.1",
  clock: "M3 12a9 9 0 0 1 18 0 9 9 0 0 1-18 0M12 7v5l3 2",
  person: "M8 8a4 4 0 0 1 8 0 4 4 0 0 1-8 0M4.5 20c1-7 14-7 15 0",
};

export type Icon = keyof typeof paths;

const namespace = "http://www.w3.org/2000/svg";

export function icon(name: Icon): SVGElement {
  const svg = document.createElementNS(namespace, "svg");
  svg.setAttribute("viewBox", "0 0 24 24");
  svg.setAttribute("aria-hidden", "true");
  svg.setAttribute("data-icon", name);
  svg.appendChild(document.createElementNS(namespace, "path")).setAttribute("d", paths[name]);
  return svg;
}
