// A znode with its children, data and Stat.

import {
  badge, breadcrumbs, byName, bytes, card, dateOf, escaped, heading, link, notice, number, sessionLink, table, tag,
} from './markup.js';

export const znode = {
  load: (read, { path }) => read('znode' + escaped(path)),
  view: (found, { path }) => [
    heading(breadcrumbs('znode', path), found.childCount > 0 && link('subtrees', path, 'Show the largest subtrees')),
    tag('div.columns', children(found, path), tag('div.stack', data(found), details(found))),
  ],
};

function children(found, path) {
  const prefix = path === '/' ? path : `${path}/`;
  const nameOf = child => child.isReadable ? link('znode', prefix + child.name, child.name) : [child.name, ' ', badge('plain', 'private')];
  const rows = found.children.sort((a, b) => byName(a.name, b.name))
    .map(child => [nameOf(child), number(child.children), bytes(child.bytes)]);
  return card('Children', number(found.childCount),
    rows.length < found.childCount
      && notice(`Showing the oldest ${rows.length} of ${number(found.childCount)} children. Use quorate ls to list them all.`),
    tag('div.tall', table(['Name.long', 'Children.number', 'Data.number'], rows, found.childCount === 0 && 'This znode has no children.')));
}

const data = found => card('Data', [bytes(found.stat.dataLength), found.dataBase64 && ', shown in Base64'],
  found.isCut && notice('The data is truncated. Use quorate get to see all of it.'),
  found.stat.dataLength === 0 ? tag('p.empty', 'This znode has no data.') : tag('pre', found.data ?? found.dataBase64));

const details = ({ stat, acl }) => card('Stat and ACL', null, tag('dl.details', Object.entries({
  'Created': `${dateOf(stat.created)}, zxid ${stat.czxid}`,
  'Modified': `${dateOf(stat.modified)}, zxid ${stat.mzxid}`,
  'Versions': `data ${stat.version}, children ${stat.childrenVersion}, ACL ${stat.aclVersion}`,
  'Ephemeral owner': stat.ephemeralOwner ? sessionLink(stat.ephemeralOwner) : 'none',
  'Access': acl.join(', ') || 'everybody',
}).map(([name, value]) => [tag('dt', name), tag('dd', value)])));
