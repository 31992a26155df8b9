// The operators' page: it asks the node for the state of all nodes every two seconds, and shows it. Everything that
// comes from the nodes is put into the page as text. The token is kept in this variable, and nowhere else.
let token = "";

const every = 2000;
// staleAfter is the age, in ms, at which the figures no longer pass for live.
const staleAfter = 3 * every;
const periods = 20;
const periodTime = 30000;
const failuresShown = 10;

// kinds groups the outcomes, in the order of the bars from the bottom up.
const kinds = [
  { name: "accepted", text: "accepted", outcomes: ["accepted"] },
  { name: "refused", text: "refused", outcomes: ["refused"] },
  { name: "canceled", text: "canceled", outcomes: ["canceled"] },
  { name: "missed", text: "not answered or not reached", outcomes: ["undelivered", "expired"] },
  { name: "failed", text: "failed in the handshake", outcomes: ["unconfirmed", "callee_lost", "forgotten"] },
];

// reasons says what happened, and where to look if it happens often.
const reasons = {
  CALLER_OFFLINE: ["The caller was gone when the call was accepted", "Its device did not come back in time."],
  ACCEPT_NOT_CONFIRMED: ["The caller's device did not confirm the accept", "The caller's app may have been suspended."],
  CALLEE_LOST: ["The callee was lost right after accepting", "Its device stayed away for longer than the grace."],
  OUTCOME_FORGOTTEN: ["How it ended is forgotten", "The nodes that knew the outcome were lost. See the nodes' logs."],
};

const id = (name) => document.getElementById(name);

// element returns a new element with texts and elements in it.
function element(name, properties, ...children) {
  const e = Object.assign(document.createElement(name), properties);
  e.append(...children);
  return e;
}

function cell(label, text, className = "", title = "") {
  const td = element("td", { className, title }, text);
  td.dataset.label = label;
  return td;
}

const count = (n) => n.toLocaleString("en");

