// Pieces of HTML that several parts of the page use. They contain only the page's own texts and what the simulator computes.
import { text, has } from './texts.js';

export const $ = selector => document.querySelector(selector);

const shown = new WeakMap();

/** Sets the content of an element if it has changed. A screen reader would read it again otherwise. */
export function fill(element, html) {
  if (shown.get(element) !== html)
    element.innerHTML = html;
  shown.set(element, html);
}

const ICONS = {
  member: 'M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.01M8 16.5h.01',
  crown: 'M4 18 3 7l5 4 4-7 4 7 5-4-1 11z',
  caller: 'M21 3 3 10l7 4 4 7zM10 14l5-5',
  printer: 'M7 9V3h10v6M7 17H3V9h18v8h-4M7 14h10v7H7z',
  ledger: 'M5 3h14v18H5zM9 8h6M9 12h6M9 16h3',
  Kill: 'M12 3v9M7 6a8 8 0 1 0 10 0',
  Start: 'M7 4v16l13-8z',
  Cut: 'M2 12h5M17 12h5M11 6 9 18M15 6l-2 12',
  Connect: 'M2 12h6M16 12h6M8 8h8v8H8z',
  Pause: 'M8 5v14M16 5v14',
  Slow: 'M12 3a9 9 0 1 0 .01 0M12 7v5l3 3',
  Correct: 'M12 3a9 9 0 1 0 .01 0M8 12l3 3 5-6',
  Fill: 'M4 5h16v14H4zM8 9v6M12 9v6M16 9v6',
  Free: 'M4 5h16v14H4zM8 9v6',
};

export const icon = name => `<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="${ICONS[name]}"/></svg>`;

export const seconds = milliseconds => text('seconds', (milliseconds / 1000).toFixed(1));

/** A zxid as its term and its counter, so that a newer one also looks larger. */
export const token = zxid => `${BigInt(zxid) >> 32n}.${String(BigInt(zxid) & 0xffffffffn).padStart(3, '0')}`;

export const ofKind = (world, kind) => world.machines.filter(machine => machine.kind === kind);

const indexOf = (world, node) => node - ofKind(world, world.machines[node].kind)[0].node;

const letterOf = (world, node) => ({ member: '12345', naive: 'XYZ' }[world.machines[node].kind] ?? 'ABCDE')[indexOf(world, node)];

export const nameOf = (world, node) => text(`name.${world.machines[node].kind}`, letterOf(world, node));

export const badge = (world, node, state = '') => `<b class="badge tone${indexOf(world, node)} ${state}">${letterOf(world, node)}</b>`;

export const activityOf = ({ kind, activity }) => text(has(`${kind}.${activity}`) ? `${kind}.${activity}` : `activity.${activity}`);

/** The number at the end of a sequential znode, or null. */
export const placeOf = znode => /\d{10}$/.test(znode.path) ? Number(znode.path.slice(-10)) : null;

export const sessionOf = (world, znode) => world.sessions.find(session => session.id === znode.session);

/** Parses the node numbers from a move such as "cut-3-6". */
export const nodesOf = move => move.split('-').slice(1).map(Number);
