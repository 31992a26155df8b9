/**
 * The rules of the search: a screen says what its person hears, no button ends a call unless it says so, and a reload
 * loses nothing.
 */

import type { SeenCall, Sight } from "./seat.js";

export interface Person {
  name: string;
  id: string;
  deadMicrophone: boolean;
  /** Whether the manual promises no warning about the dead microphone in the present call. */
  mayGoUnnoticed: boolean;
  /** The names that this person's screen has shown. */
  knows: Set<string>;
  /** The ids of the rings that this person has silenced. */
  silenced: Set<string>;
  /** When the person has last begun a transfer. */
  transferredAt: number;
  sight: Sight;
}

export interface Step {
  who: string;
  label: string;
  whom?: string;
}

export interface Fault {
  rule: string;
  text: string;
}

function* soundFaults(listener: Person, speaker: Person): Generator<Fault> {
  const hears = listener.sight.hears.includes(speaker.name);
  const isExcused = speaker.deadMicrophone && speaker.mayGoUnnoticed;
  if (isExcused && !hears) return;
  const claims = [
    [listener, listener.sight.connected[speaker.name] === ""],
    [speaker, listener.name in speaker.sight.connected && !speaker.sight.ownRemark],
  ] as const;
  const fact = `${listener.name} ${hears ? "hears" : "does not hear"} ${speaker.name}`;
  const rule = speaker.deadMicrophone ? "dead microphone" : "sound";
  for (const [{ name }, claim] of claims)
    if (claim !== hears) yield { rule, text: `${fact}, but the screen of ${name} says otherwise` };
}

function* textFaults({ name, knows, silenced, sight }: Person, people: Person[]): Generator<Fault> {
  const { state, texts, names, buttons, calls, hearsRing } = sight;
  const ringsFor = (id: string) => calls.some(({ invited }) => invited.includes(id));
  if (state === "own screen") return;
  for (const other of people) {
    // A device learns a name at the latest when that user's phone rings.
    const couldName = (text: string) => knows.has(other.name) || text.includes("declined");
    const text = texts.find((each) => each.includes(other.id) && couldName(each));
    if (text) yield { rule: "names", text: `${name} reads "${text}"` };
  }
  const unnamed = people.find(
    ({ id, sight: own }) => names.includes(id) && ringsFor(id) && own.calls.some(({ rings }) => rings),
  );
  if (unnamed) yield { rule: "names", text: `${name} reads the id of ${unnamed.name}, whose phone rings` };
  const front = calls.find(({ isFront }) => isFront);
  const isAlone = front?.state === "active" && !front.seated.length;
  const isTransferred = isAlone && front.invited.length > 0 && !front.adds;
  if (isTransferred && !texts.some((text) => /transfer/i.test(text)))
    yield { rule: "transfer", text: `${name} is not told of the transfer` };
  const answered = calls.filter((call) => call.state === "active" && call.seated.length);
  const mayConnect = calls.length === 2 && answered.some((c) => c.returned) && answered.some((c) => c.dialled);
  if (mayConnect && !buttons.some((label) => label.startsWith("Connect")))
    yield { rule: "transfer", text: `${name} cannot connect a call that has returned` };
  const rings = calls.some((call) => call.rings && !silenced.has(call.id));
  const waits = state === "calling" || isAlone;
  if (hearsRing ? !rings && !waits : rings)
    yield { rule: "ring", text: `${name} hears ${hearsRing ? "a" : "no"} ring tone` };
}

/** Returns what is wrong with the screens now. It may come right a moment later. */
export const screenFaults = (people: Person[]): Fault[] =>
  people.flatMap((person) => [
    ...people.flatMap((speaker) => Array.from(soundFaults(person, speaker))),
    ...textFaults(person, people),
  ]);

const takeBackMs = 60_000;

const isSame = (a: SeenCall, b: SeenCall) => a.key === b.key || (!!a.id && a.id === b.id);

/** Returns what a person has lost with a reload. Only a call that the person is still dialling may end. */
export function reloadFaults({ name, sight, transferredAt }: Person, before: Sight): Fault[] {
  const calls = before.calls.filter((call) => call.rings || (call.state === "active" && call.seated.length));
  const lost = calls.filter((call) => !sight.calls.some((each) => isSame(each, call))).map(() => "a call");
  const connects = ({ buttons }: Sight) => buttons.some((label) => label.startsWith("Connect"));
  if (connects(before) && !connects(sight)) lost.push("the button Connect");
  const showsTransfer = ({ texts }: Sight) => texts.some((text) => text.startsWith("Transferred to"));
  const mayExpire = Date.now() - transferredAt > takeBackMs;
  if (showsTransfer(before) && !showsTransfer(sight) && !mayExpire) lost.push("the transfer");
  return lost.map((what) => ({ rule: "reload", text: `a reload has cost ${name} ${what}` }));
}

/** A callee with the element must learn of a call that was refused as busy. */
export function busyFaults(caller: Person, callee: Person | undefined): Fault[] {
  if (!callee || callee.sight.state === "own screen" || !caller.sight.texts.includes("Busy")) return [];
  // The offer to take a transfer back comes first.
  const isTold = callee.sight.texts.some((text) => /^(Missed call|Transferred to|Too late)/.test(text));
  return isTold ? [] : [{ rule: "missed", text: `${callee.name} is not told of the call of ${caller.name}` }];
}

const endsFrontCall = /^(Hang up|Transfer now)/;
const endsAnyCall = /^(End and|Connect with)/;

/** Judges the calls that a step has ended. `before` has the calls of each person before the step. */
export function endFaults({ who, label, whom }: Step, before: Map<Person, SeenCall[]>): Fault[] {
  const actor = Array.from(before.keys()).find(({ name }) => name === who)!;
  const endedOf = (person: Person) =>
    before.get(person)!.filter((call) => !call.rings && !person.sight.calls.some((each) => isSame(each, call)));
  const target = Array.from(before.keys()).find(({ name }) => name === whom);
  /** A transfer replaces the user's own ring at the same person. */
  const isReplaced = (call: SeenCall) =>
    label === "Transfer now" && call.state === "ringing" && call.invited.some((id) => id === target?.id);
  const mayEnd = (person: Person, call: SeenCall) => {
    if (person === actor && label === "reload") return true; // reloadFaults judges that
    if (person === actor && endsFrontCall.test(label)) return call.isFront || isReplaced(call);
    if (person === actor) return endsAnyCall.test(label);
    const isTalking = call.state === "active" && call.seated.length > 0;
    if (!isTalking) return true; // a ring may be declined, or meet a busy user
    return call.seated.includes(actor.id) && endedOf(actor).length > 0;
  };
  const faults = Array.from(before.keys()).flatMap((person) =>
    endedOf(person).flatMap((call) => (mayEnd(person, call) ? [] : `"${label}" has ended a call of ${person.name}`)),
  );
  if (label.startsWith("End and") && !endedOf(actor).length) faults.push(`"${label}" has ended no call`);
  return faults.map((text) => ({ rule: "ends", text }));
}
