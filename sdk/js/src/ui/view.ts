/**
 * Draws a switchboard into a shadow root, and plays its sounds.
 *
 * @module
 */

import type { Call } from "../calls/call.js";
import { isGroup, isSeated } from "../calls/members.js";
import { newAdder, newTransferForm } from "./adder.js";
import { newAttention } from "./attention.js";
import { handoverCard, missedCard, transferCard } from "./cards.js";
import { savedSetting } from "./choices.js";
import { guardClicks } from "./clicks.js";
import { newBanner, newCancelAdd, newControls } from "./controls.js";
import type { Controls } from "./controls.js";
import { dialCard } from "./dial.js";
import { h, newButton, setParagraphs, setText } from "./dom.js";
import { manageFocus } from "./focus.js";
import { newGallery } from "./gallery.js";
import type { Line } from "./line.js";
import { newCallMenu } from "./menu.js";
import { newNotices } from "./notices.js";
import { newOverlay } from "./overlay.js";
import { Player } from "./player.js";
import type { Output } from "./player.js";
import { newPrompt } from "./prompt.js";
import { newSetupCard } from "./setup.js";
import { newSilencer } from "./silencer.js";
import {
  groupOf,
  memberName,
  memberText,
  nameOf,
  presenceText,
  statusOf,
  statusText,
  summaryOf,
  teamOf,
  titleOf,
  waitsForRing,
} from "./status.js";
import type { ScreenState } from "./status.js";
import { attachStyledRoot } from "./styles.js";
import type { Switchboard } from "./switchboard.js";
import { trapTab } from "./tab-trap.js";
import { duration, embed } from "./texts.js";
import type { Translate } from "./texts.js";
import { newTile } from "./tile.js";
import { Tone } from "./tone.js";
import type { Pattern } from "./tone.js";

/** Further calls get a banner when an earlier call has ended. */
const maxBanners = 3;
/** How many other members a ringing call names. */
const maxListed = 4;

/** Resolves to the user whom the person wants to add, or to nothing. `purpose` is "transfer" for a transfer. */
export type UserPicker = (
  call: Call,
  purpose?: "transfer",
) => string | null | undefined | Promise<string | null | undefined>;

/** Returns a sentence about each member of a group. The caller of a ringing call is named elsewhere. */
function presenceOf({ call, names, rings, over }: Line, t: Translate) {
  const members = isGroup(call) && !over ? call.members.filter(({ user }) => !rings || user !== call.peer) : [];
  return members.map((member) => t(presenceText(member), memberName(names, member)));
}

function patternOf({ front, lines }: Switchboard): Pattern | undefined {
  if (lines.some((line) => line.rings && !line.silenced)) return front?.rings ? "incoming" : "waiting";
  if (!front || front.rings) return undefined;
  return front.call.state === "ringing" || waitsForRing(front.call) ? "outgoing" : undefined;
}

/** Returns a function that keeps one child of `parent` for each line. */
function newList(parent: HTMLElement, make: (line: Line, board: Switchboard) => Controls) {
  let items: Controls[] = [];
  return (lines: Line[], board: Switchboard | undefined, t: Translate) => {
    for (const item of items) if (!lines.includes(item.line)) item.element.remove();
    items = board ? lines.map((line) => items.find((item) => item.line === line) ?? make(line, board)) : [];
    for (const item of items) {
      item.update(t);
      if (!item.element.parentNode) parent.append(item.element);
    }
  };
}

