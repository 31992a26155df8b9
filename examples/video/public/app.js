// Video calls between browsers. The app has the login and the pushes, and <ringfleet-call> is the call screen.
import { Client } from "ringfleet";
import "ringfleet/ui";
import { disableWebPush, enableWebPush, receiveWebPushes } from "ringfleet/web-push";

/** @param {string} id */
const $ = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const callScreen = /** @type {import("ringfleet/ui").RingfleetCallElement} */ ($("call"));
/** @param {string} text */
const notify = (text) => ($("notice").textContent = text);
/** @param {unknown} error */
const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** @type {Client} */
let client;
/** @type {(() => void) | undefined} */
let stopPushes;
/** Counts the logins, so that an earlier login stops trying. */
let logins = 0;

/** @param {string} name */
async function api(name, user = client.user) {
  const response = await fetch(`api/${name}?${new URLSearchParams({ user })}`);
  if (!response.ok) throw new Error(await response.text(), { cause: response.status });
  return response.json();
}

/**
 * Keeps trying while the back end is down. A client's own retries cannot do that, because it needs the URLs.
 * @param {string} user
 */
async function nodeUrls(user) {
  const own = ++logins;
  while (own === logins) {
    try {
      return (await api("login", user)).urls;
    } catch (error) {
      if (error instanceof Error && Number(error.cause) < 500) throw error;
      notify("The server cannot be reached. Trying again…");
      await new Promise((resolve) => setTimeout(resolve, 1000 + 2000 * Math.random()));
    }
  }
  throw new Error(""); // the newer login has its own messages
}

/** @param {string} user */
async function newClient(user) {
  const urls = await nodeUrls(user);
  await client?.logout();
  const token = async () => (await api("login", user)).token;
  client = new Client(urls, { user, token });
  callScreen.client = client;
  client.on("change", render);
  client.on("connection", (state) => state === "connected" && sessionStorage.setItem("user", user));
  client.on("connection", (state, error) => notify(state === "connected" ? "" : (error?.message ?? "")));
  stopPushes?.();
  stopPushes = user === localStorage.pushUser ? receiveWebPushes(client) : undefined;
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
  stopPushes = receiveWebPushes(client);
}

function render() {
  const loggedIn = client.connection === "connected" || client.connection === "reconnecting";
  $("login").hidden = loggedIn;
  $("dial").hidden = !loggedIn;
  $("greeting").textContent = `Hello, ${client.user}`;
  $("pushes").hidden = !client.pushApps.some(({ provider }) => provider === "webpush");
  $("pushes").ariaPressed = String(!!stopPushes);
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
  try {
    callScreen.dial(peer, { video: true });
  } catch (error) {
    console.warn(error); // the call screen tells the user what is wrong with the id
  }
});
$("pushes").onclick = () =>
  togglePushes()
    .catch((error) => notify(error.message))
    .then(render);

// After a reload the tab logs in again, and so gets its call back.
if (sessionStorage.user) login(sessionStorage.user).catch((error) => notify(error.message));
// A click on a notification may have opened this page. Then the client gets the call, and logs in by itself.
else if (localStorage.pushUser) newClient(localStorage.pushUser).catch((error) => notify(error.message));
