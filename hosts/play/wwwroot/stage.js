// The machines, ledgers and queues of a story.
import { $, activityOf, badge, fill, icon, nameOf, nodesOf, ofKind, placeOf, seconds, sessionOf, token } from './markup.js';
import { text } from './texts.js';

/** The resource on which each kind of machine acts. */
const RESOURCES = { job: '/billing', naive: '/naive-leader', turns: '/printer' };

/** Maps each repair move to its fault. A machine has the fault whenever that move is offered. */
const FAULTS = { Start: 'killed', Connect: 'cut', Correct: 'slow', Free: 'full' };

export function buildStage(world) {
  const kinds = [...new Set(world.machines.map(machine => machine.kind))];
  const group = kind => `<section class="group ${kind}">
    <h2><span>${text(`group.${kind}`)}</span></h2>
    <div class="row">${ofKind(world, kind).map(({ node }) => `<button id="node${node}" value="${node}" aria-haspopup="dialog"></button>`)
      .join('')}</div>
    ${kind in RESOURCES ? `<div class="resource" id="resource-${kind}"></div>` : ''}
  </section>`;
  $('#stage').innerHTML = kinds.map(group).join('');
  $('#stage').className = kinds.includes('writer') ? `ring of${ofKind(world, 'member').length}` : '';
}

/** Shows a frame. A machine that was off at the start does not count as killed. */
export function showStage(frame, start) {
  const { world } = frame;
  for (const machine of world.machines)
    showMachine(frame, machine, start.machines[machine.node].activity === 'Down');
  for (const ledger of world.ledgers) {
    const kind = Object.keys(RESOURCES).find(kind => RESOURCES[kind] === ledger.name);
    fill($(`#resource-${kind}`), kind === 'turns' ? printer(world) : ledgerOf(world, ledger, kind));
  }
}

function showMachine({ world, moves, splitOff, guide }, machine, isSpare) {
  const { node, kind, activity } = machine;
  const card = $(`#node${node}`);
  const faults = [...moves[node].map(move => FAULTS[move]), splitOff.includes(node) && 'split', machine.isWitnessClosing && 'witness']
    .filter(fault => fault && !(isSpare && fault === 'killed')).map(fault => text(`fault.${fault}`));
  const face = kind === 'member' || kind === 'caller'
    ? `<b class="badge">${icon(activity === 'Leading' ? 'crown' : kind)}</b>`
    : badge(world, node);
  card.className = `machine ${activity}${nodesOf(guide.proposal ?? '').includes(node) ? ' proposed' : ''}`;
  fill(card, `${face}
    <span class="title"><strong>${nameOf(world, node)}</strong><span class="activity">${activityOf(machine)}</span></span>
    <span class="faults">${faults.map(fault => `<em>${fault}</em>`).join('')}</span>
    <span class="details" aria-hidden="true">${details(world, machine)}</span>`);
  card.firstElementChild.ariaHidden = true;   // the badge repeats the end of the name
  if (card !== document.activeElement)   // a screen reader would announce each tenth of a second
    card.ariaDescription = card.lastElementChild.textContent;
}

function details(world, machine) {
  const session = world.sessions.findLast(session => session.node === machine.node);
  const timeout = (session ?? world.sessions[0])?.timeout ?? machine.lease;
  const sessionMeter = meter('session', session?.remaining, timeout);
  switch (machine.kind) {
    case 'member':
      return line(text('applied'), machine.applied);
    case 'caller':
      return line(text('list'), (machine.instances ?? [])
        .map(node => badge(world, node, machine.ejected.includes(node) ? 'ejected' : '')).join(''))
        + line(text('calls'), (machine.calls ?? []).map(call => call.isAnswered ? '<i class="call">✓</i>' : '<i class="call bad">✕</i>')
          .join(''));
    case 'writer':
      return line(text('confirmed'), `<b class="count">${machine.confirmed ?? '–'}</b>`) + sessionMeter;
    case 'job':
      return sessionMeter + meter('lease', machine.lease, timeout);
    case 'turns':
      return line(text('place'), `<b class="count">${machine.place ?? '–'}</b>`) + sessionMeter;
    default:
      return sessionMeter;
  }
}

const line = (label, value) => `<span class="line"><span>${label}</span> <span>${value}</span></span> `;

const meter = (name, left, full) => `<span class="meter ${name}${left < full / 2 ? ' low' : ''}">
  ${line(text(name), left === undefined ? '–' : seconds(left))}
  <progress max="${full || 1}" value="${left ?? 0}" aria-hidden="true"></progress></span>`;

function ledgerOf(world, ledger, kind) {
  const entry = ({ node, item, result, token: zxid }) => `<li class="${result}">${badge(world, node)}
    <span>${text('invoice', item)}</span>${kind === 'job' ? `<small>${text('token', token(zxid))}</small>` : ''}
    <b class="result">${text(`entry.${result}`)}</b></li>`;
  return `<h3>${icon('ledger')}<span>${text('ledger')}</span>
    ${ledger.refusals ? `<em class="warn">${text('refusals', ledger.refusals)}</em>` : ''}
    <em class="${ledger.duplicates ? 'bad' : ''}">${text('duplicates', ledger.duplicates)}</em></h3>
    <ol class="entries">${ledger.entries.toReversed().map(entry).join('')}</ol>`;
}

function printer(world) {
  const ticket = znode => {
    const owner = world.machines[sessionOf(world, znode).node];
    const state = owner.place === placeOf(znode) || owner.activity === 'Down' ? owner.activity : '';
    return `<li class="${state}"><b class="count">${placeOf(znode)}</b>${badge(world, owner.node)}</li>`;
  };
  return `<h3>${icon('printer')}<span>${text('queue')}</span></h3>
    <ol class="tickets">${world.znodes.filter(znode => sessionOf(world, znode)).map(ticket).join('')}</ol>`;
}
