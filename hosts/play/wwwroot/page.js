// The start of the page, its clock, and its controls.
import { isDialogOpen, showCopy, showMenu } from './dialogs.js';
import { $, fill, nameOf, nodesOf, ofKind, seconds } from './markup.js';
import { drawNetwork, measureNetwork } from './network.js';
import { showEvents, showTree } from './sidebar.js';
import { buildStage, showStage } from './stage.js';
import { language, list, stepCount, switchLanguage, text } from './texts.js';
import { FRAME_MS, LAST_FRAME, Timeline } from './timeline.js';

const TRACK_FRAMES = 600;

let simulator, timeline;
let position = 0;      // in frames; between two frames the later one is shown
let direction = 0;     // playback: 1 forward, -1 backward, 0 paused
let task = null;       // work spread over several animation frames; returns true when it is done
let shown = null;      // the frame on the page; null if the page must be updated
let isBuilt = false, lastTick = 0, addressTimer;

const current = () => Math.ceil(position);
const frame = () => timeline.frames[current()];
const topic = () => timeline.story.replace(/\d/, '');

function open(address) {
  clearTimeout(addressTimer);
  isBuilt = false;
  position = 0;
  for (const dialog of document.querySelectorAll('dialog'))
    dialog.close();
  try {
    timeline = new Timeline(simulator, new URL(address).hash);
    direction = timeline.linkedFrame === null ? 1 : 0;
    seek(timeline.linkedFrame ?? 0);
  } catch (error) {
    fail('badLink', error);
  }
}

function fail(message, error) {
  timeline = task = null;
  document.body.dataset.state = 'Failed';
  $('main').ariaBusy = false;
  fill($('#sentence'), '');
  $('#sentence').textContent = text(message, error.message);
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
  if (!timeline || !(task || isRunning || !shown))
    return;
  try {
    if (task)
      work();
    else if (isRunning)
      pass(elapsed);
    if (frame())
      show();
  } catch (error) {
    fail('badLink', error);
  }
}

function work() {
  if (!task())
    return;
  task = shown = null;
  $('main').ariaBusy = false;
  updateAddress();
}

/** Stores the current position in the URL. This is debounced, because browsers rate-limit history updates. */
function updateAddress() {
  const link = position > 0 || direction === 0 ? timeline.linkTo(current()) : `#${timeline.story}`;
  clearTimeout(addressTimer);
  addressTimer = setTimeout(() => history.replaceState(null, '', link), 350);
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
}

function redraw() {
  measureNetwork();
  if (timeline && isBuilt)
    drawNetwork(timeline.frames, position);
}

const clicks = {
  next: () => guidance(frame())[2](),
  stage: ({ target }) => target.matches('.machine') && showMenu(frame(), target, make),
  repair: () => make('repair'),
  split: () => frame().splitOff.length === 0 && split(),
  play: () => run(direction ? 0 : 1),
  reverse: () => run(direction < 0 ? 0 : -1),
  back: () => run(0, current() - 1),
  forward: () => run(0, current() + 1),
  link: () => showCopy(text('linkNote'), new URL(timeline.linkTo(current()), location).href),
  scenario: copyScenario,
};
for (const [id, action] of Object.entries(clicks))
  $(`#${id}`).addEventListener('click', event => timeline && !task && action(event));
$('#time').oninput = ({ target }) => run(0, Number(target.value));
$('#language').onclick = () => {
  switchLanguage();
  translate();
};
new ResizeObserver(redraw).observe($('#picture'));
matchMedia('(prefers-color-scheme: dark)').onchange = redraw;

translate();
fill($('#sentence'), text('loading'));
try {
  const { dotnet } = await import('./_framework/dotnet.js');
  const runtime = await dotnet.create();
  simulator = (await runtime.getAssemblyExports(runtime.getConfig().mainAssemblyName)).Quorate.Play.Simulator;
  addEventListener('hashchange', event => open(event.newURL));   // a late update may have changed the location again
  open(location.href);
  requestAnimationFrame(tick);
} catch (error) {
  fail('notLoaded', error);
}
