// Phones that call each other, using the client of sdk/js/ as an app would. All text from users and from the node is
// inserted into the page as plain text.
import { hueOf, newDevices } from "./media.js";
import { Client, isSignal } from "./ringfleet.js";

const people = ["alice", "bob", "carol", "dave", "erin", "frank", "grace", "heidi"];
const ringTime = 20000; // calls ring for only 20 s here, so that a visitor can watch one expire
const endTime = 6000; // how long a phone shows how a call ended
const logged = 300;
const quietTime = 3600000; // how long do-not-disturb lasts

// If the URL has a user name after the #, the page shows only that user's phone. With #dave&name=Dave+Smith the
// other phones show that name.
const wishes = new URLSearchParams(`user=${location.hash.slice(1)}`);
const alone = wishes.get("user");
const users = alone ? [alone] : people.slice(0, 3);
const loopback = ["localhost", "127.0.0.1", "[::1]"].includes(location.hostname);
const sides = ["left", "right", "far"]; // the side of the node on which the log shows each phone's frames

const id = (name) => document.getElementById(name);

// element returns a new element with texts and elements in it.
function element(name, properties, ...children) {
  const e = Object.assign(document.createElement(name), properties);
  e.append(...children);
  return e;
}

const button = (text, className, onclick) => element("button", { type: "button", className, onclick }, text);
const line = (text, className = "") => element("p", { className }, text);
const nameOf = (call) => call.peerName || call.peer;

function face(user) {
  const f = element("span", { className: "face", ariaHidden: "true" }, user.slice(0, 1));
  f.style.setProperty("--hue", hueOf(user));
  return f;
}

// cable simulates a network cable. When it is unplugged, its connections break and new connections fail until it is
// plugged in again.
function cable() {
  const sockets = new Set();
  let plugged = true;
  return {
    WebSocket: function (url, protocol) {
      if (!plugged) {
        const dead = { send() {}, close() {} };
        setTimeout(() => dead.onclose?.({ code: 1006, reason: "" }), 250);
        return dead;
      }
      const socket = new WebSocket(url, protocol);
      sockets.add(socket);
      return socket;
    },
    set(on) {
      plugged = on;
      if (on) dispatchEvent(new Event("online")); // the browser's event: the client reconnects immediately
      else for (const socket of sockets) socket.close();
      sockets.clear();
    },
  };
}

// Log

// plain removes the prefix from a protocol name.
const plain = (name = "") => name.replace(/^.*STATE_|^.*ERROR_/, "");

// states describes the protocol's states in plain words.
const states = {
  SENT_TO_REMOTE: "sent",
  RECEIVED_BY_REMOTE: "it rings",
  ACCEPTED_BY_REMOTE: "accepted",
  REFUSED_BY_REMOTE: "refused",
  INVITATION_RECEIVED: "somebody calls",
  ACCEPT_SENT_TO_LOCAL: "wait for the caller",
};
const words = (name) => states[plain(name)] ?? plain(name).replaceAll("_", " ").toLowerCase();

// signals names the messages of ringfleet/webrtc that the log shows. There are too many candidates to show them.
const signals = { offer: "WebRTC offer", answer: "WebRTC answer" };

// quote returns the start of a message's text. The whole text is in the frame, which a click shows.
const quote = (text = "") => `“${text.replace(/^(.{60}).+/su, "$1…")}”`;

// summary describes a frame in a few words. It returns undefined for a frame that would only distract.
function summary(frame) {
  const [kind] = Object.keys(frame);
  const body = frame[kind];
  switch (kind) {
    case "login":
      return body.resume ? "login, as before" : "login";
    case "welcome":
      return "welcome";
    case "send":
      return `send to ${body.callee}`;
    case "add":
      return body.cancel ? `stop ringing ${body.user}` : `${body.transfer ? "transfer to" : "add"} ${body.user}`;
    case "accept":
    case "refuse":
    case "cancel":
    case "logout":
      return kind;
    case "addState":
    case "answer": {
      const view = body.local ?? body.remote;
      return `answer: ${body.error ? words(body.error) : view ? words(view.state) : "ok"}`;
    }
    case "local":
    case "remote":
      if (body.confirmDevice) return "accepted: do you confirm?";
      if (plain(body.state) === "INVITATION_RECEIVED") return `${body.caller} calls`;
      return body.settled ? "both sides know" : words(body.state);
    case "word":
      if (body.seen) return "it rings here";
      if (body.confirmed) return "confirmed";
      return `got it: ${words((body.localDone ?? body.remoteDone ?? {}).state)}`;
    case "ending":
      return `the end: ${body.message.replace(/:.*/, "")}`;
    case "busy":
      return body.remainingMs ? "no calls, please" : "calls again";
    case "retell":
      return "please report this call";
    case "leg":
      return body.end?.reason?.endsWith("HUNG_UP") ? "hang up" : undefined;
    case "callMessage":
      if (body.earlyOffer) return signals.offer;
      if (!body.seq) return undefined;
      return isSignal(body.text ?? "") ? signals[/"webrtc"\s*:\s*"(offer|answer)"/.exec(body.text)?.[1]] : quote(body.text);
  }
  return undefined;
}

