// The first page: health, problems, graphs, members and budgets.

import { graphCards, traffic } from './graphs.js';
import { badge, bar, bytes, card, count, dateOf, footnote, number, table, tag } from './markup.js';
import { explain } from './refusals.js';

/** The fraction of a limit at which quorate status starts to warn. */
const near = 0.8;

const budgets = {
  'quorate.maxStateBytes': ['Tree memory', bytes],
  'quorate.maxClientBytes': ['Client memory', bytes],
  'quorate.maxDataBytes': ['Paths and data', bytes],
  'quorate.maxZnodes': ['Znodes', number],
  'quorate.maxSessions': ['Sessions', number],
};

export const overview = {
  // A caller who may not see the members still gets the counters.
  load: read => read('status').catch(refusal => refusal.status === 403 ? { refusal } : Promise.reject(refusal)),
  view: ({ status, leaders, refusal }, place) => [
    tag('section.card', tag('div.summary', status ? healthOf(status) : readiness(), figures(status)), status && problems(status)),
    graphCards(),
    tag('div.columns.uneven',
      tag('div.stack', status ? [members(status), history(leaders)] : explain(refusal, place)),
      card('Budgets', 'used / limit', tag('div.budgets', traffic.counters?.budgets.toSorted(fullestFirst).map(budget)))),
  ],
};

const verdict = (tone, title, text) => tag(`div.verdict.${tone}`, tag('div', tag('h1', title), tag('p.muted', text)));

function healthOf(status) {
  const serving = status.members.filter(member => member.isConnected && member.mode).length;
  if (status.failuresSurvived === undefined)
    return verdict('bad', 'Unavailable', 'This member cannot reach a Raft leader with a majority.');
  const text = status.members[0]?.mode === 'standalone'
    ? 'This is a standalone server.'
    : `${serving} of ${status.members.length} members are serving.`;
  return status.problems.length === 0 ? verdict('good', 'Healthy', text) : verdict('warn', 'Needs attention', text);
}

function readiness() {
  if (!traffic.counters)
    return null;
  const text = 'The state of the other members is not shown.';
  return traffic.counters.isServing ? verdict('good', 'This member is serving', text) : verdict('bad', 'This member is not serving', text);
}

function figures(status) {
  const figure = (label, value, text) => tag('div', tag('dt', label), tag('dd', tag('strong', value), tag('span.muted', text)));
  const counters = traffic.counters ?? {};
  const survived = status?.failuresSurvived;
  return tag('dl.figures',
    figure('Survives', number(survived), survived === 1 ? 'more failure' : 'more failures'),
    figure('Sessions', number(counters.sessions), `${count(counters.connections, 'connection')} here`),
    figure('Znodes', number(counters.znodes), `${number(counters.ephemerals)} ephemeral`),
    figure('Watches', number(counters.watches), 'on this member'));
}

function problems(status) {
  const all = [...status.problems, ...status.notes ?? []];
  if (all.length === 0)
    return null;
  const textOf = ({ member, detail }) => detail || (member !== undefined && `Affects member ${member}.`);
  return [
    tag('ul.problems', all.map(problem => tag('li',
      tag(`code.badge.${problem.severity === 'note' ? 'plain' : 'bad'}`, problem.code),
      tag('p', textOf(problem), ' ', tag('span.muted', problem.nextStep))))),
    footnote('See hosts/docs/operating/problems.md for how to resolve each code.',
      !status.dataDir && ' To see all codes and their details here, add conf to 4lw.commands.whitelist.'),
  ];
}

function roleOf(member) {
  if (!member.isConnected)
    return badge('bad', 'not connected');
  if (member.hasOtherEnsemble || member.hasOtherDisk)
    return badge('bad', 'not accepted');
  switch (member.mode) {
    case undefined: return badge('bad', 'no response');
    case '': return badge('warn', 'not serving');
    case 'read-only': return badge('warn', member.mode);
    case 'leader': return badge('accent', member.mode);
    default: return badge('good', member.mode);
  }
}

// Server lines usually have no client address, so prefer the ports that the member itself reports.
const clientsAt = member =>
  [member.host?.clients, member.host?.secureClients].filter(Boolean).join(', ').replaceAll('*', '0.0.0.0') || member.clientAddress || null;

const members = status => card('Members', `as seen by member ${status.id}`, table(
  ['ID', 'Role', 'Client address', 'Peer address', 'Lag.number', 'Clients.number', 'Disk.number', 'Free.number'],
  status.members.map(member => [
    tag('strong', member.id), roleOf(member), clientsAt(member), member.peerAddress || null, number(member.lag),
    number(member.connections), bytes(member.diskBytes), bytes(member.host?.freeBytes)]),
  'This server has not joined a cluster yet.', 'stacked'));

const history = leaders => card('Raft leaders', 'recent changes', tag('div.short', table(
  ['Since', 'Leader', 'Term.number.extra'],
  leaders.map(leader => [dateOf(leader.since), leader.member === 0 ? badge('warn', 'none') : `member ${leader.member}`, leader.term]),
  'The server has not seen a leader since it started.')));

const percentOf = use => Math.floor(100 * use.used / use.limit);
const fullestFirst = (a, b) => percentOf(b) - percentOf(a);

function toneOf({ used, limit, usable }) {
  if (used >= 0.99 * usable)
    return 'bad';
  return used >= near * limit ? 'warn' : 'accent';
}

function budget(use) {
  const [label, format] = budgets[use.key] ?? [use.key, number];
  return tag('div',
    tag('p', tag('span', label), tag('strong', `${percentOf(use)} %`)),
    bar(use.used, use.limit, label, toneOf(use)),
    tag('p.muted.small', tag('span', use.key), tag('span', `${format(use.used)} of ${format(use.limit)}`)));
}
