// Infers locks and elections from the ephemeral znodes.

import {
  badge, card, contains, count, dateOf, heading, hiddenNote, link, nameOf, notice, parentOf, search, sessionLink, table, tag, toolbar,
} from './markup.js';

export const locks = { load: read => read('ephemerals'), view };

/** The names that Curator, kazoo and Quorate's own recipes give to the znodes of a queue. */
const contender = /(latch-|lock-|lease-|__READ__|__WRIT__|__lock__|__rlock__)-?\d{10,11}$/;
const kinds = { 'latch-': 'election', 'lock-': 'lock', 'lease-': 'semaphore', '__lock__': 'lock' };

/** Matches sequential znodes with any prefix. A longer number may be a timestamp, so it counts only if it ends in a zero-padded counter. */
const sequential = /(^|\D)\d{10}$|0000\d{6}$/;

/** The names of single ephemerals used for leader election: /controller of Kafka, /hbase/master, ActiveStandbyElectorLock of Hadoop. */
const leaderName = /leader|master|controller|primary|elect/i;

/**
 * Returns the locks and elections in their three forms: queues of recipes, other queues of sequential znodes, and single ephemerals.
 * A server cannot know what a znode means. So the last two leave out what looks like an entry in a list of members or instances.
 */
function locksOf(znodes) {
  const recipes = queuesOf(znodes);
  const taken = new Set(recipes.map(queue => queue.path));
  const others = znodes.filter(znode => !taken.has(parentOf(znode.path)) || !sequential.test(znode.path) && !contender.test(znode.path));
  const found = [...recipes];
  for (const [parent, children] of groupsOf(others)) {
    const waiting = children.filter(znode => sequential.test(znode.path) && !znode.isInstance).sort(byToken);
    if (waiting.length > 0)
      found.push({ path: parent, kind: 'election', holders: 1, waiting, showsNames: true });
    for (const znode of children.filter(child => !sequential.test(child.path))) {
      const name = nameOf(znode.path);
      const isAlone = children.length === 1 && !/^\d+$|:\d|,\d/.test(name) && !znode.isInstance;
      const leads = leaderName.test(name) && !/\d/.test(name);
      if (leads || isAlone || /lock$/i.test(name) || /\/locks?$/i.test(parent))
        found.push({ path: znode.path, kind: leads ? 'election' : 'single ephemeral', holders: 1, waiting: [znode] });
    }
  }
  return found.sort((a, b) => a.path < b.path ? -1 : 1);
}

const byToken = (a, b) => Number(BigInt(a.token) - BigInt(b.token));

/** Groups znodes by their parents. */
function groupsOf(znodes) {
  const groups = new Map(znodes.map(znode => [parentOf(znode.path), []]));
  for (const znode of znodes)
    groups.get(parentOf(znode.path)).push(znode);
  return groups;
}

/** Groups the znodes of recipes into queues, each in the order of its tokens. The numbers in the names repeat at 2^31 - 1. */
function queuesOf(znodes) {
  const contenders = znodes.map(znode => ({ ...znode, marker: nameOf(znode.path).match(contender)?.[1] })).filter(znode => znode.marker);
  return [...groupsOf(contenders)].map(([path, waiting]) => {
    waiting.sort(byToken);
    const shared = waiting[0].marker !== 'lease-' && waiting.some(one => /READ|WRIT|rlock/.test(one.marker));
    const kind = shared ? 'read-write lock' : kinds[waiting[0].marker];
    return { path, kind, waiting, holders: shared ? leadingReaders(waiting) : kind === 'semaphore' ? 0 : 1 };
  });
}

function leadingReaders(waiting) {
  const isReader = one => /READ|rlock/.test(one.marker);
  const firstWriter = waiting.findIndex(one => !isReader(one));
  return firstWriter < 0 ? waiting.length : Math.max(firstWriter, 1);
}

function placeOf(queue, at) {
  if (queue.kind === 'semaphore')
    return badge('plain', at + 1);
  if (at >= queue.holders)
    return badge('plain', `waits, ${at + 1 - queue.holders}`);
  return badge('good', queue.kind === 'election' ? 'leads' : 'holds');
}

function queueCard(queue) {
  const dataOf = one => tag('code.clamp', one.data || (queue.showsNames && nameOf(one.path)));
  return card(link('znode', queue.path), queue.kind, tag('div.tall', table(['Position', 'Data.long', 'Fencing token', 'Since', 'Session'],
    queue.waiting.map((one, at) => [placeOf(queue, at), dataOf(one), one.token, dateOf(one.created), sessionLink(one.session)]),
    null, 'stacked.even')));
}

function view(list, { find }) {
  const queues = locksOf(list.znodes);
  const shown = queues.filter(queue => contains(queue.path, find));
  return [
    heading('Locks and leaders', 'Locks and elections used by your applications'),
    tag('section.card',
      toolbar(search('Search by path', find), tag('p.muted', count(shown.length, 'result'))),
      !list.isComplete && notice('This list is incomplete: the number of ephemeral znodes exceeds the console limit.'),
      queues.length === 0 && tag('p.empty', 'No locks or leaders found. Use quorate lock to acquire a lock.'),
      hiddenNote(list)),
    shown.map(queueCard),
  ];
}
