/**
 * The style sheet. Lengths are in em, so the element follows the user's font size and not the page's root.
 *
 * @module
 */

/**
 * Returns the rules for a stage that is too low for a column of tools, in a panel that matches `condition`. The tools
 * get a row of their own, or the end of the only row in a wide panel. The preview gets its own column. The stage keeps
 * the height that its texts need, and the banners and notices scroll if they lack room.
 */
function crowded(condition: string, maxHeight: string) {
  const stage = `.panel${condition} > .stage:not(.tiled)`;
  return `
@container (max-height: ${maxHeight}) {
  ${stage} { grid-template: auto minmax(min-content, 1fr) / auto minmax(0, 1fr) auto; min-height: auto; }
  ${stage} > .tools { grid-area: 1 / 1 / 2 / 4; grid-auto-flow: column; margin-bottom: .4em; }
  ${stage} > .tile { grid-area: 2 / 2; }
  ${stage} > .tile:not(.has-video) .name { font-size: 1.25em; }
  ${stage} > .local-video { grid-area: 2 / 1; }
  ${stage} > .has-video + .local-video { position: static; grid-area: 2 / 3; }
}
@container (max-height: ${maxHeight}) and (min-width: 30em) {
  ${stage} { grid-template: 0 minmax(min-content, 1fr) / auto minmax(0, 1fr) auto auto; }
  ${stage} > .tools { grid-area: 2 / 4; margin-block: 0; margin-inline-start: .5em; }
}`;
}

