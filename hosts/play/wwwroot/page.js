// The start of the page, its clock, and its controls.
import { isDialogOpen, showCopy, showMenu } from './dialogs.js';
import { $, fill, nameOf, nodesOf, ofKind, seconds } from './markup.js';
import { drawNetwork, measureNetwork } from './network.js';
import { showEvents, showTree } from './sidebar.js';
import { buildStage, showStage } from './stage.js';
import { language, list, query, stepCount, switchLanguage, text } from './texts.js';
import { FRAME_MS, LAST_FRAME, LinkError, Timeline } from './timeline.js';

const TRACK_FRAMES = 600;

/** The least time between two updates of the address, because browsers rate-limit them. */
const ADDRESS_MS = 350;

/** How long the story's button stays inactive after it has offered to skip ahead. A click meant for that must not make a move. */
const DOUBLE_CLICK_MS = 500;

const sizes = new ResizeObserver(redraw);

let simulator, timeline;
let position = 0;      // in frames; between two frames the later one is shown
let direction = 0;     // playback: 1 forward, -1 backward, 0 paused
let task = null;       // work spread over several animation frames; returns true when it is done
let shown = null;      // the frame on the page; null if the page must be updated
let notice = () => text('loading');   // returns the text that is shown while no story is open
let isBuilt = false, lastTick = 0, addressSavedAt = 0, skipOfferedAt = -Infinity;

const current = () => Math.ceil(position);
const frame = () => timeline.frames[current()];
const isSettling = () => frame()?.guide.state !== 'Watching' && performance.now() < skipOfferedAt + DOUBLE_CLICK_MS;
const topic = () => timeline.story.replace(/\d/, '');

function open() {
  isBuilt = false;
  position = 0;
  skipOfferedAt = -Infinity;
  for (const dialog of document.querySelectorAll('dialog'))
    dialog.close();
  try {
    timeline = new Timeline(simulator, location.hash);
    direction = timeline.linkedFrame === null ? 1 : 0;
    begin(() => {
      if (timeline.check())
        seek(timeline.linkedFrame ?? 0);
      return false;   // the seek takes the place of this task
    });
  } catch (error) {
    fail('badLink', error);
  }
}

function fail(message, error) {
  timeline = task = null;
  notice = () => text(message, error instanceof LinkError ? text(error.key, error.value) : error.message ?? error);
  document.body.dataset.state = 'Failed';
  $('main').ariaBusy = false;
  $('#simulating').hidden = true;
  $('nav [aria-current]')?.removeAttribute('aria-current');
  showNotice();
}

function showNotice() {
  fill($('#sentence'), '');
  $('#sentence').textContent = notice();
}

function begin(work) {
  task = work;
  $('main').ariaBusy = true;
}

function seek(target) {
  target = Math.max(0, Math.min(LAST_FRAME, target));
  begin(() => {
    const isThere = timeline.compute(target);
    position = Math.max(0, Math.min(target, timeline.frames.length - 1));
    return isThere;
  });
}

/** Lets time run in a direction, or stops it at a whole frame. */
function run(newDirection, from = current()) {
  direction = newDirection;
  seek(from);
}

function make(move) {
  timeline.truncate(current());
  timeline.moves.set(current(), move);
  run(1, current() + 1);
}

function skip() {
  begin(() => {
    const last = Math.min(LAST_FRAME, current() + 10);
    while (frame().guide.state === 'Watching' && current() < last && timeline.compute(current() + 1))
      position = current() + 1;
    return frame().guide.state !== 'Watching' || position === LAST_FRAME;
  });
}

function restartFrom(number) {
  position = number;
  timeline.truncate(number);
  run(1);
}

function copyScenario() {
  begin(() => {
    const scenario = timeline.scenario(current());
    if (scenario)
      showCopy(text('scenarioNote', timeline.story), scenario);
    return scenario !== null;
  });
}

function split() {
  const { world } = frame(), members = ofKind(world, 'member');
  const leader = members.find(member => member.activity === 'Leading') ?? members[0];
  const minority = members.slice(0, members.length >> 1).map(({ node }) => (leader.node + node) % members.length);
  make(['split', ...minority, members.length].join('-'));
}

