// The lines between machines, and the messages on them.
import { $, ofKind } from './markup.js';
import { FRAME_MS } from './timeline.js';

/** How long the trail of a message stays, and how long a call or a ledger entry is drawn. */
const TRAIL_MS = 220, CALL_MS = 160;

/** How far a message gets on a line that is cut. */
const CUT_AT = 0.5;

const canvas = $('canvas'), pen = canvas.getContext('2d');
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
let boxes = {}, colors = {}, isRing = false;

/** Reads the positions of the machines and the colors. Call it when either has changed. */
export function measureNetwork() {
  const origin = canvas.getBoundingClientRect(), style = getComputedStyle(canvas);
  canvas.width = origin.width * devicePixelRatio;
  canvas.height = origin.height * devicePixelRatio;
  pen.scale(devicePixelRatio, devicePixelRatio);
  pen.lineCap = 'round';
  isRing = $('#stage').classList.contains('ring');
  boxes = Object.fromEntries([...document.querySelectorAll('.machine, .resource')].map(element => {
    const { x, y, width, height } = element.getBoundingClientRect();
    const left = x - origin.x, top = y - origin.y;
    return [element.value ?? element.id, { left, top, bottom: top + height, x: left + width / 2, y: top + height / 2 }];
  }));
  colors = Object.fromEntries(['wire', 'good', 'bad', 'Heartbeat', 'Data', 'Notification', 'Vote']
    .map(name => [name, style.getPropertyValue(`--${name}`)]));
}

/** Draws the moment at a position, which can lie between two frames. */
export function drawNetwork(frames, position) {
  const number = Math.ceil(position), { world } = frames[number];
  const now = world.time - (number - position) * FRAME_MS;
  pen.clearRect(0, 0, canvas.clientWidth, canvas.clientHeight);
  for (const machine of world.machines) {
    for (const peer of peersOf(world, machine))
      wire(route(world, machine.node, peer), machine.cutFrom.includes(peer));
    const holders = ofKind(world, machine.kind).filter(other => other.activity === 'Holding');
    if (holders.includes(machine))
      stroke(toResource(machine), 0, 1, holders.length > 1 ? colors.bad : colors.good, 2.5);
  }
  if (reducedMotion.matches)
    return;
  for (const frame of frames.slice(Math.max(0, number - 3), number + 1))
    for (const { from, to, kind, sent, arrives } of frame.world.messages)
      message(route(world, drawnEnd(world, to, from), drawnEnd(world, from, to)), now - sent, arrives ? arrives - sent : CALL_MS, kind,
        arrives ? 1 : CUT_AT);
  for (const { node, calls = [], cutFrom } of world.machines)
    for (const call of calls)
      message(route(world, node, call.node), now - call.at, CALL_MS, call.isAnswered ? 'good' : 'bad',
        cutFrom.includes(call.node) ? CUT_AT : 1);
  for (const { at, node, result } of world.ledgers.flatMap(ledger => ledger.entries))
    message(toResource(world.machines[node]), now - at, CALL_MS, result === 'Accepted' ? 'good' : 'bad', 1);
}

function peersOf(world, machine) {
  const members = ofKind(world, 'member').filter(member => member.activity !== 'Down').map(member => member.node);
  if (machine.activity === 'Down' && !machine.isWitnessClosing)
    return [];
  if (machine.kind === 'member')
    return members.filter(member => member > machine.node);
  return [drawnEnd(world, machine.node, machine.server), ...machine.instances ?? []].filter(node => node !== undefined);
}

/** Returns where the line from a node to a peer ends. A client that is cut off tries all members, but a steady line is easier to read. */
function drawnEnd(world, node, peer) {
  const members = ofKind(world, 'member').map(member => member.node);
  const distance = member => Math.hypot(boxes[member].x - boxes[node].x, boxes[member].y - boxes[node].y);
  const isCutOff = members.every(member => world.machines[node].cutFrom.includes(member));
  return isCutOff ? members.sort((a, b) => distance(a) - distance(b))[0] : peer;
}

// A path is a function from 0..1 to a point.
const curve = (a, b, c, d) => t =>
  [0, 1].map(i => (1 - t) ** 3 * a[i] + 3 * (1 - t) ** 2 * t * b[i] + 3 * (1 - t) * t ** 2 * c[i] + t ** 3 * d[i]);

const straight = (a, b) => t => [a.x + (b.x - a.x) * t, a.y + (b.y - a.y) * t];

const downward = (a, b) => curve([a.x, a.bottom], [a.x, (a.bottom + b.top) / 2], [b.x, (a.bottom + b.top) / 2], [b.x, b.top]);

function toResource({ node, kind }) {
  return downward(boxes[node], boxes[`resource-${kind}`]);
}

function route(world, from, to) {
  if (from > to) {
    const back = route(world, to, from);
    return t => back(1 - t);
  }
  const a = boxes[from], b = boxes[to], kinds = `${world.machines[from].kind} ${world.machines[to].kind}`;
  // Route lines to the upper members through the ring's center. A line passing behind a lower member would seem to end there.
  if (kinds === 'member writer' && a.bottom < boxes[2].top)
    return curve([a.x, a.y], [boxes[0].x, a.y], [boxes[0].x, boxes[2].bottom], [b.x, b.y]);
  if (isRing || (kinds === 'member member' && to === from + 1))
    return straight(a, b);
  if (kinds === 'member member')
    return curve([a.x, a.top], [a.x, a.top - 20], [b.x, b.top - 20], [b.x, b.top]);
  if (kinds !== 'member caller')
    return downward(a, b);
  // The caller's line passes between the first two service instances.
  const [first, second] = ofKind(world, 'instance').map(copy => boxes[copy.node]), gap = { ...first, x: (first.x + second.x) / 2 };
  const parts = [
    downward(a, gap), straight({ x: gap.x, y: gap.top }, { x: gap.x, y: gap.bottom }),
    curve([gap.x, gap.bottom], [gap.x, b.y], [gap.x, b.y], [Math.max(gap.x, b.left), b.y]),
  ];
  return t => t < 1 ? parts[Math.floor(3 * t)](3 * t % 1) : parts[2](1);
}

function stroke(path, from, to, color, width) {
  const steps = Math.ceil(48 * (to - from));
  pen.beginPath();
  for (let step = 0; steps > 0 && step <= steps; step++)
    pen.lineTo(...path(Math.min(to, from + (to - from) * step / steps)));
  pen.strokeStyle = color;
  pen.lineWidth = width;
  pen.stroke();
}

function wire(path, isCut) {
  pen.setLineDash(isCut ? [2, 6] : []);
  stroke(path, 0, 1, isCut ? colors.bad : colors.wire, 1.5);
  pen.setLineDash([]);
  const [x, y] = path(CUT_AT);
  for (const side of isCut ? [-5, 5] : [])
    stroke(straight({ x: x - 5, y: y - side }, { x: x + 5, y: y + side }), 0, 1, colors.bad, 2.5);
}

function message(path, age, duration, kind, reach) {
  if (age < 0 || age > duration + TRAIL_MS)
    return;
  const head = reach * Math.min(1, age / duration), size = kind === 'Heartbeat' ? 3 : 4.5;
  const fading = 1 - Math.max(0, age - duration) / TRAIL_MS;
  pen.globalAlpha = 0.55 * fading;
  stroke(path, reach * age / (duration + TRAIL_MS), head, colors[kind], size * 0.7);
  pen.globalAlpha = fading;
  pen.fillStyle = colors[kind];
  pen.beginPath();
  pen.arc(...path(head), size, 0, 2 * Math.PI);
  pen.fill();
  pen.globalAlpha = 1;
}