// ago says how long ago a time was.
function ago(time, now) {
  const seconds = Math.max(0, Math.round((now - Date.parse(time)) / 1000));
  if (seconds < 120) return `${seconds} s ago`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min ago`;
  return new Date(time).toLocaleString();
}

const clock = (ms) => new Date(ms).toLocaleTimeString();

// percent rounds a share, but says 0 % only for none and 100 % only for all.
function percent(part, all) {
  if (!all) return "–";
  const least = part > 0 ? 1 : 0;
  const most = part < all ? 99 : 100;
  return `${Math.min(Math.max(Math.round((100 * part) / all), least), most)} %`;
}

const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

const sum = (list, of) => list.reduce((total, x) => total + of(x), 0);

const ringing = (status) =>
  ["OFFERING", "RINGING", "ACCEPTING", "CONFIRMED"].reduce((n, stage) => n + (status.invitations[stage] ?? 0), 0);

// callShare returns what a node adds to the calls of the cluster. Nodes of an older version have no share.
const callShare = ({ calls }) => calls?.share ?? calls?.callers ?? 0;

// callsOn says how many calls have a user on a node. Nodes of an older version count users, or nothing.
function callsOn({ calls }) {
  if (!calls) return "unknown";
  if (calls.present !== undefined) return count(calls.present);
  const users = calls.callers + calls.callees;
  return users ? `up to ${count(users)}` : "0";
}

// showTotals marks each figure that lacks the counts of a node. gaps is the result of gapsIn.
function showTotals(answered, ended, gaps) {
  const all = sum(kinds, (kind) => sum(ended, (period) => period[kind.name]));
  const accepted = sum(ended, (period) => period.accepted);
  const total = (value, text, incomplete) => {
    const mark = incomplete ? [element("em", {}, "incomplete")] : [];
    return element("li", {}, element("strong", {}, value), text, ...mark);
  };
  const lacksCalls = answered.some((status) => !status.calls);
  id("totals").replaceChildren(
    total(count(sum(answered, (s) => s.devices)), "devices online", gaps.present),
    total(count(sum(answered, ringing)), "invitations in progress", gaps.present),
    total(count(sum(answered, callShare)), "calls in progress", gaps.present || lacksCalls),
    total(count(all), "invitations finished in 10 min", gaps.past),
    total(percent(accepted, all), "of them accepted", gaps.past),
  );
}

// endedBy adds up what the nodes counted, for each of the last periods and kinds.
function endedBy(answered, now) {
  const last = Math.floor(now / periodTime);
  const list = Array.from({ length: periods }, () => Object.fromEntries(kinds.map((kind) => [kind.name, 0])));
  for (const status of answered) {
    for (const period of status.recent.periods ?? []) {
      const at = periods - 1 - (last - Math.floor(Date.parse(period.start) / periodTime));
      for (const kind of kinds) {
        if (list[at]) list[at][kind.name] += sum(kind.outcomes, (outcome) => period.outcomes[outcome] ?? 0);
      }
    }
  }
  return list;
}

function showChart(ended) {
  const most = Math.max(1, ...ended.map((period) => sum(kinds, (kind) => period[kind.name])));
  const bars = [];
  ended.forEach((period, i) => {
    let top = 200;
    for (const kind of kinds) {
      const height = (period[kind.name] / most) * 180;
      if (!height) continue;
      const bar = document.createElementNS("http://www.w3.org/2000/svg", "rect");
      top -= height;
      for (const [name, value] of Object.entries({ x: i * 50 + 4, y: top, width: 42, height, class: kind.name })) {
        bar.setAttribute(name, value);
      }
      const title = document.createElementNS("http://www.w3.org/2000/svg", "title");
      title.textContent = `${count(period[kind.name])} ${kind.text}`;
      bar.append(title);
      bars.push(bar);
    }
  });
  id("chart").replaceChildren(...bars);
  id("scale").textContent = bars.length ? `${count(most)} in 30 s` : "no invitations";
  id("legend").replaceChildren(
    ...kinds.map((kind) =>
      element("span", { className: kind.name },
        element("b", {}, count(sum(ended, (period) => period[kind.name]))), " ", element("i", {}, kind.text)),
    ),
  );
}

// seen holds the time when each node was last listed, for as long as this page is open. It serves for clusters of an
// older version, whose nodes do not remember who is gone.
const seen = new Map();

// departures returns the nodes that were lost or stopped in the last ten minutes, even if they have started again.
function departures(nodes, answered, now) {
  for (const { node } of nodes) seen.set(node, now);
  const found = new Map();
  for (const [node, time] of seen) {
    if (now - time >= periods * periodTime) seen.delete(node);
    else if (time !== now) found.set(node, { node, time, how: "gone since" });
  }
  for (const { name, seconds, stopped } of answered.flatMap((status) => status.cluster?.gone ?? [])) {
    found.set(name, { node: name, time: now - seconds * 1000, how: stopped ? "stopped at" : "lost at" });
  }
  return [...found.values()];
}

// withGone adds the nodes that have left and not come back.
function withGone(nodes, left) {
  const gone = left.filter(({ node }) => !nodes.some((listed) => listed.node === node));
  return [...nodes, ...gone.map(({ node, time, how }) => ({ node, gone: `${how} ${clock(time)}` }))];
}

// gapsIn says whether the figures of the present, and the figures of the past, lack the counts of a node. Its notes say
// why. A node keeps its counts in memory, so they are lost with its process.
function gapsIn(nodes, answered, left, now) {
  const silent = nodes.filter(({ status }) => !status).map(({ node }) => node);
  const notes = [
    ...silent.map((node) => `${node} does not answer, so all figures on this page lack its counts.`),
    ...left.map(({ node, time }) => `The figures lack what ${node} had counted until it left at ${clock(time)}.`),
  ];
  const past = notes.length > 0;
  const uptime = 1000 * Math.max(...answered.map((status) => status.uptime_seconds ?? Infinity));
  if (answered.length && uptime < periods * periodTime) {
    notes.push(`The figures begin at ${clock(now - uptime)}, because no node has run for longer.`);
  }
  return { present: silent.length > 0, past, notes };
}

function showGaps({ past, notes }) {
  id("gaps").replaceChildren(...notes.map((note) => element("li", {}, note)));
  id("gaps").hidden = !notes.length;
  for (const mark of document.querySelectorAll("h2 em")) mark.hidden = !past;
}

// olderDrain is the reason that a node of an older version gives from the start of its drain.
const olderDrain = "ringfleet: the node was drained; restart it to serve again";

// stateOf says what a node does.
function stateOf(status) {
  if (status.ready) return "serving";
  if (status.reason !== olderDrain) return status.reason.replace(/^ringfleet: (the node (is )?)?/, "");
  return status.devices ? `draining, ${plural(status.devices, "device")} left` : "drained";
}

function showNodes(nodes, members) {
  const rows = nodes.map(({ node, status, error, gone }) => {
    const member = members.find((m) => m.name === node);
    const name = cell("Node", node);
    if (!status) {
      const state = cell("State", gone ?? "no answer", "bad", error);
      return element("tr", {}, name, Object.assign(state, { colSpan: 6 }));
    }
    return element("tr", {},
      name,
      cell("State", stateOf(status), status.ready ? "good" : "bad"),
      cell("Devices", count(status.devices), "number"),
      cell("Invitations", count(ringing(status)), "number"),
      cell("Calls", callsOn(status), "number"),
      cell("Shards", count(status.cluster?.shards.held ?? 4096), "number"),
      cell("Build", member?.build ?? "", "build"),
    );
  });
  id("nodes").tBodies[0].replaceChildren(...rows);
  id("nodes").className = members.some((m) => m.build) ? "" : "no-build";
}

// showWarnings lists each warning once, and returns their number. Nodes of an older version have no warnings.
function showWarnings(answered) {
  const texts = new Set(answered.flatMap((status) => status.warnings ?? []));
  const items = [...texts].map((text) => {
    const names = answered.filter((status) => status.warnings?.includes(text)).map((status) => status.node);
    return element("li", {}, `On ${names.join(", ")}: ${text}`);
  });
  id("warnings").querySelector("ul").replaceChildren(...items);
  id("warnings").hidden = !items.length;
  return items.length;
}

// lost counts the dropped events of a sink. Stale events are not lost, because another node delivers them.
const lost = (sink) => sum(Object.entries(sink.dropped), ([cause, n]) => (cause === "stale" ? 0 : n));

function showSinks(answered) {
  const all = answered.flatMap((status) => status.sinks ?? []);
  const rows = [...new Set(all.map((sink) => sink.name))].map((name) => {
    const sinks = all.filter((sink) => sink.name === name);
    const backlog = Math.max(...sinks.map((sink) => sink.backlog)); // one node reports it for the cluster
    const dropped = sum(sinks, lost);
    return element("tr", {},
      cell("Sink", name === "store" ? "store (the history)" : name),
      cell("Delivered", count(sum(sinks, (sink) => sink.delivered)), "number"),
      cell("Waiting in memory", count(sum(sinks, (sink) => sink.queued)), "number"),
      cell("Waiting in the store", count(backlog), backlog ? "number bad" : "number"),
      cell("Dropped", count(dropped), dropped ? "number bad" : "number"),
    );
  });
  id("sinks").tBodies[0].replaceChildren(...rows);
  id("events").hidden = !rows.length;
}

// link returns a button that explains an invitation.
function link(invitation) {
  const onclick = () => {
    id("about").value = invitation;
    id("at").value = "";
    id("why").requestSubmit();
    id("why").scrollIntoView();
  };
  return element("button", { className: "link", onclick }, invitation);
}

function failureRow(failure) {
  const [what, hint] = reasons[failure.reason] ?? [failure.reason, ""];
  const why = element("div", {}, what, element("small", {}, hint));
  return element("tr", {},
    cell("When", "", "", new Date(failure.time).toLocaleString()),
    cell("Why", why, "", failure.reason),
    cell("Invitation", link(failure.invitation), "id", `${failure.seconds.toFixed(1)} s after the send`),
    cell("Node", failure.node),
  );
}

let shownFailures = "";

function showFailures(nodes, now) {
  const failures = nodes
    .flatMap(({ node, status }) => (status?.recent.faults ?? []).map((failure) => ({ ...failure, node })))
    .sort((a, b) => Date.parse(b.time) - Date.parse(a.time))
    .slice(0, failuresShown);
  // The rows stay while the list is the same, because a replaced button loses its focus and a click in progress.
  const body = id("failures").tBodies[0];
  const key = JSON.stringify(failures);
  if (key !== shownFailures) body.replaceChildren(...failures.map(failureRow));
  shownFailures = key;
  failures.forEach((failure, i) => (body.rows[i].cells[0].textContent = ago(failure.time, now)));
  id("failures").hidden = !failures.length;
  id("none").hidden = failures.length > 0;
}

function setState(text, good) {
  id("state").textContent = text;
  id("state").className = good ? "good" : "bad";
}

// shownAt is when the figures arrived, by the browser's clock. It is 0 while the page shows no figures.
let shownAt = 0;
let staleTimer;

// showStale dims and dates the figures, and says why there are no newer figures.
function showStale(why) {
  clearTimeout(staleTimer);
  setState(why, false);
  if (!shownAt) return;
  const date = new Date(shownAt).toLocaleString();
  id("stale").textContent = `These figures are from ${date}. The page keeps asking its node for new figures.`;
  id("stale").hidden = false;
  id("cluster-state").className = "stale";
}

function showLive() {
  shownAt = Date.now();
  id("stale").hidden = true;
  id("cluster-state").className = "";
  clearTimeout(staleTimer);
  staleTimer = setTimeout(showStale, staleAfter, "waiting for the node");
}

function show(all) {
  // The nodes' clocks have dated the counts, and the browser's clock may differ. An older node sends no time.
  const now = Date.parse(all.time) || Date.now();
  const answered = all.nodes.flatMap((n) => (n.status ? [n.status] : []));
  const left = departures(all.nodes, answered, now);
  const nodes = withGone(all.nodes, left);
  const gaps = gapsIn(all.nodes, answered, left, now);
  const own = answered.find((status) => status.node === all.node);
  const ready = answered.filter((status) => status.ready).length;
  const name = own?.cluster?.name ?? all.node;
  id("cluster").textContent = name === "ringfleet" ? "" : name;
  document.title = `ringfleet ${id("cluster").textContent}`;
  const warnings = showWarnings(answered);
  let state = `${ready} of ${nodes.length} nodes are ready`;
  if (nodes.length === 1) state = ready ? "the node is ready" : "the node is not ready";
  if (warnings) state += ", with warnings";
  setState(state, ready === nodes.length && !warnings);
  const ended = endedBy(answered, now);
  showTotals(answered, ended, gaps);
  showGaps(gaps);
  showChart(ended);
  showNodes(nodes, own?.cluster?.members ?? []);
  showSinks(answered);
  showFailures(nodes, now);
  showLive();
  id("cluster-state").hidden = false;
  id("login").hidden = true;
}

// askForToken shows the field for the token, and why the last token was rejected.
function askForToken(why) {
  id("refused").textContent = token ? why : "";
  clearTimeout(staleTimer);
  shownAt = 0;
  id("stale").hidden = true;
  id("cluster-state").hidden = true;
  if (id("login").hidden) {
    id("login").hidden = false;
    id("token").focus();
  }
  setState("needs a token", false);
}

const get = (path) =>
  fetch(path, {
    headers: token ? { Authorization: `Bearer ${token}` } : {},
    cache: "no-store",
    signal: AbortSignal.timeout(10000),
  });

// whyFailed says in plain words why a request has failed.
function whyFailed(error) {
  const unreachable = error instanceof TypeError || error.name === "TimeoutError";
  return unreachable ? "the node does not answer" : error.message;
}

const time = (ms) => (Number(ms) ? new Date(Number(ms)).toLocaleString() : "");

// list returns a heading and its list, or nothing if that is empty.
const list = (title, items) =>
  items.length ? [element("h3", {}, title), element("ul", {}, ...items.map((item) => element("li", {}, item)))] : [];

function showExplanation({ user, findings, registrations, calls, stoppedCalls, ...fromUser }, at) {
  const report = ({ invitation, summary, steps }) => {
    const first = Number(steps[0]?.timeMs);
    const offset = (ms) => (first && Number(ms) ? `+${((ms - first) / 1000).toFixed(2)} s` : "");
    return element("details", { open: calls.length === 1 },
      element("summary", {}, element("small", {}, `${time(first)} from ${invitation.caller}`), summary),
      element("ol", {}, ...steps.map((s) => element("li", {}, element("time", {}, offset(s.timeMs)), s.text))),
      element("p", { className: "hint" }, `Invitation ${invitation.id}`),
    );
  };
  const section = (title, reports) => (reports.length ? [element("h3", {}, title), ...reports.map(report)] : []);
  const none = calls.length + stoppedCalls.length === 0;
  id("explanation").replaceChildren(
    ...list(`${user.user} at ${clock(Date.now())}`, findings),
    ...list("Devices", user.devices.map((d) => `${d.device}: ${d.connected ? "connected to" : "offline, last on"} ${d.node}`)),
    ...list("Registered for pushes", registrations.map((r) =>
      `${r.device}: ${r.app} (${r.provider}), since ${time(r.registeredTimeMs)}${r.error && `; rejected with ${r.error}`}`)),
    ...(none ? [element("h3", {}, `There is no record of a call to this user${at && " in that period"}`)] : []),
    ...section("Calls", calls),
    ...section("Stopped calls to this user", stoppedCalls),
    ...section("Answered calls from this user", fromUser.outgoingCalls),
    ...section("Unanswered calls from this user", fromUser.failedOutgoingCalls),
    ...section("Stopped calls from this user", fromUser.stoppedOutgoingCalls),
  );
}

// questions counts the questions, because only the answer to the latest question may be shown.
let questions = 0;

async function explain() {
  const question = ++questions;
  const about = id("about").value.trim();
  const at = String(Date.parse(id("at").value) || "");
  const say = (text, properties) => id("explanation").replaceChildren(element("p", properties, text));
  id("about").value = about;
  say("Asking the nodes…", { className: "hint" });
  try {
    if (!about) throw new Error("enter a user, or an invitation's id");
    const answer = await get(`explain?${new URLSearchParams({ about, at })}`);
    const body = await answer.text();
    if (!answer.ok) throw new Error(body);
    if (question === questions) showExplanation(JSON.parse(body), at);
  } catch (error) {
    if (question === questions) say(`No explanation: ${whyFailed(error)}`, { className: "bad", role: "alert" });
  }
}

id("why").addEventListener("submit", (event) => {
  event.preventDefault();
  explain();
});

let timer;
// refreshes counts the requests for the status, because a late answer must not replace a newer answer.
let refreshes = 0;

async function refresh() {
  clearTimeout(timer);
  if (document.hidden) return; // the page asks again when it becomes visible
  const request = ++refreshes;
  if (shownAt && id("stale").hidden && Date.now() - shownAt > staleAfter) {
    showStale("waiting for the node"); // timers pause while the computer sleeps
  }
  try {
    const answer = await get("status/nodes");
    const body = await answer.text();
    if (request !== refreshes) return;
    if (answer.status === 401 || answer.status === 403) {
      askForToken(body.trim());
      return;
    }
    if (!answer.ok) throw new Error(`the node answers with status ${answer.status}`);
    show(JSON.parse(body));
  } catch (error) {
    if (request !== refreshes) return;
    showStale(whyFailed(error));
  }
  timer = setTimeout(refresh, every);
}

id("login").addEventListener("submit", (event) => {
  event.preventDefault();
  token = id("token").value.trim();
  id("token").value = "";
  if (/^[!-~]+$/.test(token)) {
    refresh();
  } else {
    askForToken("A token contains only printable ASCII characters, and no spaces.");
  }
});
document.addEventListener("visibilitychange", refresh);
refresh();