function addToLog(item) {
  const log = id("log");
  const follow = log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  log.append(item);
  while (log.children.length > logged) log.firstChild.remove();
  if (follow) log.scrollTop = log.scrollHeight;
}

const lastHangUp = {}; // the id of the call by side, so that only the first frame about its end is shown

function logFrame(side, { type, frame }) {
  const text = summary(frame);
  if (!text || (frame.leg && lastHangUp[side] === frame.leg.invitationId)) return;
  if (frame.leg) lastHangUp[side] = frame.leg.invitationId;
  const up = type === "sent";
  const arrow = element("span", { className: `arrow ${up === (side === "left") ? "to-right" : "to-left"}` });
  const details = element("details", { className: `${side} ${up ? "up" : "down"}` }, element("summary", {}, text, arrow));
  const json = element("pre", { hidden: true }, JSON.stringify(frame, null, 2));
  details.addEventListener("toggle", () => (json.hidden = !details.open));
  addToLog(element("li", {}, details, json));
}

function logNote(side, text, className = "") {
  addToLog(element("li", {}, element("span", { className: `note ${side} ${className}` }, text)));
}

// Phones

const clock = (ms) => `${Math.floor(ms / 60000)}:${String(Math.floor(ms / 1000) % 60).padStart(2, "0")}`;

