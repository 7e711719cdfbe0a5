// Shows the page that the address names, and keeps it current.
// A page has load(read, place) for its data, view(data, place) for its elements, and searchesAtServer if load needs the search.
// It may have controls(place) for elements that need no data.

import { read } from './api.js';
import { drawGraphs, follow, traffic } from './graphs.js';
import { locks } from './locks.js';
import { addressWith, escaped, tag, timeOf, update } from './markup.js';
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

/** An answer is marked as old from this age on, whatever has delayed the next one. */
const freshFor = 2 * refreshEvery, ageCheckEvery = 250;

/** The scroll positions at which the history entries were left, by their ids. */
const scrolled = new Map();

let place, data, refusal, answeredAt;
let entry, scrollToRestore;
let timer = 0, lastDuration = 0;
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
  const failure = refusal ?? traffic.refusal;   // the counters notice a hung server long before the page's own request times out
  return failure ? explain(failure, place) : tag('p.empty', 'Loading…');
}

function draw() {
  const focused = main.contains(document.activeElement) && document.activeElement.href;
  update(main, tag('main', pages[place.name].controls?.(place), content()));
  if (focused && document.activeElement.href !== focused)
    [...main.querySelectorAll('a')].find(link => link.href === focused)?.focus({ preventScroll: true });
  drawGraphs();
  drawStaleness();
}

/** Returns why the last answer may be out of date, or null if it is current. */
function whyStale() {
  const failure = traffic.refusal ?? (refusal?.isFinal ? null : refusal);
  if (failure)
    return failure.message;
  if (Date.now() - answeredAt > freshFor)
    return 'Waiting for newer data.';
  return place.name !== 'overview' && traffic.counters?.isReadOnly ? 'This member has lost contact with the majority.' : null;
}

/** Keeps the last answer visible, but marks it once it is stale. */
function drawStaleness() {
  const reason = answeredAt && whyStale();
  const text = reason ? `${reason} The data shown may be out of date.` : '';
  if (problem.textContent !== text)
    problem.textContent = text;
  document.body.classList.toggle('stale', Boolean(reason));
  time.textContent = answeredAt ? `Updated ${timeOf(answeredAt)}` : '';
}

const scrollers = () => [document.scrollingElement, ...main.querySelectorAll('.tall, .short, pre')];

function restoreScroll() {
  if (scrollToRestore)
    scrollers().forEach((element, at) => element.scrollTop = scrollToRestore[at] ?? 0);
  scrollToRestore = null;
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
  const duration = performance.now() - begun;
  // One slow answer may be due to a stall. Only two in a row show that the page is expensive.
  const rest = place.name === 'overview' ? 0 : Math.min(restFactor * Math.min(duration, lastDuration), restMax);
  lastDuration = duration;
  timer = setTimeout(refreshIfVisible, Math.max(refreshEvery, rest));
  refusal = answer instanceof Error ? answer : null;
  if (!refusal || refusal.isFinal) {
    data = refusal ? null : answer;
    answeredAt = Date.now();
  } else if (!data)
    answeredAt = null;
  draw();
  if (data)
    restoreScroll();
}

function refreshIfVisible() {
  if (!document.hidden)
    refresh();
}

function navigate() {
  scrolled.set(entry, scrollToRestore ?? scrollers().map(element => element.scrollTop));
  entry = history.state ?? Math.random();
  history.replaceState(entry, '');
  scrollToRestore = scrolled.get(entry);
  const former = place;
  place = placeOf(location.hash);
  for (const link of document.querySelectorAll('nav a')) {
    link.ariaCurrent = link.hash.split('/')[1] === place.name ? 'page' : null;
    if (link.ariaCurrent)
      document.title = [place.path !== '/' && place.path, link.textContent, 'Quorate'].filter(Boolean).join(' - ');
  }
  if (former && (former.name !== place.name || former.path !== place.path)) {
    data = refusal = answeredAt = null;
    lastDuration = 0;
    main.focus({ preventScroll: true });
    scrollTo(0, 0);
  }
  draw();
  main.querySelectorAll('#search').forEach(field => field.value = place.find);
  main.querySelectorAll('#path').forEach(field => field.value = place.path);
  refresh();
}

main.addEventListener('submit', event => {
  event.preventDefault();
  location.hash = `#/znode/${escaped(event.target.elements.path.value.replace(/^\//, ''))}`;
});
main.addEventListener('input', event => {
  if (event.target.id !== 'search')
    return;
  history.replaceState(entry, '', addressWith('find', event.target.value));
  place = placeOf(location.hash);
  draw();
  if (!pages[place.name].searchesAtServer)
    return;
  stop();
  timer = setTimeout(refresh, typingPause);
});
history.scrollRestoration = 'manual';   // the browser would restore it before the data has arrived
setInterval(drawStaleness, ageCheckEvery);
addEventListener('hashchange', navigate);
addEventListener('resize', drawGraphs);
document.addEventListener('visibilitychange', refreshIfVisible);
navigate();
follow(() => (place.name === 'overview' || !data) && draw());
