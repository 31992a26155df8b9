/** One session of the search: four people in a browser context each, and the steps that they take. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, JSHandle, Page } from "playwright-core";
import { startLateClicks } from "./late-clicks.js";
import type { LateClicker } from "./late-clicks.js";
import { busyFaults, endFaults, reloadFaults, screenFaults } from "./rules.js";
import type { Fault, Person, Step } from "./rules.js";
import { takeSeat } from "./seat.js";
import type { Seat } from "./seat.js";

const pitches = { Ann: 400, Ben: 900, Cem: 1_500, Dee: 2_300 };
/** The others have the element. */
export const withOwnScreen = "Dee";
/** The others get a new device id with each reload. */
const withFixedDevice = "Ann";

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
  const clickers = new Map<string, JSHandle<LateClicker>>();
  const sitDown = async (page: Page, name: string, id: string) => {
    const device = name === withFixedDevice ? "desk" : undefined;
    const client = { user: id, device, callWaiting: callWaiting.includes(name) };
    clickers.set(name, await page.evaluateHandle(startLateClicks));
    return page.evaluateHandle(takeSeat, { url, name, client, ownScreen: name === withOwnScreen, pitches });
  };
  const people = await Promise.all(
    Object.keys(pitches).map(async (name, i) => {
      const [page, id] = [pages[i]!, `u_${number}f${i}`];
      page.on("pageerror", (error) => errors.push(`${name}: ${String(error)}`));
      await page.goto(site, { timeout: 120_000 });
      const seat = await sitDown(page, name, id);
      const person: Person = {
        name,
        id,
        sight: await seat.evaluate((own) => own.look()),
        deadMicrophone: false,
        mayGoUnnoticed: false,
        knows: new Set(),
        silenced: new Set(),
        transferredAt: 0,
      };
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

  const reload = async (person: Person) => {
    const page = pages[people.indexOf(person)]!;
    await page.reload({ timeout: 120_000 });
    const seat = await sitDown(page, person.name, person.id);
    await seat.evaluate((own, works) => own.setMicrophone(works), !person.deadMicrophone);
    seats.set(person, seat);
    person.knows.clear();
    person.mayGoUnnoticed = true;
  };

  const press = async (person: Person, label: string, user: string | undefined) => {
    const pause = (paused: boolean) => clickers.get(person.name)!.evaluate((own, on) => (own.paused = on), paused);
    if (/^(Transfer now|Connect)/.test(label)) person.transferredAt = Date.now();
    await pause(true);
    const found = await seats.get(person)!.evaluate((own, args) => own.press(...args), [label, user] as const);
    await pause(false);
    if (found && label === "Silence the ring")
      for (const { id, rings } of person.sight.calls) if (rings) person.silenced.add(id);
    return found;
  };

  const lateClickFaults = async ({ name }: Person): Promise<Fault[]> => {
    const texts = await clickers.get(name)!.evaluate((own) => own.faults.splice(0));
    return texts.map((text) => ({ rule: "late click", text: `${name}: ${text}` }));
  };

  /** Waits until the screens are right and at rest, and returns what stays wrong. `owed` has what the step must cause. */
  const settle = async (ends: () => Fault[], owed: () => Fault[]): Promise<Fault[]> => {
    const begin = Date.now();
    let [last, since] = ["", begin];
    for (;;) {
      await sleep(60);
      await Promise.all(people.map(look));
      const faults = [...screenFaults(people), ...owed()];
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
      const { sight } = actor;
      const before = new Map(people.map((person) => [person, person.sight.calls]));
      for (const person of people) person.mayGoUnnoticed = person.sight.calls.some(({ talkMs }) => talkMs > greetingMs);
      if (step.label.startsWith("microphone")) {
        const works = step.label === "microphone works";
        if (!works && actor.sight.calls.length) return undefined;
        actor.deadMicrophone = !works;
        await seat.evaluate((own, on) => own.setMicrophone(on), works);
      } else if (step.label === "reload") await reload(actor);
      else {
        const label = people.reduce((text, { name, id }) => text.replace(`<${name}>`, id), step.label);
        if (!(await press(actor, label, named(step.whom)?.id))) return undefined;
      }
      const owed = () => {
        if (step.label === "reload") return reloadFaults(actor, sight);
        return step.label === "Call" ? busyFaults(actor, named(step.whom)) : [];
      };
      const faults = await settle(() => endFaults(step, before), owed);
      const lateClicks = (await Promise.all(people.map(lateClickFaults))).flat();
      return [...errors.splice(0).map((text) => ({ rule: "exception", text })), ...lateClicks, ...faults];
    },
  };
}

export type Session = Awaited<ReturnType<typeof startSession>>;
