// The contacts of a phone: a field for a message, and a button for each user and for all of them.
import { button, element, face, line } from "./dom.js";
import { echoUser } from "./echo.js";

export const people = ["alice", "bob", "carol", "dave", "erin", "frank", "grace", "heidi"];
export const regulars = people.slice(0, 3); // they are listed even while they are offline
export const everybody = [...people, echoUser];

// A click within this time after the buttons have appeared or moved was aimed at something else.
const reactionTime = 500;

const presenceOf = (online) => (online === undefined ? "…" : online ? "online" : "offline");

// newContacts returns the contacts of a user. `ring` gets the callees, and the content of the call.
export function newContacts(user, ring) {
  const field = element("input", { type: "text", placeholder: "Message", maxLength: 100, ariaLabel: "A message with the call" });
  const list = element("ul", { className: "contacts" });
  const turnedAway = line("", "dim");
  let listed = "";
  let settling;

  // settle ignores the pointer for a moment. A key still works, because it acts on the button that has the focus.
  const settle = () => {
    const mark = (value) => list.querySelectorAll("button").forEach((each) => (each.ariaDisabled = value));
    mark("true");
    clearTimeout(settling);
    settling = setTimeout(mark, reactionTime, null);
  };

  const entry = (key, callees, ...content) => {
    const call = button("", key === "team" ? key : "", ({ detail: clicks }) => {
      if (!clicks || !call.ariaDisabled) ring(callees, field.value);
    });
    call.dataset.contact = key;
    call.append(...content);
    return element("li", {}, call);
  };

  const label = (text, detail = "") => element("span", {}, text, element("small", {}, detail));

  const rebuild = (names) => {
    const focused = list.querySelector(":focus")?.dataset.contact;
    const team = names.filter((name) => name !== echoUser); // echo would always answer first
    const teamLabel = label(team.length === 2 ? "Call both" : `Call all ${team.length}`, "first answer counts");
    const single = (name) => entry(name, [name], face(name), label(`Call ${name}`));
    list.replaceChildren(...team.map(single), entry("team", team, teamLabel));
    if (names.includes(echoUser)) list.append(single(echoUser));
    list.querySelector(`[data-contact="${focused}"]`)?.focus();
    settle();
  };

  return {
    elements: [field, list, turnedAway],
    settle,
    // update shows who is online, and who has called while the user took no calls. `online` lacks unknown users.
    update(online, missed) {
      const names = everybody.filter((name) => name !== user && (regulars.includes(name) || online.get(name)));
      if (names.join() !== listed) rebuild(names);
      listed = names.join();
      for (const name of names) {
        const call = list.querySelector(`[data-contact="${name}"]`);
        call.className = call.querySelector("small").textContent = presenceOf(online.get(name));
      }
      turnedAway.textContent = missed.length ? `called meanwhile: ${missed.join(", ")}` : "";
    },
  };
}
