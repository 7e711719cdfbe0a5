// What a page shows in place of data that the server does not give.

import { traffic } from './graphs.js';
import { link, parentOf, tag } from './markup.js';

const panel = (title, ...content) => tag('section.card.explanation', tag('h1', title), content);

/** A path comes from a client. It is put into a command only if a shell would take it as it is. */
const argument = path => /^[\w/.-]+$/.test(path) ? path : 'PATH';

function commandFor({ name, path }) {
  switch (name) {
    case 'overview': return 'quorate status';
    case 'sessions': return 'quorate sessions';
    case 'subtrees': return `quorate du ${argument(path)}`;
    case 'services': return 'quorate ls /services --dir DATA_DIR';
    case 'locks': return 'quorate history PATH_OF_THE_LOCK';
    default: return `quorate get ${argument(path)} --dir DATA_DIR`;
  }
}

export function explain(refusal, place) {
  if (refusal.status === 404)
    return panel('Not found', tag('p', refusal.message, ' ', link(place.name, parentOf(place.path), 'Go to its parent.')));
  if (refusal.status !== 403)
    return panel('Waiting for the server', tag('p', refusal.message), tag('p.muted', 'This page keeps trying.'));
  const command = tag('pre', commandFor(place));
  if (place.name === 'sessions' && traffic.counters?.isOpen)
    return panel('Allow the list of sessions',
      tag('p', 'This page is off by default. Once you allow it, everybody who reaches this port or the client port can list ',
        'the addresses of your clients. ',
        'To turn it on, add ', tag('code', 'cons'), ' to the words of this key in zoo.cfg, and restart the server:'),
      tag('pre', '4lw.commands.whitelist=cons'),
      tag('p', 'If you run the server without a zoo.cfg, start it like this:'),
      tag('pre', 'quorate serve --4lw.commands.whitelist cons'),
      tag('p', 'On the machine of the server, this command shows the same list without any change:'), command);
  return panel('This needs a permission', tag('p', refusal.message),
    tag('p', 'The web console has no login, so it shows only what every client may see. ',
      'On the machine of the server, its user and root may see everything:'), command);
}
