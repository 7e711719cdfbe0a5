// The rankings of sessions and of subtrees.

import { read } from './api.js';
import {
  bar, breadcrumbs, bytes, card, choice, count, dateOf, footnote, heading, hiddenNote, link, nameOf, notice, number, search, sessionLink,
  table, tag, toolbar,
} from './markup.js';

export const sessions = {
  searchesAtServer: true,
  load: (read, { path, by, find }) =>
    path === '/' ? loadRanking(read, { by: by ?? 'watches', find: find.trim() }) : loadSession(read, sessionIdOf(path)),
  view: (data, place) => place.path === '/' ? rankedSessions(data, place) : oneSession(data, sessionIdOf(place.path)),
};

export const subtrees = {
  load: (read, { path, by }) => read('subtrees', { path, by: by ?? 'znodes' }),
  view: rankedSubtrees,
};

const extent = (shown, total, noun) => shown < total ? `Top ${shown} of ${count(total, noun)}` : count(total, noun);

/** Returns the id at the end of a path as the server writes it: in lower case, with 0x and without leading zeros. */
const sessionIdOf = path => nameOf(path).trim().toLowerCase().replace(/^(?:0x)?0*([0-9a-f]+)$/, '0x$1');

/** The status takes seconds while a member hangs. The ranking waits only this many milliseconds for it, and then uses the previous one. */
const statusPatience = 150;

/** The other members that have clients. There are none if the caller may not see the members. */
let others = [], readingOthers = null;

async function readOthers() {
  const cluster = await read('status', {}, new AbortController().signal).catch(() => null);
  others = cluster?.status.members.filter(member => member.id !== cluster.status.id && member.connections > 0) ?? [];
  readingOthers = null;
}

async function loadRanking(read, query) {
  readingOthers ??= readOthers();
  const patience = new Promise(resolve => setTimeout(resolve, statusPatience));
  const [ranking] = await Promise.all([read('sessions', query), Promise.race([readingOthers, patience])]);
  return ranking;
}

/** A member does not know to which other member a session is connected, so this names all that have clients. */
function otherMembersNote() {
  const hostOf = member => member.peerAddress.match(/^\[.*?\]|^[^:]*/)[0];
  const names = others.map(member => `member ${member.id} on ${hostOf(member)} (${count(member.connections, 'connection')})`);
  return others.length > 0 && notice('Only the clients of this member are ranked. ',
    `For the others, open the console of ${new Intl.ListFormat('en').format(names)}.`);
}

function sessionTable(list, by, empty) {
  const most = list.reduce((max, session) => Math.max(max, session[by] ?? 0), 0);
  const amount = (session, column) => column === by
    ? tag('span.amount', bar(session[by] ?? 0, most, by), tag('strong', number(session[by])))
    : number(session[column]);
  return table(['Session', 'Client', 'Watches.number', 'Ephemerals.number', 'Requests.number', 'Timeout.number', 'Connected.extra'],
    list.map(session => [
      sessionLink(session.id), session.client ?? tag('span.muted', 'not on this member'), amount(session, 'watches'),
      amount(session, 'ephemerals'), amount(session, 'requests'), `${session.timeout / 1000} s`,
      session.connected && dateOf(session.connected)]), empty, 'stacked');
}

function rankedSessions(ranking, place) {
  const by = place.by ?? 'watches';
  return [
    heading('Sessions', extent(ranking.sessions.length, ranking.total, place.find ? 'matching session' : 'session')),
    tag('section.card',
      toolbar(search('Search by ID or address', place.find),
        choice('by', by, { watches: 'Watches', ephemerals: 'Ephemerals', requests: 'Requests' })),
      by !== 'ephemerals' && otherMembersNote(),
      sessionTable(ranking.sessions, by, 'No sessions found.'),
      footnote('A member reports addresses, watches and requests only for its own clients. Requests are counted per connection.')),
  ];
}

/** A caller who may not see the client of a session still gets its ephemerals. */
async function loadSession(read, id) {
  const ranking = await read('sessions', { find: id }).catch(refusal => refusal.status === 403 ? null : Promise.reject(refusal));
  return { found: ranking?.sessions.filter(session => session.id === id), ephemerals: await read('ephemerals', { session: id }) };
}

const oneSession = ({ found, ephemerals }, id) => [
  heading(tag('span.path', link('sessions', '', 'Sessions'), tag('span.muted', '/'), id)),
  tag('section.card', found
    ? sessionTable(found, null, 'This session is not open. Search the member logs for its ID.')
    : tag('p.empty', 'To see which client owns this session, ', link('sessions', '', 'enable the session list'), '.')),
  card('Ephemeral znodes', null,
    !ephemerals.isComplete && notice(`This list is incomplete: the console reads only ${count(ephemerals.znodes.length, 'znode')}.`),
    table(['Path.long', 'Created.extra'], ephemerals.znodes.map(znode => [link('znode', znode.path), dateOf(znode.created)]), 'None.'),
    hiddenNote(ephemerals)),
];

function rankedSubtrees(ranking, place) {
  const by = place.by === 'bytes' ? 'bytes' : 'znodes';
  const amount = (subtree, column, format) => column === by
    ? tag('span.amount', bar(subtree[by], ranking.subtrees[0][by], by), tag('strong', format(subtree[by])))
    : format(subtree[column]);
  const pathOf = subtree => {
    if (subtree.children === 0 || subtree.path === place.path)
      return link('znode', subtree.path);
    const deeper = link('subtrees', subtree.path);
    deeper.hash += `?by=${by}`;
    return deeper;
  };
  return [
    heading('Largest subtrees', extent(ranking.subtrees.length, ranking.total, 'subtree')),
    tag('section.card',
      toolbar(breadcrumbs('subtrees', place.path), choice('by', by, { znodes: 'Znodes', bytes: 'Bytes' })),
      hiddenNote(ranking),
      table(['Path.long', 'Znodes.number', 'Size.number', 'Children.number.extra'], ranking.subtrees.map(subtree =>
        [pathOf(subtree), amount(subtree, 'znodes', number), amount(subtree, 'bytes', bytes), number(subtree.children)]),
        'No znodes found at this path.'),
      footnote('A subtree includes all znodes below it. Its size includes their paths and data.')),
  ];
}
