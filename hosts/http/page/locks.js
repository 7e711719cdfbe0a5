// Groups ephemeral znodes into locks and elections, by the roles that LockPaths.cs gives them.

import {
  badge, bytesOf, card, count, dateOf, footnote, guess, heading, hex, hiddenNote, link, nameOf, notice, search, sessionLink, table, tag,
  toolbar,
} from './markup.js';

export const locks = { searchesAtServer: true, load: (read, { find }) => read('ephemerals', { find: find.trim() }), view };

/** The names that Curator, kazoo and Quorate's own recipes give to the znodes of a queue. */
const contender = /(latch-|lock-|lease-|__READ__|__WRIT__|__lock__|__rlock__)[-+]?\d+$/;
const kinds = { 'latch-': 'election', 'lease-': 'semaphore' };
const guessedKinds = { Sequential: 'election', Leader: 'election', Single: 'single ephemeral' };

const isGuess = znode => znode.role in guessedKinds;
const hasMarkerByChance = znode => /[a-z](latch|lock|lease)-\d+$/i.test(znode.path);   // as in block- and release-
const markerOf = znode => nameOf(znode.path).match(contender)?.[1];
const isReader = znode => /READ|rlock/.test(markerOf(znode));

// The numbers in the names repeat at 2^31 - 1, so only the tokens give the order.
const byToken = (a, b) => Number(BigInt(a.token) - BigInt(b.token));

function locksOf(znodes) {
  const groups = new Map(znodes.map(znode => [znode.lock, []]));
  for (const znode of znodes.toSorted(byToken))
    groups.get(znode.lock).push(znode);
  return [...groups]
    .map(([path, members]) => ({ path, isGuess: members.every(znode => isGuess(znode) || hasMarkerByChance(znode)), ...queueOf(members) }))
    .sort((a, b) => a.path < b.path ? -1 : 1);
}

/** Returns the kind of a lock, its znodes with the holders first, and the number of holders, which is null if it is unknown. */
function queueOf(members) {
  const withRole = role => members.filter(znode => znode.role === role);
  if (members.every(isGuess))
    return { kind: guessedKinds[members[0].role], znodes: members, holders: 1 };
  const znodes = withRole('Contender'), permits = withRole('HoldsPermit');
  if (znodes.length === 0)
    return { kind: 'semaphore', znodes: [...permits, ...withRole('AwaitsPermit')], holders: permits.length };
  const kind = kinds[markerOf(znodes[0])] ?? 'lock';
  if (kind === 'semaphore')
    return { kind, znodes, holders: null };
  if (!znodes.some(znode => isReader(znode) || markerOf(znode) === '__WRIT__'))
    return { kind, znodes, holders: 1 };
  const firstWriter = znodes.findIndex(znode => !isReader(znode));
  return { kind: 'read-write lock', znodes, holders: firstWriter < 0 ? znodes.length : Math.max(firstWriter, 1) };
}

function placeOf(queue, at) {
  if (queue.holders === null)
    return badge('plain', at + 1);
  if (at >= queue.holders)
    return badge('plain', `waits, ${at + 1 - queue.holders}`);
  return badge(queue.isGuess ? 'plain' : 'good', queue.kind === 'election' ? 'leads' : 'holds');
}

function dataOf(znode) {
  if (znode.dataBase64)
    return tag('code.clamp', badge('plain', 'binary'), ' ', bytesOf(znode.dataBase64).map(byte => hex(byte)).join(' '));
  return tag('code.clamp', znode.data || (znode.role === 'Sequential' && nameOf(znode.path)));
}

function queueCard(queue) {
  const isQueue = queue.znodes.every(znode => ['Contender', 'AwaitsPermit', 'Sequential'].includes(znode.role));
  const columns = ['Position', 'Data.long', 'Fencing token', isQueue ? 'Queued' : 'Created', 'Session'];
  const rows = queue.znodes.map((one, at) => [placeOf(queue, at), dataOf(one), one.token, dateOf(one.created), sessionLink(one.session)]);
  return card(link('znode', queue.path), [queue.kind, ' ', queue.isGuess && guess()],
    tag('div.tall', table(columns, rows, null, 'stacked.even')),
    queue.isGuess && footnote('The console guesses this from the names. It may be no lock, but a list of workers or a heartbeat.'));
}

function view(list, { find }) {
  const queues = locksOf(list.znodes);
  return [
    heading('Locks and leaders', 'Locks and elections used by your applications'),
    tag('section.card',
      toolbar(search('Search by path', find), tag('p.muted', !list.isComplete && 'At least ', count(queues.length, 'result'))),
      !list.isComplete && notice('This list exceeds the console limit, and is incomplete. Search for a path to find the other locks.'),
      queues.length === 0 && !find && tag('p.empty', 'No locks or leaders found. Use quorate lock to acquire a lock.'),
      hiddenNote(list)),
    queues.map(queueCard),
  ];
}
