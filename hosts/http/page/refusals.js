// The explanation that a page shows when the server returns an error.

import { traffic } from './graphs.js';
import { link, parentOf, tag } from './markup.js';

const panel = (title, ...content) => tag('section.card.explanation', tag('h1', title), content);

/** Paths are untrusted, so they appear in a suggested command only if they need no shell quoting. */
const argument = path => /^[\w/.-]+$/.test(path) ? path : 'PATH';

function commandFor({ name, path }) {
  switch (name) {
    case 'overview': return 'quorate status';
    case 'sessions': return 'quorate sessions';
    case 'subtrees': return `quorate du ${argument(path)}`;
    case 'services': return 'quorate ls /services --dir DATA_DIR';
    case 'locks': return 'quorate history LOCK_PATH';
    default: return `quorate get ${argument(path)} --dir DATA_DIR`;
  }
}

export function explain(refusal, place) {
  if (refusal.status === 404)
    return panel('Not found', tag('p', refusal.message, ' ', link(place.name, parentOf(place.path), 'Go to its parent.')));
  if (!refusal.isFinal)
    return panel('Waiting for the server', tag('p', refusal.message), tag('p.muted', 'Retrying automatically.'));
  const command = tag('pre', commandFor(place));
  if (refusal.status !== 403)
    return panel('Cannot show this page', tag('p', refusal.message, ' Run this on the server host:'), command);
  if (place.name === 'sessions' && traffic.counters?.isOpen)
    return panel('Enable the session list',
      tag('p', 'This page is disabled by default. Once it is enabled, anyone who can reach this port or the client port can list ',
        'the addresses of your clients. ',
        'To enable it, add ', tag('code', 'cons'), ' to this setting in zoo.cfg on all members, and restart them one at a time:'),
      tag('pre', '4lw.commands.whitelist=cons'),
      tag('p', 'While the members differ in this setting, Overview reports that the cluster needs attention.'),
      tag('p', 'If you run the server without a zoo.cfg, start it like this:'),
      tag('pre', 'quorate serve --4lw.commands.whitelist cons'),
      tag('p', 'To see the same list without changing any settings, run this on the server host:'), command);
  return panel('Permission required', tag('p', refusal.message),
    tag('p', 'The web console has no login, so it shows only what every client may see. ',
      'For full access, run this on the server host as root or as the user that runs the server:'), command);
}
