// A znode with its children, data and Stat.

import { Refusal } from './api.js';
import {
  badge, breadcrumbs, byName, bytes, bytesOf, card, dateOf, escaped, heading, hex, hiddenNote, link, notice, number, search, sessionLink,
  spelled, table, tag, toolbar,
} from './markup.js';

const bytesPerLine = 16;

export const znode = {
  searchesAtServer: true,
  load,
  controls: ({ path }) => tag('form.go',
    tag('input', { id: 'path', 'aria-label': 'Path', autocapitalize: 'off', spellcheck: 'false', value: path }),
    tag('button', 'Open')),
  view: (found, place) => [
    heading(breadcrumbs('znode', place.path), found.childCount > 0 && link('subtrees', place.path, 'Show the largest subtrees')),
    tag('div.columns', children(found, place), tag('div.stack', data(found), details(found))),
  ],
};

async function load(read, { path, find }) {
  if (/\/\.\.?(\/|$)/.test(path))   // the browser would resolve the dots, and ask for another znode
    throw new Refusal(404, `Znode ${path} does not exist.`);
  const found = await read('znode' + escaped(path));
  const text = find.trim();
  const list = text ? await read('children', { path, find: text }) : { isComplete: found.children.length === found.childCount };
  return { ...found, ...list };
}

function children(found, { path, find }) {
  const prefix = path === '/' ? path : `${path}/`;
  const nameOf = ({ name, isReadable }) =>
    isReadable ? link('znode', prefix + name, name) : [spelled(name), ' ', badge('plain', 'private')];
  const rows = found.children.sort((a, b) => byName(a.name, b.name))
    .map(child => [nameOf(child), number(child.children), bytes(child.bytes)]);
  const empty = found.childCount === 0 ? 'This znode has no children.' : 'No matching children.';
  return card('Children', number(found.childCount),
    found.childCount > 0 && toolbar(search('Filter by name', find)),
    !found.isComplete && notice(`Showing the oldest ${rows.length}. Filter by name to find the others.`),
    tag('div.tall', table(['Name.long', 'Children.number', 'Data.number'], rows, empty)),
    hiddenNote(found));
}

/** Formats bytes as lines of an offset, the bytes in hexadecimal, and those that are ASCII characters. */
function hexDump(all) {
  const characterOf = byte => byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.';
  return Array.from({ length: Math.ceil(all.length / bytesPerLine) }, (_, line) => {
    const offset = line * bytesPerLine, some = all.slice(offset, offset + bytesPerLine);
    const width = 3 * Math.min(all.length, bytesPerLine);
    return `${hex(offset, 4)}  ${some.map(byte => hex(byte)).join(' ').padEnd(width)} ${some.map(characterOf).join('')}`;
  }).join('\n');
}

function contentOf(found) {
  if (found.stat.dataLength === 0)
    return tag('p.empty', 'This znode has no data.');
  return found.dataBase64 ? tag('pre.binary', hexDump(bytesOf(found.dataBase64))) : tag('pre', found.data);
}

const data = found => card('Data', [bytes(found.stat.dataLength), found.dataBase64 && ', binary'],
  found.isCut && notice('The data is truncated. Use quorate get to see all of it.'), contentOf(found));

const details = ({ stat, acl }) => card('Stat and ACL', null, tag('dl.details', Object.entries({
  'Created': `${dateOf(stat.created)}, zxid ${stat.czxid}`,
  'Modified': `${dateOf(stat.modified)}, zxid ${stat.mzxid}`,
  'Versions': `data ${stat.version}, children ${stat.childrenVersion}, ACL ${stat.aclVersion}`,
  'Ephemeral owner': stat.ephemeralOwner ? sessionLink(stat.ephemeralOwner) : 'none',
  'Access': acl.join(', ') || 'everybody',
}).map(([name, value]) => [tag('dt', name), tag('dd', value)])));
