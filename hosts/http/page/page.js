// Shows the page that the address names, and keeps it current.
// A page has load(read, place) for its data, view(data, place) for its elements, and searchesAtServer if load needs the search.

import { read, Refusal } from './api.js';
import { drawGraphs, follow, traffic } from './graphs.js';
import { locks } from './locks.js';
import { addressWith, tag, timeOf, update } from './markup.js';
import { overview } from './overview.js';
import { sessions, subtrees } from './rankings.js';
import { explain } from './refusals.js';
import { services } from './services.js';
import { znode } from './znodes.js';

const pages = { overview, services, locks, sessions, subtrees, znode };
const main = document.getElementById('main');
const time = document.getElementById('time');
const problem = document.getElementById('problem');   // read aloud when it changes, unlike the time
const refreshEvery = 2000, typingPause = 250;

/** The pause after a refresh is at least this many times its duration, so that an open page costs a large server little. */
const restFactor = 10, restMax = 30_000;

let place, data, refusal;
let timer = 0;
let reading = new AbortController();

/** Reads an address of the form #/page/path?by=order&find=text. */
function placeOf(hash) {
  const [steps, parameters] = hash.slice(2).split('?');
  const [name, ...names] = steps.split('/');
  const query = new URLSearchParams(parameters);
  return {
    name: Object.hasOwn(pages, name) ? name : 'overview',
    path: '/' + names.filter(step => step).map(unescaped).join('/'),
    by: query.get('by'),
    only: query.get('only'),
    find: query.get('find') ?? '',
  };
}

function unescaped(step) {
  try {
    return decodeURIComponent(step);
  } catch {
    return step;   // a percent sign that was typed by hand
  }
}

function content() {
  if (data)
    return pages[place.name].view(data, place);
  return refusal ? explain(refusal, place) : tag('p.empty', 'Loading…');
}

function draw() {
  const focused = main.contains(document.activeElement) && document.activeElement.href;
  update(main, tag('main', content()));
  if (focused && document.activeElement.href !== focused)
    [...main.querySelectorAll('a')].find(link => link.href === focused)?.focus({ preventScroll: true });
  drawGraphs();
  drawStaleness();
}

/** Keeps the last data visible while the server is unreachable, but marks it as stale. */
function drawStaleness() {
  const reason = data && (traffic.refusal ?? refusal);
  const text = reason ? `${reason.message} The data shown is out of date.` : '';
  if (problem.textContent !== text)
    problem.textContent = text;
  document.body.classList.toggle('stale', Boolean(reason));
}

/** Aborts the current request, which also cancels its scan on the server. */
function stop() {
  clearTimeout(timer);
  reading.abort();
}

async function refresh() {
  stop();
  reading = new AbortController();
  const { signal } = reading;
  const begun = performance.now();
  const answer = await pages[place.name].load((path, query = {}) => read(path, query, signal), place).catch(error => error);
  if (signal.aborted)
    return;
  const rest = place.name === 'overview' ? 0 : Math.min(restFactor * (performance.now() - begun), restMax);
  timer = setTimeout(refreshIfVisible, Math.max(refreshEvery, rest));
  refusal = answer instanceof Error ? answer : null;
  if (!refusal) {
    data = answer;
    time.textContent = `Updated ${timeOf(Date.now())}`;
  } else if (refusal instanceof Refusal && [403, 404].includes(refusal.status))
    data = null;
  draw();
}

function refreshIfVisible() {
  if (!document.hidden)
    refresh();
}

function navigate() {
  const former = place;
  place = placeOf(location.hash);
  for (const link of document.querySelectorAll('nav a')) {
    link.ariaCurrent = link.hash.split('/')[1] === place.name ? 'page' : null;
    if (link.ariaCurrent)
      document.title = `${link.textContent} - Quorate`;
  }
  if (former && (former.name !== place.name || former.path !== place.path)) {
    data = refusal = null;
    main.focus({ preventScroll: true });
    scrollTo(0, 0);
  }
  draw();
  main.querySelectorAll('#search').forEach(field => field.value = place.find);
  refresh();
}

main.addEventListener('input', event => {
  history.replaceState(null, '', addressWith('find', event.target.value));
  place = placeOf(location.hash);
  draw();
  if (!pages[place.name].searchesAtServer)
    return;
  stop();
  timer = setTimeout(refresh, typingPause);
});
addEventListener('hashchange', navigate);
addEventListener('resize', drawGraphs);
document.addEventListener('visibilitychange', refreshIfVisible);
navigate();
follow(() => place.name === 'overview' || !data ? draw() : drawStaleness());
