// Phones that call each other, using the client of sdk/js/ as an app would. All text from users and from the node is
// inserted into the page as plain text.
import { everybody, newContacts, people, regulars } from "./contacts.js";
import { button, element, face, line } from "./dom.js";
import { answerEachCall, echoUser } from "./echo.js";
import { newDevices } from "./media.js";
import { Client, isSignal } from "./ringfleet.js";

const ringTime = 20000; // calls ring for only 20 s here, so that a visitor can watch one expire
const endTime = 6000; // how long a phone shows how a call ended
const logged = 300;
const quietTime = 3600000; // how long do-not-disturb lasts

// If the URL has a user name after the #, the page shows only that user's phone. With #dave&name=Dave+Smith the
// other phones show that name.
const wishes = new URLSearchParams(`user=${location.hash.slice(1)}`);
const alone = wishes.get("user").trim();
const users = alone ? [alone] : regulars;
const loopback = ["localhost", "127.0.0.1", "[::1]"].includes(location.hostname);
const sides = ["left", "right", "far"]; // the side of the node on which the log shows each phone's frames

const id = (name) => document.getElementById(name);

const nameOf = (call) => call.peerName || call.peer;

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

// newPhone returns the phone of a user. It calls `changed` when its state may have changed.
function newPhone(user, side, changed) {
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
  let quietTimer;
  const setQuiet = (on) => {
    part(".busy").checked = on;
    client.setBusy(on ? quietTime : 0, "Do not disturb");
    logNote(side, `${user}: ${on ? "do not disturb" : "takes calls again"}`);
    clearTimeout(quietTimer);
    if (on) quietTimer = setTimeout(setQuiet, quietTime, false);
  };
  part(".busy").addEventListener("change", (event) => {
    setQuiet(event.target.checked);
    missed.length = 0;
    show();
  });

  // Only the first phone of a page uses the camera, so that the two sides of a call look different. The phone of
  // echo never does, because it answers without asking.
  const hasCamera = user === users[0] && user !== echoUser;
  const screen = part("ringfleet-call");
  Object.assign(screen, { client, endedMs: endTime, mediaDevices: newDevices(user, hasCamera) });
  const setSound = (on) => screen.toggleAttribute("muted", !(part(".sound").checked = on));
  part(".sound").addEventListener("change", (event) => setSound(event.target.checked));
  setSound(!!alone && !loopback); // phones on one machine would hear their own echo

  if (user === echoUser) answerEachCall(client);

  let online = new Map();
  let problem = "";

  const ring = (callees, content = "") => {
    const options = { content, video: true, expireMs: ringTime, noResponseMs: ringTime };
    follow(screen.dial(callees.length > 1 ? callees : callees[0], options));
  };
  const contacts = newContacts(user, ring);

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

  const loginView = () => [
    face(user), line("Logged out", "big"), line(problem, "dim"),
    element("span", { className: "space" }),
    element("div", { className: "actions" }, button("Log in", "", login)),
  ];

  let shown; // what the user sees: "call", "contacts", or "login" with its problem

  // show draws the phone behind its call screen.
  const show = () => {
    part(".connection").textContent = client.connection;
    part(".connection").className = `connection ${client.connection}`;
    contacts.update(client.connection === "connected" ? online : new Map(), missed);
    changed();
    const loggedIn = client.connection !== "disconnected";
    const before = shown;
    shown = screen.call ? "call" : loggedIn ? "contacts" : `login ${problem}`;
    if (shown === before || shown === "call") return;
    const hadFocus = view.contains(document.activeElement);
    if (!loggedIn) view.replaceChildren(...loginView());
    else if (!view.contains(contacts.elements[0])) view.replaceChildren(...contacts.elements);
    contacts.settle();
    if (hadFocus && !view.contains(document.activeElement)) (part(".actions button") ?? view).focus();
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
    if (state === "disconnected" && part(".busy").checked) setQuiet(false); // it ends with the session
    if (state === "disconnected" && error) problem = error.code === "REMOTE_LOGIN" ? `${user} is on another page now.` : error.message;
    show();
  });

  login();
  return {
    element: phone,
    ring,
    isFree: () => client.connection === "connected" && client.calls.length === 0,
    // look asks who is online, for the contacts.
    async look() {
      const found = client.connection === "connected" ? await client.online(...everybody).catch(() => undefined) : undefined;
      online = found ?? new Map();
      show();
      return found;
    },
  };
}

// Page

const phones = [];

// A call between alice and bob would put their other calls on hold.
const showCross = () => (id("cross").disabled = !phones[0]?.isFree() || !phones[1]?.isFree());

id("lanes").append(...[users[0], "node", ...users.slice(1)].map((name) => element("span", {}, name)));
id("cross").hidden = alone;
if (alone) {
  document.body.className = "single";
  id("intro").textContent = `The phone of ${alone}. Call somebody on another page, or let them call you.`;
}
if (alone === echoUser) {
  id("intro").textContent = "The phone of echo. It answers each call with a generated picture and tone, and sends each text back.";
  id("silent").hidden = navigator.userActivation?.hasBeenActive ?? false;
  addEventListener("click", () => (id("silent").hidden = true));
}
try {
  phones.push(...users.map((user, i) => newPhone(user, sides[i], showCross)));
  id("phones").append(...phones.map((phone) => phone.element));
} catch (error) {
  id("intro").textContent = `No phone: ${error.message}`; // the name is not a valid user id
  id("wire").hidden = true;
}

// invite shows the URL of another phone, for a user who is not online.
function invite(online) {
  const next = people.slice(regulars.length).find((name) => name !== alone && !online?.get(name)) ?? "ivan";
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
  phones[0].ring(["bob"]);
  phones[1].ring(["alice"]);
});
id("clear").addEventListener("click", () => id("log").replaceChildren());
id("copy").addEventListener("click", async () => {
  try {
    await navigator.clipboard.writeText(id("link").href);
    id("copy").textContent = "Copied";
  } catch {
    id("copy").textContent = "Not copied";
  }
  setTimeout(() => (id("copy").textContent = "Copy"), 2000);
});
addEventListener("hashchange", () => location.reload());
invite();
addEventListener("visibilitychange", look);
setTimeout(look, 500);
setInterval(look, 2500);
