// Phones that ring each other, with the client of sdk/js/ as an app uses it. Everything that users and the node say is
// put into the page as text.
import { Client } from "./ringfleet.js";

const people = ["alice", "bob", "carol", "dave", "erin", "frank", "grace", "heidi"];
const ringTime = 20000; // a call rings for 20 s here, so that it can be watched running out
const endTime = 6000; // how long a phone shows how a call ended
const logged = 300;
const quietTime = 3600000; // how long a phone that is not to be disturbed takes no calls

// With a name behind the # there is one phone, of that user.
const alone = new URLSearchParams(`user=${location.hash.slice(1)}`).get("user");
const users = alone ? [alone] : people.slice(0, 3);
const sides = ["left", "right", "far"]; // of the node, where what a phone says is shown

const id = (name) => document.getElementById(name);

// element returns a new element with texts and elements in it.
function element(name, properties, ...children) {
  const e = Object.assign(document.createElement(name), properties);
  e.append(...children);
  return e;
}

const button = (text, className, onclick) => element("button", { type: "button", className, onclick }, text);
const line = (text, className = "") => element("p", { className }, text);

function face(user) {
  const f = element("span", { className: "face", ariaHidden: "true" }, user.slice(0, 1));
  f.style.setProperty("--hue", Array.from(user).reduce((hue, c) => (hue * 31 + c.charCodeAt(0)) % 360, 200));
  return f;
}

// cable is a network that can be pulled: its connections break, and new ones fail until it is back.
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
      if (on) dispatchEvent(new Event("online")); // as the browser says it: the client comes back at once
      else for (const socket of sockets) socket.close();
      sockets.clear();
    },
  };
}

// Log

// plain takes the prefix from a name of the protocol.
const plain = (name = "") => name.replace(/^.*STATE_|^.*ERROR_/, "");

// states says in plain words what the states of the protocol are.
const states = {
  SENT_TO_REMOTE: "sent",
  RECEIVED_BY_REMOTE: "it rings",
  ACCEPTED_BY_REMOTE: "accepted",
  REFUSED_BY_REMOTE: "refused",
  INVITATION_RECEIVED: "somebody calls",
  ACCEPT_SENT_TO_LOCAL: "wait for the caller",
};
const words = (name) => states[plain(name)] ?? plain(name).replaceAll("_", " ").toLowerCase();

// summary says in a few words what a frame is; undefined for one that would only distract.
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
    case "accept":
    case "refuse":
    case "cancel":
    case "logout":
      return kind;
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
      return `I have it: ${words((body.localDone ?? body.remoteDone ?? {}).state)}`;
    case "ending":
      return `the end: ${body.message.replace(/:.*/, "")}`;
    case "busy":
      return body.remainingMs ? "no calls, please" : "calls again";
    case "retell":
      return "what do you know of it?";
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

