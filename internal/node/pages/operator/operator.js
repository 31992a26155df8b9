// The operators' page: it asks the node for the state of all nodes every two seconds, and shows it. Everything that
// comes from the nodes is put into the page as text. The token is kept in this variable, and nowhere else.
let token = "";

const every = 2000;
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

const sum = (list, of) => list.reduce((total, x) => total + of(x), 0);

const ringing = (status) =>
  ["OFFERING", "RINGING", "ACCEPTING", "CONFIRMED"].reduce((n, stage) => n + (status.invitations[stage] ?? 0), 0);

// Nodes of an older version have no calls.
const callers = (status) => status.calls?.callers ?? 0;
const callees = (status) => status.calls?.callees ?? 0;

function showTotals(answered, ended) {
  const all = sum(kinds, (kind) => sum(ended, (period) => period[kind.name]));
  const accepted = sum(ended, (period) => period.accepted);
  const total = (value, text) => element("li", {}, element("strong", {}, value), text);
  id("totals").replaceChildren(
    total(count(sum(answered, (s) => s.devices)), "devices online"),
    total(count(sum(answered, ringing)), "calls ringing now"),
    total(count(Math.max(sum(answered, callers), sum(answered, callees))), "calls in progress"),
    total(count(all), "calls ended in 10 min"),
    total(all ? `${Math.round((100 * accepted) / all)} %` : "–", "of them accepted"),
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
  id("scale").textContent = bars.length ? `${count(most)} in 30 s` : "no calls";
  id("legend").replaceChildren(
    ...kinds.map((kind) =>
      element("span", { className: kind.name },
        element("b", {}, count(sum(ended, (period) => period[kind.name]))), " ", element("i", {}, kind.text)),
    ),
  );
}

// seen holds the time when each node was last listed, for as long as this page is open.
const seen = new Map();

// withGone adds the nodes that were lost or stopped in the last ten minutes.
function withGone(nodes, now) {
  for (const { node } of nodes) seen.set(node, now);
  const gone = [...seen].filter(([, time]) => time !== now && now - time < periods * periodTime);
  return [...nodes, ...gone.map(([node, time]) => ({ node, error: `gone since ${new Date(time).toLocaleTimeString()}` }))];
}

function showNodes(nodes, members) {
  const rows = nodes.map(({ node, status, error }) => {
    const member = members.find((m) => m.name === node);
    const name = cell("Node", node);
    if (!status) {
      return element("tr", {}, name, Object.assign(cell("State", error ?? "no answer", "bad"), { colSpan: 6 }));
    }
    const state = status.ready ? (member?.lifecycle ?? "ready") : status.reason;
    return element("tr", {},
      name,
      cell("State", state, status.ready ? "good" : "bad"),
      cell("Devices", count(status.devices), "number"),
      cell("Ringing", count(ringing(status)), "number"),
      cell("In calls", count(callers(status) + callees(status)), "number"),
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
    id("why").requestSubmit();
    id("why").scrollIntoView();
  };
  return element("button", { className: "link", onclick }, invitation);
}

function showFailures(nodes, now) {
  const failures = nodes
    .flatMap(({ node, status }) => (status?.recent.faults ?? []).map((failure) => ({ ...failure, node })))
    .sort((a, b) => Date.parse(b.time) - Date.parse(a.time))
    .slice(0, failuresShown);
  const rows = failures.map((failure) => {
    const [what, hint] = reasons[failure.reason] ?? [failure.reason, ""];
    const why = element("div", {}, what, element("small", {}, hint));
    return element("tr", {},
      cell("When", ago(failure.time, now), "", new Date(failure.time).toLocaleString()),
      cell("Why", why, "", failure.reason),
      cell("Invitation", link(failure.invitation), "id", `${failure.seconds.toFixed(1)} s after the send`),
      cell("Node", failure.node),
    );
  });
  id("failures").tBodies[0].replaceChildren(...rows);
  id("failures").hidden = !rows.length;
  id("none").hidden = rows.length > 0;
}

function setState(text, good) {
  id("state").textContent = text;
  id("state").className = good ? "good" : "bad";
}

function show(all) {
  const now = Date.now();
  const nodes = withGone(all.nodes, now);
  const answered = nodes.flatMap((n) => (n.status ? [n.status] : []));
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
  showTotals(answered, ended);
  showChart(ended);
  showNodes(nodes, own?.cluster?.members ?? []);
  showSinks(answered);
  showFailures(nodes, now);
  id("cluster-state").hidden = false;
  id("login").hidden = true;
}

// askForToken shows the field for the token, and why the last token was rejected.
function askForToken(why) {
  id("refused").textContent = token ? why : "";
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
    ...list(`${user.user} now`, findings),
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

id("why").addEventListener("submit", async (event) => {
  event.preventDefault();
  const about = id("about").value;
  const at = String(Date.parse(id("at").value) || "");
  try {
    const answer = await get(`explain?${new URLSearchParams({ about, at })}`);
    const body = await answer.text();
    if (about !== id("about").value) return;
    if (!answer.ok) throw new Error(body);
    showExplanation(JSON.parse(body), at);
  } catch (error) {
    id("explanation").replaceChildren(element("p", { className: "bad", role: "alert" }, error.message));
  }
});

let timer;

async function refresh() {
  clearTimeout(timer);
  if (document.hidden) return; // the page asks again when it becomes visible
  try {
    const answer = await get("status/nodes");
    if (answer.status === 401 || answer.status === 403) {
      askForToken((await answer.text()).trim());
      return;
    }
    if (!answer.ok) throw new Error(`status ${answer.status}`);
    show(await answer.json());
  } catch (error) {
    setState(error instanceof TypeError || error.name === "TimeoutError" ? "the node does not answer" : error.message, false);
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