function newPhone(user, side) {
  const network = cable();
  const missed = []; // who called while the user was busy or had do-not-disturb on
  const client = new Client(location.origin, {
    user,
    name: (alone && wishes.get("name")) || undefined,
    WebSocket: network.WebSocket,
    observe(step) {
      if (step.type === "sent" || step.type === "received") logFrame(side, step);
      else if (step.type === "invitation") logNote(side, `${user}: ${step.state}${step.invitation.calleeOffline ? ", nobody online" : ""}`, step.state);
      else if (step.state !== "connecting") logNote(side, `${user}: ${step.state}`);
      else if (step.error) logNote(side, `${user}: ${step.error.message}`);
    },
  });
  // The page stores nothing, so its calls cannot come back after a reload, and the others need not wait for that.
  addEventListener("pagehide", () => client.calls.forEach((call) => call.joinable && call.hangUp()));
  client.on("turnedAway", (call) => {
    missed.push(nameOf(call));
    show();
  });
  const phone = document.importNode(id("phone").content.firstElementChild, true);
  const part = (selector) => phone.querySelector(selector);
  const view = part(".view");
  part(".user").textContent = user;
  part(".network").addEventListener("change", (event) => network.set(event.target.checked));
  part(".busy").addEventListener("change", ({ target: { checked } }) => {
    client.setBusy(checked ? quietTime : 0, "Do not disturb");
    logNote(side, `${user}: ${checked ? "do not disturb" : "takes calls again"}`);
    missed.length = 0;
    show();
  });

  // Only the first phone of a page uses the camera, so that the two sides of a call look different.
  const screen = part("ringfleet-call");
  Object.assign(screen, { client, endedMs: endTime, mediaDevices: newDevices(user, user === users[0]) });
  const setSound = (on) => screen.toggleAttribute("muted", !(part(".sound").checked = on));
  part(".sound").addEventListener("change", (event) => setSound(event.target.checked));
  setSound(!!alone && !loopback); // phones on one machine would hear their own echo

  let message = ""; // the content of the next call
  let online = new Map();
  let problem = "";

  const ring = (...callees) => {
    const options = { content: message, video: true, expireMs: ringTime, noResponseMs: ringTime };
    follow(screen.dial(callees.length > 1 ? callees : callees[0], options));
  };

  const followed = new WeakSet();
  const follow = async (call) => {
    if (followed.has(call)) return; // calling somebody who is calling returns their call
    followed.add(call);
    missed.length = 0;
    const { direction } = call;
    await call.answered;
    if (call.direction !== direction) logNote(side, `${user}: the crossing calls were merged`);
    await call.ended;
    if (call.outcome.outcome === "accepted") logNote(side, `${user}: talked ${clock(call.end.talkMs)}`);
  };

  const contacts = () => {
    const known = people.filter((name, i) => name !== user && (i < 3 || online.get(name)));
    const text = element("input", { type: "text", placeholder: "Message", maxLength: 100, value: message });
    text.setAttribute("aria-label", "A message with the call");
    text.addEventListener("input", () => (message = text.value));
    const list = known.map((name) => {
      const state = !online.has(name) ? "…" : online.get(name) ? "online" : "offline";
      const label = element("span", {}, `Call ${name}`, element("small", {}, state));
      const call = button("", state, () => ring(name));
      call.dataset.contact = name;
      call.append(face(name), label);
      return element("li", {}, call);
    });
    const all = element("span", {}, known.length === 2 ? "Call both" : `Call all ${known.length}`, element("small", {}, "first answer counts"));
    const callAll = button("", "team", () => ring(...known));
    callAll.append(all);
    list.push(element("li", {}, callAll));
    const turnedAway = missed.length ? line(`called meanwhile: ${missed.join(", ")}`, "dim") : "";
    return [text, element("ul", { className: "contacts" }, ...list), turnedAway];
  };

  const loginView = () => [
    face(user), line("Logged out", "big"), line(problem, "dim"),
    element("span", { className: "space" }),
    element("div", { className: "actions" }, button("Log in", "", login)),
  ];

  // show draws the phone behind its call screen. It leaves a field unchanged that somebody is typing into.
  const show = () => {
    part(".connection").textContent = client.connection;
    part(".connection").className = `connection ${client.connection}`;
    if (screen.call) return;
    const loggedIn = client.connection !== "disconnected";
    const focused = view.contains(document.activeElement) ? document.activeElement : undefined;
    if (loggedIn && focused?.type === "text") return;
    view.replaceChildren(...(loggedIn ? contacts() : loginView()));
    if (focused) (part(".actions button") ?? part(`[data-contact="${focused.dataset.contact}"]`) ?? view).focus();
  };

  const login = () => {
    problem = "";
    client.login().catch((error) => {
      problem = error.message;
      show();
    });
  };

  client.on("call", follow);
  client.on("change", show);
  screen.addEventListener("statechange", show);
  client.on("connection", (state, error) => {
    if (state === "disconnected" && error) problem = error.code === "REMOTE_LOGIN" ? `${user} is on another page now.` : error.message;
  });

  login();
  return {
    element: phone,
    ring,
    // look asks who is online, for the contacts.
    async look() {
      if (client.connection !== "connected") return undefined;
      const found = await client.online(...people).catch(() => undefined);
      if (found && people.some((name) => found.get(name) !== online.get(name))) {
        online = found;
        show();
      }
      return found;
    },
  };
}

// Page

const phones = [];
id("lanes").append(...[users[0], "node", ...users.slice(1)].map((name) => element("span", {}, name)));
id("cross").hidden = alone;
if (alone) {
  document.body.className = "single";
  id("intro").textContent = `The phone of ${alone}. Call somebody on another page, or let them call you.`;
}
try {
  phones.push(...users.map((user, i) => newPhone(user, sides[i])));
  id("phones").append(...phones.map((phone) => phone.element));
} catch (error) {
  id("intro").textContent = `No phone: ${error.message}`; // the name is not a valid user id
  id("wire").hidden = true;
}

// invite shows the URL of another phone, for a user who is not online.
function invite(online) {
  const next = people.slice(3).find((name) => name !== alone && !online?.get(name)) ?? "ivan";
  id("next").textContent = next;
  id("link").href = `${location.origin}/${location.search}#${next}`;
  id("link").textContent = id("link").href;
}

async function look() {
  if (document.hidden) return;
  const found = await Promise.all(phones.map((phone) => phone.look()));
  invite(found.find(Boolean));
}

id("cross").addEventListener("click", () => {
  phones[0].ring("bob");
  phones[1].ring("alice");
});
id("clear").addEventListener("click", () => id("log").replaceChildren());
id("copy").addEventListener("click", async () => {
  await navigator.clipboard.writeText(id("link").href);
  id("copy").textContent = "Copied";
  setTimeout(() => (id("copy").textContent = "Copy"), 2000);
});
addEventListener("hashchange", () => location.reload());
invite();
setTimeout(look, 500);
setInterval(look, 2500);