/** Returns the function that draws. The view calls `changed` when it must be drawn again. */
export function newView(host: HTMLElement & { pickUser?: UserPicker }, changed: () => void) {
  let front: Line | undefined;
  const root = attachStyledRoot(host);
  const isFullScreen = (): boolean => !!(panel.getRootNode() as ShadowRoot).fullscreenElement;
  const showAttention = newAttention(changed);
  const tone = new Tone();
  const silencer = newSilencer(changed);

  const [status, time] = [h("span", { id: "status", part: "status" }), h("span", { class: "time", part: "time" })];
  const team = h("div", { class: "team" });
  const message = h("p", { class: "message", part: "message", dir: "auto" });
  const cancelAdd = newCancelAdd();
  const tile = newTile(changed, h("p", { class: "status" }, status, time), team, message, cancelAdd.element);
  const preview = new Player("video", "local-video", changed);
  const gallery = newGallery(changed);

  const pick = async (line: Line, purpose?: "transfer") => {
    // The app's picker is outside of the panel, so the panel must not cover it.
    if (isFullScreen()) void toggleFullScreen();
    line.show("picker");
    try {
      const user = await host.pickUser?.(line.call, purpose);
      if (!user) return;
      if (purpose) line.show("transfer", user);
      else void line.add(user);
    } finally {
      if (line.form === "picker") line.show(undefined);
    }
  };
  const add = newButton("add", () => {
    if (host.pickUser) void pick(front!);
    else front!.show(front!.form === "adder" ? undefined : "adder");
  });
  const transfer = newButton("transfer", () => {
    if (front!.form === "transfer") front!.show(undefined);
    else if (host.pickUser) void pick(front!, "transfer");
    else front!.show("transfer");
  });
  const mayAdd = () => !host.hasAttribute("no-add");
  const [adder, menu] = [h("div"), h("div", { class: "anchor" })];
  const showTransferForm = newList(adder, newTransferForm);
  const [showAdder, showMenu] = [newList(adder, newAdder), newList(menu, newCallMenu)];
  const resize = newButton("resize", () => front!.resize(!front!.small));

  const flip = newButton("flip", () => front?.devices?.flip());
  const toggleFullScreen = () =>
    (isFullScreen() ? document.exitFullscreen() : panel.requestFullscreen()).catch(() => undefined);
  const fullScreen = newButton("full-screen", toggleFullScreen);
  const allowSound = newButton("allow-sound", changed); // every click in the panel unblocks the sound
  const [notices, prompt, setup] = [newNotices(), newPrompt(), newSetupCard()];

  const [banners, footer] = [h("div", { class: "banners" }), h("div", { class: "footer" })];
  const showBanners = newList(banners, (line, board) => newBanner(line, board, mayAdd));
  const showControls = newList(footer, newControls);
  const tools = h(
    "div",
    { class: "tools" },
    silencer.button,
    ...[resize, fullScreen, flip, add, transfer].map(({ element }) => element),
  );
  const stage = h("div", { class: "stage" }, tile.element, preview.element, gallery.element, tools);
  const panel = h(
    "div",
    { class: "panel", part: "panel", role: "dialog", "aria-describedby": "status", tabindex: "-1", hidden: "" },
    banners,
    stage,
    menu,
    adder,
    h("div", { class: "notices" }, ...notices.elements, silencer.notice),
    allowSound.element,
    footer,
  );
  panel.addEventListener("fullscreenchange", changed);
  panel.addEventListener("click", () => [tone, tile, gallery].forEach((part) => part.unblock()));
  const watchFocus = manageFocus(panel);
  const watchTab = trapTab(panel);
  const frames = [panel, prompt.element, setup.element];
  const watchButtons = guardClicks(frames);

  // Screen readers announce only changes of a region that already exists, so these are outside of the hidden panel.
  const urgent = h("div", { class: "spoken", "aria-live": "assertive" });
  const polite = h("div", { class: "spoken", "aria-live": "polite" });
  const content = [...frames, urgent, polite];
  root.append(...content);
  const place = newOverlay(host, content, changed);

  const drawDetails = (line: Line, t: Translate) => {
    const { call } = line;
    panel.setAttribute("aria-label", t("call", titleOf(line)));
    const [state] = statusOf(line);
    setText(status, statusText(line, t));
    setText(time, state === "connected" || call.end?.talkMs ? duration(call.talkMs) : "");
    const others = line.rings ? presenceOf(line, t) : [];
    if (others.length > maxListed + 1) others.push(t("moreMembers", `${others.splice(maxListed).length}`));
    for (const invitation of teamOf(call)) {
      const name = nameOf(line.names, invitation);
      others.push(`${embed(name)}: ${t(memberText(invitation), name)}`);
    }
    setParagraphs(team, others);
    const said = call.end?.by === "peer" ? call.end.text : call.outcome ? "" : call.content;
    setText(message, said && `“${said}”`);
  };

  const drawMedia = (state: ScreenState, small: boolean, t: Translate) => {
    const { call, devices } = front ?? {};
    const output: Output = {
      silent: host.hasAttribute("muted"),
      speaker: devices?.current("speaker") ?? "",
      failed: (speaker, error) => devices?.speakerFailed(speaker, error),
    };
    const live = state !== "ended" && state !== "idle";
    const group = call ? groupOf(call) : [];
    // The only other member fills the screen, as in a call of two. With more members that tile is just the heading.
    const tiled = live && group.length > 1;
    const peer = call && live && !tiled ? front?.mediaOf(group[0]?.user ?? call.peer) : undefined;
    gallery.update(front, tiled ? group : [], output, t);
    cancelAdd.update(front, live && !tiled ? group[0] : undefined, t);
    // A frozen picture would pretend that the call works.
    const media = state === "connected" ? peer : { microphone: state === "held" ? undefined : peer?.microphone };
    const picture = call && !teamOf(call).length && group.length < 2 ? (group[0]?.picture ?? call.peerPicture) : "";
    tile.update({ name: front ? titleOf(front) : "", picture, ...media }, output, t);
    // The preview stays while the peer holds the call, because the peer can resume at any moment.
    const cells = group.length + Number(preview.update(call?.held ? undefined : devices?.tracks.camera));
    stage.classList.toggle("tiled", tiled && !small);
    stage.style.setProperty("--_wide", `${Math.ceil(Math.sqrt(cells))}`);
    stage.style.setProperty("--_narrow", `${Math.floor(Math.sqrt(cells))}`);
    preview.element.classList.toggle("mirrored", devices?.facing !== "environment");

    // Once a call has had video the element stays large, so that the buttons do not move under the pointer.
    const shown = [peer, ...group.map(({ user }) => front?.mediaOf(user))].some((m) => m?.camera ?? m?.screen);
    const video = live && (host.hasAttribute("video") || shown || !!devices?.on.camera);
    const full = isFullScreen();
    host.toggleAttribute("video", video);
    if (full && !live) void toggleFullScreen();
    fullScreen.update(
      video && document.fullscreenEnabled,
      t(full ? "exitFullScreen" : "fullScreen"),
      full ? "shrink" : "expand",
    );
    flip.update(!!devices?.facing && navigator.maxTouchPoints > 0, t("flipCamera"), "flip");
  };

  /** Returns whether the screen is small. A call that rings needs the full size. */
  const drawSize = (rings: boolean, t: Translate) => {
    const mayShrink = !rings && !host.hasAttribute("inline") && !isFullScreen();
    const small = mayShrink && !!front?.small;
    host.toggleAttribute("small", small);
    resize.update(mayShrink && !front?.over, t(small ? "restore" : "minimize"), small ? "up" : "down");
    return small;
  };

  const drawForms = (board: Switchboard | undefined, t: Translate) => {
    const canAdd = !!front?.call.canAdd && mayAdd();
    add.update(canAdd, t("add"), "add", front?.form === "adder");
    showAdder(canAdd && front?.form === "adder" ? [front] : [], board, t);
    const canTransfer = canAdd && !!front?.call.members.some(isSeated);
    transfer.update(canTransfer, t("transfer"), "transfer", front?.form === "transfer");
    showTransferForm(canTransfer && front?.form === "transfer" ? [front] : [], board, t);
    showMenu(front?.form === "menu" && !front.over ? [front] : [], board, t);
    stage.style.setProperty("--_tools", `${tools.querySelectorAll("button:not([hidden])").length}`);
  };

  const chooseCard = (board: Switchboard, t: Translate) => {
    if (board.setup) return undefined;
    const handover = front || host.hasAttribute("no-prompt") ? undefined : handoverCard(board, t);
    const missed = host.hasAttribute("no-missed") ? undefined : missedCard(board, t);
    return dialCard(board, t) ?? handover ?? transferCard(board, t) ?? missed;
  };

  /** Returns the texts for a screen reader. */
  const drawNotices = (board: Switchboard | undefined, t: Translate) => {
    const card = board && chooseCard(board, t);
    const noticed = notices.update(front, board?.client.connection !== "reconnecting", front && card, t);
    const prompted = prompt.update(front ? undefined : card, t);
    setup.update(board?.setup, t);
    host.toggleAttribute("prompt", prompted.length > 0 || !!board?.setup);
    const blocked = tone.blocked || tile.blocked() || gallery.blocked();
    allowSound.update(blocked, t("allowSound"), "sound");
    return [...noticed, ...prompted, blocked ? t("allowSound") : ""];
  };

  /** Returns the text for a screen reader. */
  const drawTone = (board: Switchboard | undefined, t: Translate) => {
    const text = silencer.update(board, t);
    const pattern = board && patternOf(board);
    // During a call the user listens to the call's speaker, so the other tones go there.
    tone.play(pattern, pattern === "incoming" ? savedSetting("ringer") : (front?.devices?.current("speaker") ?? ""));
    return text;
  };

  let wasPicking = false;
  /** Returns whether the content has moved. */
  const drawLayer = (needsUser: boolean) => {
    const picking = front?.form === "picker";
    const rises = needsUser || wasPicking;
    wasPicking = picking;
    if (picking || frames.every(({ hidden }) => hidden)) return place("lower");
    return place(rises ? "rise" : "stay");
  };

  return (board: Switchboard | undefined, t: Translate): ScreenState => {
    const moveFocus = watchFocus();
    const isNew = board?.front !== front;
    front = board?.front;
    const state = front ? statusOf(front)[0] : "idle";
    const lines = board ? board.lines.concat(board.ended ?? []) : [];
    const ringing = lines.filter((line) => line.rings);

    // The attribute changes before the focus moves, because the styles of a page may hide or show the target.
    if (host.getAttribute("state") !== state) host.setAttribute("state", state);
    panel.hidden = !front;
    if (front) drawDetails(front, t);
    drawMedia(state, drawSize(ringing.length > 0, t), t);
    showControls(front ? [front] : [], board, t);
    const silenced = drawTone(host.matches("[muted], [no-tone]") ? undefined : board, t);
    drawForms(board, t);
    showBanners(lines.filter((line) => line !== front).slice(0, maxBanners), board, t);
    const reminded = lines.filter((line) => line.reminder.visible);
    showAttention(host.hasAttribute("no-notification") ? [] : [...ringing, ...reminded], t);
    const noticed = [...drawNotices(board, t), silenced];
    const moved = drawLayer(front ? isNew || ringing.length > 0 : !!(board?.handover.offer ?? board?.setup));

    // A live region that has just moved is new to a screen reader, so it gets its text at the next redraw.
    if (!moved || state === "idle") {
      const summary = (line: Line) => summaryOf(line, t);
      const present = front ? presenceOf(front, t) : [];
      setParagraphs(urgent, ringing.map(summary));
      setParagraphs(polite, [...lines.filter((line) => !line.rings).map(summary), ...present, ...noticed]);
    }
    moveFocus(isNew && front ? (state === "calling" ? "by user" : "by caller") : undefined);
    watchButtons(front?.call.key ?? "");
    watchTab();
    return state;
  };
}