/** Returns the sentence for a frame, the label of the button beside it, and what the button does. */
function guidance({ guide, world }) {
  const names = nodes => list(nodes.map(node => nameOf(world, node)));
  const step = `${topic()}.${guide.step}`, subjects = guide.subjects.map(node => nameOf(world, node));
  const following = $('nav [aria-current] + a');
  if (world.violation)
    return [text('violation', world.violation.split(':')[0]), text('scenario'), copyScenario];
  if (position === LAST_FRAME)
    return [text('timeIsUp'), text('again'), () => restartFrom(0)];
  switch (guide.state) {
    case 'Proposing':
      return [text(`${step}.before`, ...subjects), text(`${step}.button`, names(nodesOf(guide.proposal))), () => make('next')];
    case 'Watching':
      return [text(`${step}.during`, ...subjects), ...direction === 1 ? [text('skip'), skip] : [text('play'), () => run(1)]];
    case 'Done':
      return [text(`${topic()}.end`), ...following
        ? [text('nextStory', following.textContent), () => following.click()]
        : [text('again'), () => restartFrom(0)]];
    default:
      return [text('free'), text('return'), () => restartFrom(timeline.frames.findIndex(({ guide }) => guide.state === 'Free') - 1)];
  }
}

function tick(now) {
  requestAnimationFrame(tick);
  const elapsed = Math.min(now - lastTick, 2 * FRAME_MS);   // time does not pass in a hidden tab
  lastTick = now;
  const isRunning = direction !== 0 && !isDialogOpen();
  if (!timeline)
    return;
  try {
    timeline.progress = null;
    const isChanging = task || isRunning || !shown;
    if (task)
      work();
    else if (isRunning)
      pass(elapsed);
    if (isChanging)
      show();
    showWaiting();
    if (now >= addressSavedAt + ADDRESS_MS)
      saveAddress();
  } catch (error) {
    fail('badLink', error);
  }
}

function work() {
  if (task())
    task = shown = null;
}

/** Shows how far the simulator has got while the page waits for it. A move in the past replays the run from its start. */
function showWaiting() {
  $('#simulating').hidden = timeline.progress === null;
  $('#simulating progress').value = timeline.progress ?? 0;
  if (!task && direction === 1 && frame().guide.state === 'Watching')
    skipOfferedAt = performance.now();
  const isBusy = String(task !== null || isSettling());
  if ($('main').ariaBusy !== isBusy)
    $('main').ariaBusy = isBusy;
}

/** Stores the current moment in the address, so that a reload and the browser's history return to it. */
function saveAddress() {
  if (!timeline || task)
    return;
  const link = location.pathname + query + timeline.linkTo(current(), Infinity);
  if (link === location.pathname + location.search + location.hash)
    return;
  addressSavedAt = performance.now();
  history.replaceState(null, '', link);
}

function pass(elapsed) {
  const next = position + direction * $('#speed').value * elapsed / FRAME_MS;
  if (next < 0 || next > LAST_FRAME || (direction > 0 && frame().world.violation))
    run(0, Math.round(next));
  else if (timeline.compute(Math.ceil(next)))
    position = next;
}

function show() {
  if (!isBuilt)
    build();
  if (shown !== frame()) {
    shown = frame();
    showGuide();
    showStage(shown, timeline.frames[0].world);
    showTree(shown.world);
    showTime();
    const newest = showEvents(timeline, current());
    fill($('#announcement'), shown.guide.state === 'Free' ? newest : '');
  }
  if (!isBuilt)
    measureNetwork();
  isBuilt = true;
  drawNetwork(timeline.frames, position);
}

function build() {
  shown = null;
  buildStage(frame().world);
  sizes.disconnect();
  for (const element of document.querySelectorAll('#picture, .row'))
    sizes.observe(element);
  document.title = `${text(`${topic()}.title`)} - Quorate`;
  document.body.dataset.story = timeline.story;
  for (const link of document.querySelectorAll('nav a'))
    link.ariaCurrent = link.hash === `#${topic()}` ? 'page' : null;
  $('#size').hidden = $('#split').hidden = topic() !== 'registry';
  $('#size').href = timeline.story === 'registry' ? '#registry5' : '#registry';
  $('#size').textContent = text('size', timeline.story === 'registry' ? 5 : 3);
}