function logFrame(side, { type, frame }) {
  const text = summary(frame);
  if (!text) return;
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

const reasons = {
  ANSWERED_ELSEWHERE: "somebody else has answered",
  REJECTED_ELSEWHERE: "refused on another device",
  CALLER_GONE: "the caller is gone",
  CALLER_LOGGED_OUT: "the caller has logged out",
  CALLEE_OFFLINE: "no phone came online",
  NO_RESPONSE: "the phone did not respond",
  EXPIRED: "the time was over",
  CALLER_OFFLINE: "the caller has no connection",
  ACCEPT_NOT_CONFIRMED: "the caller did not confirm in time",
  CALLEE_LOST: "the connection was lost",
  OUTCOME_FORGOTTEN: "how it ended is forgotten",
};

// ending says how a call ended: a headline, and more about it.
function ending(call) {
  const { outcome, response, reason, code, message } = call.outcome;
  if (reason === "CALLEE_BUSY") return ["Busy", `“${response}”`];
  switch (outcome) {
    case "accepted":
      return ["Connected", response ? `“${response}”` : "Your app starts the media here."];
    case "refused":
      return ["Refused", response ? `“${response}”` : ""];
    case "canceled":
      return ["Canceled", reasons[reason] ?? ""];
  }
  return [call.direction === "outgoing" ? "No answer" : "Missed call", reasons[reason] ?? message ?? words(code)];
}

// newTeam calls several users at once. What it returns is shown like a call to one.
function newTeam(client, callees, options) {
  const group = client.inviteGroup(callees, options);
  return {
    direction: "outgoing",
    content: options.content,
    group,
    cancel: group.cancel,
    get peer() {
      return group.accepted?.peer ?? callees.join(", ");
    },
    get state() {
      return group.state;
    },
    get outcome() {
      return group.accepted?.outcome ?? (group.invitations.every((i) => i.outcome) ? group.invitations.at(-1).outcome : undefined);
    },
    get remainingMs() {
      return Math.max(...group.invitations.map((i) => i.remainingMs));
    },
  };
}

function newPhone(user, side) {
  const network = cable();
  const missed = []; // who has called while the user was not to be disturbed
  const client = new Client(location.origin, {
    user,
    WebSocket: network.WebSocket,
    observe(step) {
      if (step.type === "sent" || step.type === "received") logFrame(side, step);
      else if (step.type === "invitation") logNote(side, `${user}: ${step.state}${step.invitation.calleeOffline ? ", nobody online" : ""}`, step.state);
      else if (step.state !== "connecting") logNote(side, `${user}: ${step.state}`);
    },
  });
  client.on("turnedAway", ({ peer }) => {
    missed.push(peer);
    show();
  });
  const phone = id("phone").content.firstElementChild.cloneNode(true);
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

  let shown; // the call on the screen: live, or ended a moment ago
  let message = ""; // what the next call says
  let online = new Map();
  let problem = "";

  const ring = (...callees) => {
    const options = { content: message, expireMs: ringTime, noResponseMs: ringTime };
    shown = callees.length > 1 ? newTeam(client, callees, options) : client.invite(callees[0], options);
    show();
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
      call.append(face(name), label);
      return element("li", {}, call);
    });
    const all = element("span", {}, known.length === 2 ? "Call both" : `Call all ${known.length}`, element("small", {}, "first answer counts"));
    const team = button("", "team", () => ring(...known));
    team.append(all);
    list.push(element("li", {}, team));
    const turnedAway = missed.length ? line(`called meanwhile: ${missed.join(", ")}`, "dim") : "";
    return [text, element("ul", { className: "contacts" }, ...list), turnedAway];
  };

  const timeLeft = element("i", {});
  const time = element("div", { className: "time" }, timeLeft);
  const countDown = () => {
    timeLeft.style.width = `${Math.min(100, ((shown?.remainingMs ?? 0) / ringTime) * 100)}%`;
  };
  setInterval(countDown, 250);

  const faces = ({ group, peer }) =>
    element("span", { className: "faces" }, ...(group && !group.accepted ? group.invitations.map((i) => face(i.peer)) : [face(peer)]));

  // standing says how it stands with each callee of a team.
  const standing = ({ group }) => {
    const now = { sending: "calling …", ringing: "it rings", ending: "…", accepting: "connecting …", accepted: "connected" };
    return group ? group.invitations.map((i) => line(`${i.peer}: ${now[i.state] ?? ending(i)[0].toLowerCase()}`, "dim")) : [];
  };

  const callView = (call) => {
    const outgoing = call.direction === "outgoing";
    const state = !call.group && {
      sending: call.calleeOffline ? `${call.peer} has no phone online: it rings when one comes` : `calling ${call.peer} …`,
      ringing: outgoing ? `it rings at ${call.peer}` : `${call.peer} calls you`,
      accepting: "connecting …",
      ending: "ending …",
    }[call.state];
    const actions = outgoing
      ? [button("Cancel", "no", () => call.cancel())]
      : [button("Refuse", "no", () => call.refuse()), button("Accept", "yes", () => call.accept())];
    for (const action of actions) action.disabled = call.state !== "ringing" && call.state !== "sending";
    return [
      faces(call), line(call.peer, "big"), ...(state ? [line(state, "dim")] : standing(call)), line(call.content && `“${call.content}”`),
      element("span", { className: "space" }), time, element("div", { className: "actions" }, ...actions),
    ];
  };

  const endView = (call) => {
    const [headline, more] = call.group && call.state !== "accepted" && call.state !== "canceled" ? ["No answer", ""] : ending(call);
    const close = () => {
      if (shown === call) shown = undefined;
      show();
    };
    return [
      faces(call), line(headline, "big"), ...(call.group && !more ? standing(call) : [line(call.peer, "dim"), line(more)]),
      element("span", { className: "space" }),
      element("div", { className: "actions" }, button(call.outcome.outcome === "accepted" ? "Hang up" : "OK", "", close)),
    ];
  };

  const loginView = () => [
    face(user), line("Logged out", "big"), line(problem, "dim"),
    element("span", { className: "space" }),
    element("div", { className: "actions" }, button("Log in", "", login)),
  ];

  // show draws the phone. A field that somebody types into stays as it is.
  const show = () => {
    part(".connection").textContent = client.connection;
    part(".connection").className = `connection ${client.connection}`;
    const live = client.invitations.filter((call) => !shown?.group?.invitations.includes(call));
    if (!shown || (shown.outcome && live.length)) shown = live[0];
    const idle = client.connection !== "disconnected" && !shown;
    if (idle && view.contains(document.activeElement) && document.activeElement.type === "text") return;
    const focus = view.contains(document.activeElement) && document.activeElement.type !== "text";
    view.className = `view ${!shown ? "" : shown.outcome ? "ended" : "ringing"}`;
    if (shown) view.replaceChildren(...(shown.outcome ? endView : callView)(shown));
    else view.replaceChildren(...(idle ? contacts() : loginView()));
    if (focus) (part(".actions button:enabled:last-child") ?? view).focus(); // for those who use the keyboard
    countDown();
  };

  const login = () => {
    problem = "";
    client.login().catch((error) => {
      problem = error.message;
      show();
    });
  };

  client.joinCrossing(() => logNote(side, `${user}: two calls are one now`));
  client.on("change", () => {
    if (shown?.outcome) {
      const ended = shown;
      setTimeout(() => {
        if (shown === ended && ended.outcome.outcome !== "accepted") shown = undefined;
        show();
      }, endTime);
    }
    show();
  });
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
        if (!shown) show();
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
  id("intro").textContent = `The phone of ${alone}. Call somebody on the other page, or let them call you.`;
}
try {
  phones.push(...users.map((user, i) => newPhone(user, sides[i])));
  id("phones").append(...phones.map((phone) => phone.element));
} catch (error) {
  id("intro").textContent = `No phone: ${error.message}`; // a name that no user can have
  id("wire").hidden = true;
}

// invite shows the address of the next phone: of somebody who is not online.
function invite(online) {
  const next = people.slice(3).find((name) => name !== alone && !online?.get(name)) ?? "ivan";
  id("next").textContent = next;
  id("link").href = `${location.origin}/#${next}`;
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
