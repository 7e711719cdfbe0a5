// The list of services, and the instances of one.

import {
  badge, byName, choice, contains, count, dateOf, footnote, guess, heading, hiddenNote, link, notice, number, search, sessionLink, spelled,
  table, tag, toolbar,
} from './markup.js';

const states = {
  notReady: { label: 'not ready', tone: 'bad' },
  unknown: { label: 'unknown', tone: 'plain' },
  draining: { label: 'draining', tone: 'warn' },
  ready: { label: 'ready', tone: 'good' },
};
const order = Object.keys(states);
const troubles = order.filter(state => state !== 'ready');
const guessing = 'Elsewhere it guesses that ephemeral znodes with an address are instances.';
const marksMax = 20;
const worstFirst = ['bad', 'warn', 'plain', 'good'];

export const services = {
  load: (read, { path }) => read('services', path === '/' ? {} : { path }),
  view: (list, place) => place.path === '/' ? all(list, place) : one(list, place),
};

const titleOf = path => path.replace(/^\/services\//, '');
const totalOf = service => service.ready + service.notReady + service.draining + service.unknown;

function toneOf(service) {
  if (service.unknown > 0 && service.notReady + service.draining === 0)
    return 'plain';
  if (service.ready === 0)
    return 'bad';
  return service.ready < totalOf(service) ? 'warn' : 'good';
}

function healthOf(service) {
  const total = totalOf(service);
  if (total > 0 && service.unknown === total)
    return badge('plain', 'unknown');
  return badge(toneOf(service), total === 0 ? 'no instances' : `${number(service.ready)} of ${number(total)} ready`);
}

const countsOf = (service, some) => some.filter(state => service[state]).map(state => `${number(service[state])} ${states[state].label}`);

/** Returns a mark for each instance. In a large service a mark stands for several, and every state present gets at least one. */
function marksOf(service) {
  const instancesPerMark = Math.max(1, totalOf(service) / marksMax);
  return tag('span.marks', order.toReversed().map(state =>
    Array.from({ length: Math.ceil(service[state] / instancesPerMark) }, () => tag(`span.${states[state].tone}`))));
}

function all(list, { find, only }) {
  const found = list.services.filter(service => contains(titleOf(service.path), find));
  const withTone = tone => found.filter(service => toneOf(service) === tone).sort((a, b) => byName(titleOf(a.path), titleOf(b.path)));
  const label = (text, some) => [text, ' ', tag('span.muted', number(some.length))];
  const amount = (service, state) => service[state] ? tag(`strong.${states[state].tone}`, number(service[state])) : tag('span.muted', 0);
  const instances = list.services.reduce((sum, service) => sum + totalOf(service), 0);
  const columns = ['ready', 'notReady', 'draining'];
  const hasUnknown = list.services.some(service => service.unknown > 0);
  if (hasUnknown)
    columns.push('unknown');
  return [
    heading('Services', !list.isComplete && 'At least ', `${count(list.services.length, 'service')} with ${count(instances, 'instance')}`),
    tag('section.card',
      toolbar(search('Search services', find), choice('only', only ?? '', {
        '': label('All', found),
        bad: label('None ready', withTone('bad')),
        warn: label('Partly ready', withTone('warn')),
      })),
      !list.isComplete && notice('This list is incomplete: the number or size of the service entries exceeds the console limit.'),
      hiddenNote(list),
      table(['Service.long', 'Health', 'Instances.extra', ...columns.map(state => `${states[state].label}.number.extra`)],
        (only ? [only] : worstFirst).flatMap(withTone).map(service => [
          [tag('strong', link('services', service.path, titleOf(service.path))), ' ', service.isGuess && guess()],
          [healthOf(service), countsOf(service, troubles).map(text => tag('p.phone.small.muted', text))],
          marksOf(service), ...columns.map(state => amount(service, state))]),
        list.services.length > 0 ? 'No matching services.' : 'No services found. Use quorate register to add an instance.'),
      footnote('The console lists all services under /services and /dubbo. ', guessing,
        hasUnknown && ' Instances marked unknown are private, malformed, or in another format.')),
  ];
}

function one(list, { path, find }) {
  const [service] = list.services;
  const shown = list.instances
    .filter(instance => contains([instance.id, instance.endpoint, instance.zone, states[instance.status].label].join(' '), find))
    .sort((a, b) => order.indexOf(a.status) - order.indexOf(b.status) || byName(a.id, b.id));
  return [
    heading(tag('span.path', link('services', '', 'Services'), tag('span.muted', '/'), tag('span', spelled(titleOf(path)))),
      service && [healthOf(service), ' ', service.isGuess && guess()]),
    tag('section.card',
      toolbar(search('Search instances', find), tag('p.muted', service && countsOf(service, order).join(' · '))),
      !list.isComplete && notice(`This list is incomplete: the console reads only ${count(list.instances.length, 'instance')}.`),
      hiddenNote(list),
      table(['Endpoint.long', 'Status', 'Zone', 'Weight.number', 'Instance.long', 'Registered', 'Session'], shown.map(instance => [
        instance.endpoint === null ? tag('span.muted', instance.fault) : tag('code', instance.endpoint),
        badge(states[instance.status].tone, states[instance.status].label), instance.zone, instance.weight,
        tag('span.clamp', link('znode', `${path}/${instance.id}`, instance.id)), dateOf(instance.created),
        instance.session && sessionLink(instance.session)]), 'No instances found.', 'stacked.instances'),
      service?.isGuess && footnote('This path is outside /services and /dubbo. ', guessing)),
  ];
}