function showGuide() {
  const [sentence, label] = guidance(shown), { state, stepsDone } = shown.guide, count = stepCount(topic());
  document.body.dataset.state = state;
  fill($('#sentence'), sentence);
  fill($('#next'), label);
  fill($('#progress'), Array.from({ length: count }, (_, step) => `<i class="${step <= stepsDone ? 'reached' : ''}"></i>`).join(''));
  $('#progress').ariaLabel = text('progress', stepsDone, count);
  $('#split').ariaDisabled = shown.splitOff.length > 0;
}

function showTime() {
  const slider = $('#time'), clock = seconds(current() * FRAME_MS);
  if (!slider.matches(':active'))   // the scale must not change under the pointer
    slider.max = Math.min(LAST_FRAME, Math.ceil(timeline.frames.length / TRACK_FRAMES) * TRACK_FRAMES);
  if (!task)
    slider.value = current();
  slider.ariaValueText = $('#clock').textContent = clock;
  fill($('#marks'), `<svg aria-hidden="true">${[...timeline.moves.keys()]
    .map(at => `<circle cx="${100 * at / slider.max}%" cy="3" r="3"/>`).join('')}</svg>`);
  document.body.dataset.direction = direction;
  $('#play').ariaLabel = $('#play').title = text(direction ? 'pause' : 'play');
  $('#reverse').ariaPressed = direction < 0;
}

function translate() {
  document.documentElement.lang = language;
  for (const element of document.querySelectorAll('[data-text]'))
    element.innerHTML = text(element.dataset.text);
  for (const element of document.querySelectorAll('[data-label]')) {
    element.ariaLabel = text(element.dataset.label);
    if (element.matches('button'))
      element.title = element.ariaLabel;
  }
  $('#language').innerHTML = text('otherLanguage');
  isBuilt = false;
  shown = null;
  if (!timeline)
    showNotice();
}

function redraw() {
  measureNetwork();
  if (timeline && isBuilt)
    drawNetwork(timeline.frames, position);
}

// These controls act on the frame that is shown, so they wait for a task to reach its frame.
const actions = {
  next: ({ detail: clicks }) => clicks <= 1 && !isSettling() && guidance(frame())[2](),
  stage: ({ target }) => target.matches('.machine') && showMenu(frame(), target, make),
  repair: () => make('repair'),
  split: () => frame().splitOff.length === 0 && split(),
  scenario: copyScenario,
};
// These controls replace a task.
const controls = {
  play: () => run(direction ? 0 : 1),
  reverse: () => run(direction < 0 ? 0 : -1),
  back: () => run(0, current() - 1),
  forward: () => run(0, current() + 1),
  link: () => showCopy(text('linkNote'), new URL(query + timeline.linkTo(current()), location).href),
};
for (const [id, action] of Object.entries({ ...actions, ...controls }))
  $(`#${id}`).addEventListener('click', event => timeline && (!task || id in controls) && action(event));
document.addEventListener('click', ({ target }) => target.closest('a') && saveAddress());
$('#time').oninput = ({ target }) => run(0, Number(target.value));
$('#language').onclick = () => {
  switchLanguage();
  translate();
};
matchMedia('(prefers-color-scheme: dark)').onchange = redraw;

/** Starts the .NET runtime. If a file fails to load, its promise stays pending, and the error surfaces only as an unhandled rejection. */
async function loadSimulator() {
  const failure = new Promise((_, reject) => addEventListener('unhandledrejection', ({ reason }) => reject(reason), { once: true }));
  const { dotnet } = await import('./_framework/dotnet.js');
  const runtime = await Promise.race([dotnet.create(), failure]);
  return (await runtime.getAssemblyExports(runtime.getConfig().mainAssemblyName)).Quorate.Play.Simulator;
}

translate();
try {
  simulator = await loadSimulator();
  addEventListener('popstate', open);   // there is no hashchange between entries that also differ in their language
  open();
  requestAnimationFrame(tick);
} catch (error) {
  fail('notLoaded', error);
}
