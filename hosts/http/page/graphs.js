// Samples the counters of the member while the console is open, and draws their rates with uPlot.

import { read } from './api.js';
import { card, tag, timeOf } from './markup.js';

const sampleEvery = 1000, sampleTimeout = 5000;
const secondsMin = 60, secondsMax = 300;
const kinds = ['reads', 'writes'];
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 }).format;

/** The latest counters, and why there are no newer ones. */
export const traffic = { counters: null, refusal: null };

const samples = [];
const graphs = [
  { id: 'rate', title: 'Requests', aside: 'per second, on this member', unit: '/s', kinds },
  // Reads have no line: the kernel's clock stands still during a batch, and most reads are answered in the batch in which they arrive.
  { id: 'latency', title: 'Latency', aside: 'average in ms, on this member', unit: ' ms', kinds: ['writes'] },
];

/** Takes a sample every second, and calls back after each. */
export async function follow(sampled) {
  const last = traffic.refusal ? null : traffic.counters;
  const answer = await read('counters', {}, AbortSignal.timeout(sampleTimeout)).catch(error => error);
  traffic.refusal = answer instanceof Error ? answer : null;
  if (!traffic.refusal)
    traffic.counters = answer;
  const time = Date.now() / 1000;
  const values = kinds.map(kind => [kind, last && !traffic.refusal ? between(last, answer, kind) : {}]);
  samples.push({ time, values: Object.fromEntries(values) });
  while (samples[0].time < time - secondsMax)
    samples.shift();
  setTimeout(follow, sampleEvery, sampled);
  sampled();
}

/** Returns the values between two readings. A restart or a reset of the counters leaves a gap. */
function between(last, now, kind) {
  const seconds = (now.uptime - last.uptime) / 1000;
  const requests = now[kind].count - last[kind].count;
  const time = now[kind].time - last[kind].time;
  if (seconds <= 0 || requests < 0 || time < 0)
    return {};
  return { rate: requests / seconds, latency: requests > 0 ? time / requests : null };
}

export const graphCards = () => tag('div.columns', graphs.map(graph => card(graph.title, graph.aside, tag('div.plot', { id: graph.id }))));

/** Draws the graphs that have a container on the current page. */
export function drawGraphs() {
  for (const graph of graphs) {
    const place = document.getElementById(graph.id);
    if (!place)
      continue;
    const size = { width: place.clientWidth, height: 150 };
    graph.plot ??= new uPlot({ ...size, ...optionsOf(graph) }, [[], ...graph.kinds.map(() => [])], place);
    if (graph.plot.root.parentNode !== place)
      place.append(graph.plot.root);
    graph.plot.setSize(size);
    const lines = graph.kinds.map(kind => samples.map(sample => sample.values[kind][graph.id] ?? null));
    graph.plot.setData([samples.map(sample => sample.time), ...lines]);
  }
}

function optionsOf(graph) {
  const color = (name, alpha = '') => () => getComputedStyle(document.body).getPropertyValue(`--${name}`).trim() + alpha;
  const axis = { stroke: color('muted'), font: `11px ${getComputedStyle(document.body).fontFamily}`, ticks: { show: false } };
  const clock = seconds => timeOf(1000 * seconds);
  // Without a pointer on the graph, the legend has the latest values.
  const legend = (plot, pointed, line, at) => {
    const value = at === null ? plot.data[line].at(-1) : pointed;
    return typeof value === 'number' ? compact(value) + graph.unit : '–';
  };
  // A value between two gaps has no line, so it gets a point.
  const isolated = (plot, line) => plot.data[line].flatMap((_, at, all) => (all[at - 1] ?? all[at + 1] ?? null) === null ? [at] : []);
  return {
    padding: [8, 24, 0, 0],
    cursor: { y: false, drag: { x: false }, sync: { key: 'traffic' } },
    scales: {
      x: { range: () => [Math.min(samples[0]?.time ?? Infinity, Date.now() / 1000 - secondsMin), Date.now() / 1000] },
      y: { range: (_plot, _min, max) => [0, 1.15 * max || 1] },
    },
    axes: [
      { ...axis, size: 26, space: 80, grid: { show: false }, values: (_, times) => times.map(clock) },
      { ...axis, size: 48, space: 24, grid: { stroke: color('line'), width: 1 }, values: (_, values) => values.map(compact) },
    ],
    series: [{}, ...graph.kinds.map(kind => ({
      label: kind, stroke: color(kind), fill: color(kind, '1a'), width: 2, value: legend,
      points: { show: false, filter: isolated, fill: color(kind) },
    }))],
  };
}