const styles = `
:host {
  --_background: var(--ringfleet-background, #141822);
  --_text: var(--ringfleet-text, #f5f7fb);
  --_accent: var(--ringfleet-accent, #5468e8);
  --_surface: color-mix(in srgb, var(--_text) 14%, var(--_background));
  --_dim: color-mix(in srgb, var(--_text) 80%, var(--_background));
  --_glass: color-mix(in srgb, var(--_background) 82%, transparent);
  --_warning: var(--ringfleet-warning, #ffc857);
  display: block;
  position: fixed;
  inset: auto;
  inset-block-end: 1.5em;
  inset-inline-end: 1.5em;
  z-index: 1000;
  width: min(23em, 100vw - 3em);
  height: min(30em, 100dvh - 3em);
  border-radius: 1.5em;
  box-shadow: 0 1em 3em #0005, 0 0 0 1px #8884;
  font: medium/1.35 system-ui, sans-serif;
}
:host([video]) { width: min(46em, 100vw - 3em); }
@media (max-width: 36em), (max-height: 30em) {
  :host, :host([video]) { inset: 0; width: auto; height: auto; border-radius: 0; }
}
:host([inline]) { position: relative; inset: auto; z-index: auto; width: auto; height: 30em; box-shadow: none; }
:host(:not([state])), :host([state=idle]:not([prompt])) {
  position: absolute !important; width: 0 !important; height: 0 !important; box-shadow: none !important;
}
:host([popover]) { margin: 0; padding: 0; border: 0; overflow: visible; background: none; pointer-events: auto; }
:host([lifted]) { min-height: 1em; box-shadow: none !important; }
:host([small]), :host([prompt]) { height: auto !important; border-radius: 1.25em !important; }
:host([small]), :host([prompt]:not([inline])) {
  inset: var(--ringfleet-small-inset, auto .75em max(.75em, env(safe-area-inset-bottom))) !important;
  width: min(23em, 100vw - 1.5em) !important; margin-inline-start: auto;
}
:host([hidden]), [hidden], :is(p, div, span):empty:not(.spoken, .meter) { display: none !important; }
* { box-sizing: border-box; }
p { margin: 0; overflow-wrap: anywhere; }
svg {
  flex: none; width: 1.5em; height: 1.5em; pointer-events: none;
  fill: none; stroke: currentColor; stroke-width: 1.8; stroke-linecap: round; stroke-linejoin: round;
}
[data-icon=answer], [data-icon=hangUp], [data-icon=pause], [data-icon=play] { fill: currentColor; stroke-width: 1; }
[data-icon=answer] { rotate: -135deg; }
.spoken, .caption { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }

.panel {
  container-type: size; position: relative; isolation: isolate; overflow: hidden;
  display: flex; flex-direction: column; gap: .6em; height: 100%;
  padding: max(.75em, env(safe-area-inset-top)) .75em max(1em, env(safe-area-inset-bottom));
  border-radius: inherit; outline: none; background: var(--_background); color: var(--_text); text-align: center;
}
.panel:fullscreen { border-radius: 0; }
.stage { display: grid; grid-template: minmax(0, 1fr) / minmax(0, 1fr); flex: 1; min-height: 0; }
.stage > * { grid-area: 1 / 1; }

.tile { display: flex; flex-direction: column; align-items: center; justify-content: center; gap: 1.4em; }
.avatar {
  position: relative; display: grid; place-items: center; flex: none; width: 2.5em; height: 2.5em;
  border-radius: 50%; background: var(--_accent); color: #fff; font-size: min(2.8em, 9cqh); font-weight: 600;
  box-shadow: 0 0 3em .4em color-mix(in srgb, var(--_accent) 28%, transparent);
}
.avatar span:not(:empty) + svg { display: none; }
.avatar img, .avatar::before { position: absolute; inset: 0; width: 100%; height: 100%; border-radius: 50%; }
.avatar img { object-fit: cover; }
:host([state=incoming]) .avatar::before, :host([state=calling]) .avatar::before {
  content: ""; z-index: -1; background: var(--_accent); opacity: .25; scale: 1.18;
}
:host([state=ended]) .avatar { background: var(--_surface); color: var(--_dim); box-shadow: none; }
.about { display: grid; justify-items: center; gap: .3em; max-width: 100%; padding: 0 .5em; overflow: hidden; }
.name, .message { display: -webkit-box; overflow: hidden; -webkit-box-orient: vertical; -webkit-line-clamp: 2; }
.name { font-size: 1.6em; font-weight: 600; line-height: 1.25; }
.status { display: flex; flex-wrap: wrap; justify-content: center; gap: 0 .6em; color: var(--_dim); }
:host([state=ended]) .status { flex-direction: column; }
.time { font-variant-numeric: tabular-nums; }
:host([state=reconnecting]) #status, :host([state=no-media]) #status { color: var(--_warning); }
.team, .badge { color: var(--_dim); font-size: .875em; }
.message { margin-top: .4em; }
.badge { display: flex; align-items: center; gap: .3em; }
.badge.trouble { color: var(--_warning); }
.badge svg { font-size: .75em; }

.remote-video, .remote-screen { position: absolute; inset: 0; z-index: -1; width: 100%; height: 100%; }
@container (orientation: landscape) { .remote-video:not(.portrait) { object-fit: cover; } }
@container (orientation: portrait) { .remote-video.portrait { object-fit: cover; } }
.has-video { align-items: start; justify-content: space-between; }
.has-video .avatar { display: none; }
.has-video .about {
  justify-items: start; gap: 0; max-width: calc(100% - 3.6em); padding: .55em 1em;
  border-radius: 1em; background: var(--_glass); font-size: .875em; text-align: start;
}
.has-video .name { font-size: 1.15em; -webkit-line-clamp: 1; }
.has-video .status { justify-content: start; }
.local-video, .has-screen .remote-video {
  position: static; width: auto; height: auto; max-width: min(30cqw, 14em); max-height: 24cqh;
  border-radius: .9em; box-shadow: 0 .2em 1em #0006, 0 0 0 1px #fff4;
}
.local-video { place-self: end; }
.tile:not(.has-video) + .local-video { place-self: start; max-width: 26cqw; }
@container (min-width: 42em) {
  .has-video + .local-video, .has-screen .remote-video { position: absolute; bottom: 1em; max-width: 22cqw; }
  .has-video + .local-video { inset-inline-end: .75em; grid-area: auto; }
  .has-screen .remote-video { top: auto; inset-inline: .75em auto; }
}
.has-screen + .local-video, .has-screen .remote-video { max-height: 16cqh; }
.mirrored { scale: -1 1; }

${crowded(":has(.banner, .adder, .notices > :not([hidden], :empty))", "48em")}
${crowded("", "24em")}

.gallery { display: contents; }
.tiled {
  --_columns: var(--_narrow);
  position: relative; grid-template: 2.9em / repeat(var(--_columns), minmax(0, 1fr));
  grid-auto-rows: minmax(0, 1fr); gap: .4em; min-height: 7em;
}
@container (orientation: landscape) { .tiled { --_columns: var(--_wide); } }
.tiled > .tile { grid-column: 1 / -1; align-items: start; padding-inline-end: calc(var(--_tools) * 3.2em); text-align: start; }
.tiled > .tile .avatar { display: none; }
.tiled > .tile .about { justify-items: start; gap: 0; font-size: .875em; }
.tiled > .tile .status { flex-wrap: nowrap; white-space: nowrap; }
.tiled .name { font-size: 1.05em; -webkit-line-clamp: 1; }
.tiled > .tools { position: absolute; grid-area: auto; top: 0; inset-inline-end: 0; grid-auto-flow: column; }
.tiled > .tools button:not(.highlighted) .face { background: var(--_surface); }
.stage.tiled > .tile + .local-video {
  grid-area: auto; order: 1; width: 100%; height: 100%; max-width: none; max-height: none;
  object-fit: cover; box-shadow: none;
}
.gallery .tile {
  container-type: size; position: relative; isolation: isolate; overflow: hidden; gap: .5em;
  border-radius: .9em; background: var(--_surface);
}
.gallery .tile:not(.has-video) .avatar { display: grid; font-size: min(2em, 14cqmin); }
.gallery .about { gap: 0; font-size: clamp(.7em, 10cqmin, .875em); }
.gallery .has-video { justify-content: end; padding: .4em; }
.gallery .has-video .about { max-width: 100%; padding: .25em .7em; }
.tiled:has(.has-screen) { --_columns: var(--_wide); }
.panel .stage.tiled:has(.has-screen) :is(.local-video, .remote-video) { object-fit: contain; }
.gallery .has-screen { order: -1; grid-area: span 3 / 1 / auto / -1; }
.gallery .tile.has-screen .remote-video { position: absolute; inset: .4em .4em auto auto; }
.adder {
  display: flex; align-items: center; gap: .4em; max-width: 24em; margin: auto; padding: .4em;
  border-radius: 2em; background: var(--_surface); position: relative; z-index: 1;
}
.adder input {
  flex: 1; min-width: 0; padding: .55em 1em; border: 1px solid var(--_dim); border-radius: 2em;
  background: var(--_background); color: inherit; font: inherit;
}
.adder input::placeholder { color: var(--_dim); }
.adder button { font-size: .85em; }
.transfer-form { flex-wrap: wrap; border-radius: 1.6em; }
.choices { display: flex; gap: .4em; width: 100%; }
.choices .action { flex: 1; justify-content: center; }

button {
  position: relative; display: flex; flex-direction: column; align-items: center; gap: .5em; padding: 0;
  border: 0; outline: none; background: none; color: inherit; font: inherit; cursor: pointer;
  touch-action: manipulation; -webkit-tap-highlight-color: transparent;
}
.face {
  display: grid; place-items: center; width: 3em; height: 3em;
  border: 1px solid transparent; border-radius: 2em; background: var(--_surface);
}
button[data-unseen] { pointer-events: none; }
button:disabled { opacity: .4; pointer-events: none; }
button:focus-visible:not(.allow-sound) .face, .allow-sound:focus-visible {
  outline: 2px solid var(--_text); outline-offset: 2px; box-shadow: 0 0 0 5px var(--_background);
}
@media (hover: hover) { button:hover .face { filter: brightness(1.2); } }
.trouble:not(.highlighted) .face { border-color: var(--_warning); color: var(--_warning); }
.highlighted .face { background: var(--_text); color: var(--_background); }
.accept .face, .ring .face { background: var(--ringfleet-accept, #17914f); color: #fff; }
.decline .face, .hang-up .face { background: var(--ringfleet-decline, #dc3545); color: #fff; }
.hang-up .face { width: 4em; }
.controls {
  display: flex; flex-wrap: wrap; justify-content: center; gap: min(.6em, 1.8cqw); width: fit-content;
  margin: auto; padding: .5em; border-radius: 2em; background: var(--_glass);
}
.controls:not(.captioned) { font-size: min(1em, 4.45cqw); }
.captioned { flex-wrap: nowrap; width: auto; max-width: 21em; padding: 0 0 3cqh; background: none; }
.captioned button { flex: 0 1 7em; }
.captioned .face { font-size: 1.25em; }
.captioned .caption, .allow-sound .caption, .ends-another .caption {
  position: static; width: auto; height: auto; clip-path: none; font-size: .875em;
}
.tools { display: grid; gap: .5em; place-self: start end; font-size: .92em; }
.tools :not(.highlighted) > .face { background: var(--_glass); }

.notices { z-index: 1; display: flex; flex-direction: column; gap: .6em; min-height: 0; overflow-y: auto; }
.notices:not(:has(> :not([hidden], :empty))) { display: none; }
.notice {
  flex: none; align-self: center; padding: .55em 1em;
  border-radius: 1.2em; background: var(--_surface); font-size: .875em;
}
.warning { display: flex; align-items: center; gap: .5em; padding-inline-start: .75em; text-align: start; }
.warning p { text-wrap: balance; }
.warning > svg { color: var(--_warning); font-size: .85em; }
.problem { padding-inline-end: .4em; border: 1px solid var(--_warning); }
.reminder { padding-block: .25em; padding-inline-end: .4em; border: 1px solid var(--_warning); font-weight: 600; }
.reminder p { flex: 1; }
.silenced { margin-bottom: .5em; }
.tools .silence > .face { background: var(--_surface); }
.countdown { font-variant-numeric: tabular-nums; }
.card { padding-block: .25em; padding-inline-end: .4em; }
.card p { flex: 1; }
.notice .action { flex: none; padding: .4em .8em; font-size: .93em; }
.dismiss { font-size: .8em; }
.allow-sound {
  flex-direction: row; align-self: center; gap: 0; margin-bottom: .5em; padding-inline: .3em 1.1em;
  border-radius: 2em; background: var(--_text); color: var(--_background); font-weight: 600;
}
.allow-sound .face { background: none; font-size: .85em; }
.banners { display: grid; grid-template-columns: minmax(0, 1fr); gap: .4em; min-height: 0; overflow-y: auto; }
.banner {
  display: flex; align-items: center; gap: .5em; padding: .6em; padding-inline-start: 1em;
  border-radius: 1.1em; background: var(--_surface); font-size: .875em; text-align: start;
}
.banner p { display: grid; flex: 1; justify-items: start; min-width: 0; }
.banner bdi { max-width: 100%; overflow: hidden; font-weight: 600; text-overflow: ellipsis; white-space: nowrap; }
.banner :is(.audio-only, .hold) .face { background: var(--_background); }
.ends-another { flex-wrap: wrap; align-items: start; justify-content: space-evenly; }
.ends-another p { flex-basis: 100%; }
.ends-another button { flex: 0 1 30%; }

.anchor { z-index: 2; display: flex; align-items: end; justify-content: center; height: 0; margin-top: -.6em; }
.menu {
  display: grid; gap: .8em; width: min(100%, 22em); max-height: calc(100cqh - 5em); padding: .5em 1em 1em;
  overflow-y: auto; border-radius: 1.2em; background: var(--_surface); box-shadow: 0 .4em 2em #0006; text-align: start;
}
.anchor:has(~ .notices > :not([hidden], :empty)) .menu { max-height: calc(100cqh - 10em); }
@container (max-width: 42em) and (orientation: portrait) {
  .panel:has(.menu) .has-video + .local-video { place-self: start; margin-top: 4em; }
}
.heading { display: flex; align-items: center; justify-content: space-between; margin-bottom: -.4em; font-weight: 600; }
.heading button { margin-inline-end: -.7em; }
.row { display: grid; grid-template-columns: auto minmax(0, 1fr); align-items: center; gap: .35em 1em; }
.row label { display: flex; align-items: center; gap: .4em; color: var(--_dim); font-size: .875em; }
.row svg { font-size: .8em; }
.row > svg { grid-area: 2 / 2; justify-self: end; margin-inline-end: .8em; }
.row select {
  grid-area: 2 / 1 / 3 / 3; width: 100%; min-width: 0; padding: .55em .75em; padding-inline-end: 2.2em;
  appearance: none; border: 1px solid color-mix(in srgb, var(--_text) 45%, var(--_background)); border-radius: .7em;
  background: var(--_background); color: inherit; font: inherit; text-overflow: ellipsis;
}
@container (max-height: 32em) {
  .menu { gap: .5em; }
  .row { row-gap: .2em; }
  .row select { padding-block: .35em; }
}
.check { display: flex; align-items: center; gap: .6em; color: var(--_dim); font-size: .875em; cursor: pointer; }
.check input { flex: none; width: 1.4em; height: 1.4em; margin: 0; accent-color: var(--_accent); font: inherit; }
.meter {
  justify-self: end; width: min(100%, 7.5em); height: .6em; forced-color-adjust: none;
  background: linear-gradient(to right, var(--ringfleet-accept, #3ecf7f) var(--_level, 0%), #8886 0);
  mask: repeating-linear-gradient(to right, transparent 0 .2em, #000 0 .5em);
}
.meter:dir(rtl) { scale: -1 1; }

.prompt {
  display: grid; grid-template-columns: 1fr auto; align-items: center; gap: .8em; padding: 1em;
  border-radius: inherit; background: var(--_background); color: var(--_text); text-align: start;
}
.prompt p + p, .hint { color: var(--_warning); }
.setup { grid-template-columns: minmax(0, 1fr); }
.setup .menu { width: auto; max-height: calc(100dvh - 8em); margin: -.5em; padding: .5em; background: none; box-shadow: none; }
.action {
  grid-column: 1 / -1; padding: .65em 1em; border: 1px solid transparent; border-radius: 2em;
  background: var(--_text); color: var(--_background); font-weight: 600;
}
.action[aria-disabled=true] { opacity: .4; }
.banner .action { flex: none; }
@container (max-height: 9em) { .gallery .tile:has(.cancel-add:not([hidden])) .avatar { display: none; } }
.cancel-add { margin: .4em 0 .3em; padding: .35em 1em; }
:is(.action, select, .check input):focus-visible { outline: 2px solid var(--_text); outline-offset: 2px; }

:host([small]) .panel { container-type: normal; flex-flow: wrap; align-items: center; gap: .5em; padding: .6em; }
:host([small]) :is(.avatar, video, .gallery, .banners, .team, .message, .cancel-add, .tools > :not(.resize)),
:host([small]) :is(.devices, .camera:not(.on), :is(.screen, .hold):not(.highlighted)) { display: none; }
:host([small]) .stage { display: flex; flex-direction: row-reverse; gap: .3em; min-width: 0; }
:host([small]) .tile { flex: 1; align-items: start; justify-content: center; min-width: 0; }
:host([small]) .about {
  justify-items: start; gap: 0; max-width: 100%; padding: 0 .4em; border-radius: 0; font-size: .875em; text-align: start;
}
:host([small]) .name { font-size: 1.15em; -webkit-line-clamp: 1; }
:host([small]) .status { flex-direction: row; justify-content: start; }
:host([small][state=connected]) #status { display: none; }
:host([small]) .tools { align-self: center; }
:host([small]) .controls { gap: .4em; padding: 0; font-size: .92em; }
:host([small]) .controls button { flex: none; }
:host([small]) .controls .face { width: 3em; font-size: 1em; }
:host([small]) .controls .caption { position: absolute; clip-path: inset(50%); }
:host([small]) :is(.notices, .notice, .allow-sound) { order: -1; width: 100%; border-radius: .8em; }

@container (max-width: 21em) {
  .problem:has(.action:not([hidden])) { flex-wrap: wrap; justify-content: end; }
  .problem:has(.action:not([hidden])) p { flex: 1 80%; }
}
@container (max-width: 15em) {
  .stage, .controls, .allow-sound { font-size: .8em; }
  .notice, .banner, .adder, .menu { font-size: .72em; }
  .tiled > .tile { padding-inline-end: 6em; }
  .tiled .time { display: none; }
  .problem { flex-wrap: wrap; justify-content: end; }
  .problem p { flex: 1 6em; }
  .controls:not(.captioned) { margin-bottom: -.4em; padding: .35em; gap: 1cqw; font-size: 5cqw; }
  .hang-up .face { width: 3em; }
  .local-video { max-height: 19cqh; }
  .banner { flex-wrap: wrap; }
  .banner p { flex-basis: 100%; }
}
@container (max-height: 24em) { .stage > .tile .avatar { display: none; } }
@container (max-height: 40em) {
  .panel:has(.banner):has(.adder, .notices > :not([hidden], :empty)) .stage > .tile .avatar { display: none; }
}
@container (max-height: 19em) { .avatar { display: none; } }
@media (prefers-reduced-motion: no-preference) {
  .avatar::before { animation: ring 1.6s ease-out infinite; }
  .face { transition: background-color .15s, filter .15s; }
}
@keyframes ring { from { opacity: .5; scale: 1; } to { opacity: 0; scale: 1.5; } }
`;

export function attachStyledRoot(host: HTMLElement): ShadowRoot {
  const root = host.attachShadow({ mode: "open" });
  // Unlike a style element, a constructed sheet needs no 'unsafe-inline'. Simulated DOMs of unit tests lack it.
  if (Reflect.has(root, "adoptedStyleSheets")) {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(styles);
    root.adoptedStyleSheets = [sheet];
  }
  return root;
}
