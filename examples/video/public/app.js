// A video call between two browsers: ringing, camera, mute, screen sharing and hanging up.
import { Client } from "ringfleet";
import { disableWebPush, enableWebPush, receiveWebPushes } from "ringfleet/web-push";
import { connect } from "ringfleet/webrtc";

/** @typedef {import("ringfleet").Call} Call */
/** @typedef {{ call: Call, connection: RTCPeerConnection, camera: MediaStream, screen?: RTCRtpSender }} Media */

/** @param {string} id */
const $ = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const local = /** @type {HTMLVideoElement} */ ($("local"));
/** @param {string} text */
const notify = (text) => ($("notice").textContent = text);
/** @param {unknown} error */
const messageOf = (error) => (error instanceof Error ? error.message : String(error));
/** @param {Call} call */
const nameOf = (call) => call.peerName || call.peer;

/** @type {Client} */
let client;
/** @type {Call | undefined} the call on the screen */
let call;
/** @type {Media | undefined} its connection, its camera and, while it is shared, the screen */
let media;
/** @type {(() => void) | undefined} */
let stopPushes;

/** @param {string} name */
async function api(name, user = client.user) {
  const response = await fetch(`api/${name}?${new URLSearchParams({ user })}`);
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** @param {string} user */
async function newClient(user) {
  const { urls } = await api("login", user);
  await client?.logout();
  client = new Client(urls, { user, token: async () => (await api("login", user)).token });
  client.on("call", reportEnd);
  client.on("change", render);
  client.on("connection", (state, error) => notify(state === "connected" ? "" : (error?.message ?? "")));
  stopPushes?.();
  stopPushes = user === localStorage.pushUser ? receiveWebPushes(client, accept) : undefined;
}

/** @param {string} user */
async function login(user) {
  await newClient(user);
  await client.login();
  if (stopPushes) await enableWebPush(client); // the browser may have a new subscription
}

// With pushes, worker.js rings while no tab is open. A browser gets the pushes of one user.
async function togglePushes() {
  if (stopPushes) {
    stopPushes();
    stopPushes = undefined;
    delete localStorage.pushUser;
    await disableWebPush(client);
    return;
  }
  navigator.serviceWorker?.register("worker.js", { type: "module" });
  if (!(await enableWebPush(client))) throw new Error("This browser does not allow notifications.");
  localStorage.pushUser = client.user;
  stopPushes = receiveWebPushes(client, accept);
}

/** @param {Call} call */
function accept(call) {
  if (call.direction === "incoming") call.accept();
  startMedia(call);
}

/** @param {Call} call */
async function startMedia(call) {
  try {
    if (!navigator.mediaDevices) throw new Error("the page needs HTTPS or localhost");
    const connection = new RTCPeerConnection(); // connect adds the node's STUN and TURN servers
    const camera = await navigator.mediaDevices.getUserMedia({ audio: true, video: call.video });
    for (const track of camera.getTracks()) connection.addTrack(track, camera);
    connection.ontrack = ({ streams: [stream] }) => showRemote(stream);
    connection.onconnectionstatechange = render;

    connect(call, connection); // this also stops the camera and closes the connection when the call ends

    if (!call.end) {
      $("remote").replaceChildren();
      media = { call, connection, camera };
    }
    render();
  } catch (error) {
    await call.hangUp("no camera");
    notify(`The camera cannot be used: ${messageOf(error)}`);
  }
}

// Each stream of the other side gets a video element: the camera, and the screen while it is shared.
/** @param {MediaStream} stream */
function showRemote(stream) {
  if (Array.from($("remote").querySelectorAll("video")).some((video) => video.srcObject === stream)) return;
  const video = Object.assign(document.createElement("video"), { autoplay: true, playsInline: true });
  video.srcObject = stream;
  stream.onremovetrack = () => video.remove();
  $("remote").append(video);
}

// Adding or removing a track is enough, because connect negotiates the change.
/** @param {Media} current */
async function startSharing(current) {
  const stream = await navigator.mediaDevices.getDisplayMedia();
  const [track] = stream.getVideoTracks();
  if (current !== media || current.screen) return track.stop(); // something has changed while the user chose a window
  current.screen = current.connection.addTrack(track, stream);
  track.onended = stopSharing; // the browser has its own button for this
  render();
}

function stopSharing() {
  if (!media?.screen) return;
  media.screen.track?.stop();
  media.connection.removeTrack(media.screen);
  media.screen = undefined;
  render();
}

/** @param {Call} call */
async function reportEnd(call) {
  const { reason, by, text, talkMs } = await call.ended;
  const outcome = await call.answered;
  const ending = reason === "LOST" ? "The connection was lost" : `${by === "self" ? "You" : nameOf(call)} hung up`;
  if (outcome.outcome === "accepted") notify(`${ending} after ${Math.round(talkMs / 1000)} s. ${text}`);
  else if (call.direction === "incoming") notify(by === "self" ? "" : `Missed call from ${nameOf(call)}.`);
  else if (outcome.reason === "CALLEE_BUSY") notify(`${nameOf(call)} is busy.`);
  else if (outcome.outcome === "refused") notify(`${nameOf(call)} declined.`);
  else notify(by === "self" ? "" : `${nameOf(call)} did not answer.`);
}

/** @param {Call} call */
function stateText(call) {
  if (call.state === "ending") return "Hanging up …";
  if (call.state === "sending" || call.state === "ringing")
    return call.direction === "outgoing" ? "Calling …" : "is calling";
  if (client.connection !== "connected" || call.peerState === "reconnecting") return "Reconnecting …";
  return media?.connection.connectionState === "connected" ? "Connected" : "Connecting …";
}

function render() {
  if (media?.call.end) {
    media = undefined;
    $("remote").replaceChildren();
  }
  // A call that rings comes first, because it may ring beside another call. Accepting it ends that other call.
  call = client.calls.find((c) => c.direction === "incoming" && c.state === "ringing") ?? client.calls.at(-1);
  const loggedIn = client.connection === "connected" || client.connection === "reconnecting";
  $("login").hidden = loggedIn || !!call;
  $("dial").hidden = !loggedIn || !!call;
  $("call").hidden = !call;
  $("notice").hidden = !!call;
  $("greeting").textContent = `Hello, ${client.user}`;
  $("pushes").hidden = !client.pushApps.some(({ provider }) => provider === "webpush");
  $("pushes").ariaPressed = String(!!stopPushes);
  if (!call) return;

  const ringsHere = call.direction === "incoming" && call.state === "ringing";
  $("peer").textContent = nameOf(call);
  $("state").textContent = stateText(call);
  $("accept").hidden = !ringsHere;
  $("hang-up").textContent = ringsHere ? "Decline" : "Hang up";
  local.hidden = $("mute").hidden = !media;
  $("share").hidden = !media || call.state !== "active" || !navigator.mediaDevices.getDisplayMedia;
  if (!media) return;
  if (local.srcObject !== media.camera) local.srcObject = media.camera;
  $("mute").ariaPressed = String(!media.camera.getAudioTracks()[0].enabled);
  $("share").ariaPressed = String(!!media.screen);
}

/**
 * @param {string} form
 * @param {(text: string) => unknown} action
 */
function onSubmit(form, action) {
  $(form).onsubmit = async (event) => {
    event.preventDefault();
    try {
      await action($(form).querySelectorAll("input")[0].value.trim());
    } catch (error) {
      notify(messageOf(error));
    }
  };
}

onSubmit("login", login);
onSubmit("dial", (peer) => {
  call = client.call(peer, { video: true });
  reportEnd(call);
  startMedia(call);
  render();
});
$("pushes").onclick = () =>
  togglePushes()
    .catch((error) => notify(error.message))
    .then(render);
$("accept").onclick = () => call && accept(call);
$("hang-up").onclick = () => call?.hangUp();
$("mute").onclick = () => {
  for (const track of media?.camera.getAudioTracks() ?? []) track.enabled = !track.enabled;
  render();
};
$("share").onclick = () => media && (media.screen ? stopSharing() : startSharing(media).catch(console.warn));

// A click on a notification may have opened this page. Then the client gets the call, and logs in by itself.
if (localStorage.pushUser) newClient(localStorage.pushUser).catch((error) => notify(error.message));
