// The tree of znodes, and the list of what has happened.
import { $, activityOf, badge, fill, nameOf, nodesOf, seconds, sessionOf } from './markup.js';
import { list, text } from './texts.js';
import { FRAME_MS } from './timeline.js';

const EVENTS_SHOWN = 7;
const NOTABLE = ['Leading', 'Holding', 'Fenced', 'Registered', 'Stalled', 'Working'];

export function showTree(world) {
  fill($('#tree'), world.znodes.map(znode => {
    const names = znode.path.split('/'), session = sessionOf(world, znode);
    const name = names.at(-1).replace(/^_c_.{37}/, '…');
    const note = session
      ? `${badge(world, session.node)}<span>${session.remaining === undefined ? '–' : seconds(session.remaining)}</span>`
      : znode.version ? `<span>${text('version', znode.version)}</span>` : '';
    return `<li class="depth${names.length - 2}${session?.remaining < session?.timeout / 2 ? ' low' : ''}">
      <code>/${name}</code>${note}</li>`;
  }).join(''));
}

/** Shows the newest events up to a frame. Returns the text of the newest. */
export function showEvents(timeline, last) {
  const events = [];
  for (let number = last; number > 0 && events.length < EVENTS_SHOWN; number--)
    for (const event of timeline.frames[number].events ??= eventsOf(timeline, number))
      events.push({ number, ...event });
  fill($('#events'), events.slice(0, EVENTS_SHOWN).map(({ number, describe, isMove }) =>
    `<li class="${isMove ? 'move' : ''}"><span>${seconds(number * FRAME_MS)}</span>${describe()}</li>`).join('')
    || `<li>${text('noEvents')}</li>`);
  return events[0]?.describe() ?? '';
}

/** Returns what has changed in a frame, newest first. The texts are made later, because the language can change. */
function eventsOf({ frames, moves }, number) {
  const before = frames[number - 1].world, { world } = frames[number], events = [];
  const move = moves.get(number - 1)?.replace('next', frames[number - 1].guide.proposal);
  const names = nodes => list(nodes.map(node => nameOf(world, node)));
  const add = (describe, isMove) => events.unshift({ describe, isMove });
  if (move)
    add(() => text(`did.${move.split('-')[0]}`, names(nodesOf(move))), true);
  for (const { id, node } of before.sessions)
    if (!world.sessions.some(session => session.id === id)) {
      const { isWitnessClosing, cutFrom } = before.machines[node];
      add(() => text(isWitnessClosing && !cutFrom.length ? 'closed' : 'expired', names([node])));
    }
  for (const machine of world.machines) {
    const earlier = before.machines[machine.node];
    const stop = machine.kind === 'job' && machine.activity === 'Holding' && earlier.activity === 'Waiting' && stopOfHolder(frames, number);
    if (stop)
      add(() => text(`tookOver.${stop.activity}`, names([machine.node]), seconds(stop.since * FRAME_MS)));
    else if (machine.activity !== earlier.activity && NOTABLE.includes(machine.activity))
      add(() => text('became', names([machine.node]), activityOf(machine)));
    if (machine.instances && String(machine.instances) !== String(earlier.instances))
      add(() => text('listed', machine.instances.length));
  }
  return events;
}

/** Returns whether the previous leader job was killed or frozen, and how many frames ago; false if it was neither. */
function stopOfHolder(frames, number) {
  const holderOf = ({ world }) => world.machines.find(machine => machine.kind === 'job' && machine.activity === 'Holding');
  const last = frames.slice(0, number).findLastIndex(holderOf);
  const activity = last >= 0 && frames[last + 1].world.machines[holderOf(frames[last]).node].activity;
  return (activity === 'Down' || activity === 'Paused') && { activity, since: number - last };
}
