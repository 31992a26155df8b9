/** One session of the search: four people in a browser context each, and the steps that they take. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, JSHandle } from "playwright-core";
import { endFaults, screenFaults } from "./rules.js";
import type { Fault, Person, Step } from "./rules.js";
import { takeSeat } from "./seat.js";
import type { Seat } from "./seat.js";

const pitches = { Ann: 400, Ben: 900, Cem: 1_500, Dee: 2_300 };
/** The others have the element. */
export const withOwnScreen = "Dee";

/** A step is over when nothing has changed for this time. */
const quietMs = 300;
/** The warning about a dead microphone takes about 10 s. */
const silenceMs = 12_000;
/** After 30 s a user may have said hello already, and only listen. The rest is for the time that the warning takes. */
const greetingMs = 10_000;

export interface Stage {
  browser: Browser;
  site: string;
  url: string;
}

let sessions = 0;

export async function startSession({ browser, site, url }: Stage, callWaiting: string[], patienceMs: number) {
  const number = ++sessions;
  const errors: string[] = [];
  const seats = new Map<Person, JSHandle<Seat>>();
  const pages = await Promise.all(Object.keys(pitches).map(() => browser.newPage({ reducedMotion: "reduce" })));
  const people = await Promise.all(
    Object.keys(pitches).map(async (name, i) => {
      const [page, id] = [pages[i]!, `u_${number}f${i}`];
      page.on("pageerror", (error) => errors.push(`${name}: ${String(error)}`));
      await page.goto(site, { timeout: 120_000 });
      const client = { user: id, callWaiting: callWaiting.includes(name) };
      const seat = await page.evaluateHandle(takeSeat, {
        url,
        name,
        client,
        ownScreen: name === withOwnScreen,
        pitches,
      });
      const sight = await seat.evaluate((own) => own.look());
      const person: Person = { name, id, sight, deadMicrophone: false, mayGoUnnoticed: false, knows: new Set() };
      seats.set(person, seat);
      return person;
    }),
  );
  const named = (name?: string) => people.find((person) => person.name === name);

  const look = async (person: Person) => {
    const sight = (person.sight = await seats.get(person)!.evaluate((seat) => seat.look()));
    for (const name of sight.names) person.knows.add(name);
    if (sight.calls.some(({ isFront, seated }) => isFront && seated.length > 1)) person.mayGoUnnoticed = true;
  };
  const sync = () => Promise.all(Array.from(seats.values(), (seat) => seat.evaluate((own) => own.sync())));
  const summary = () => JSON.stringify(people, (key, value: unknown) => (key === "talkMs" ? 0 : value));
  const isMoving = ({ sight }: Person) =>
    sight.calls.some(({ state }) => ["sending", "accepting", "ending"].includes(state)) ||
    sight.texts.some((text) => /^(Connecting|Reconnecting|Transferring to|Taking|Waiting for the others)/.test(text));

  /** Waits until the screens are right and at rest, and returns what stays wrong. */
  const settle = async (ends: () => Fault[]): Promise<Fault[]> => {
    const begin = Date.now();
    let [last, since] = ["", begin];
    for (;;) {
      await sleep(60);
      await Promise.all(people.map(look));
      const faults = screenFaults(people);
      for (const { name } of people.filter(isMoving)) faults.push({ rule: "rest", text: `${name} comes to no rest` });
      faults.push(...ends().filter(({ text }) => text.endsWith("no call")));
      if (faults.length || summary() !== last) {
        last = summary();
        if (!faults.length) await sync();
        since = Date.now();
      } else if (Date.now() - since >= quietMs) return ends();
      const limitMs = patienceMs + (faults.some(({ rule }) => rule === "dead microphone") ? silenceMs : 0);
      if (faults.length && Date.now() - begin > limitMs) return [...ends(), ...faults];
    }
  };

  return {
    people,
    close: () => Promise.all(pages.map((page) => page.close())),

    /** Returns the faults after the step, or undefined if the screen does not offer it. */
    async take(step: Step): Promise<Fault[] | undefined> {
      const actor = named(step.who)!;
      const seat = seats.get(actor)!;
      await Promise.all(people.map(look));
      const before = new Map(people.map((person) => [person, person.sight.calls]));
      for (const person of people) person.mayGoUnnoticed = person.sight.calls.some(({ talkMs }) => talkMs > greetingMs);
      if (step.label.startsWith("microphone")) {
        const works = step.label === "microphone works";
        if (!works && actor.sight.calls.length) return undefined;
        actor.deadMicrophone = !works;
        await seat.evaluate((own, on) => own.setMicrophone(on), works);
      } else {
        const label = people.reduce((text, { name, id }) => text.replace(`<${name}>`, id), step.label);
        const args = [label, named(step.whom)?.id] as const;
        if (!(await seat.evaluate((own, [button, user]) => own.press(button, user), args))) return undefined;
      }
      const faults = await settle(() => endFaults(step, before));
      return [...errors.splice(0).map((text) => ({ rule: "exception", text })), ...faults];
    },
  };
}

export type Session = Awaited<ReturnType<typeof startSession>>;
