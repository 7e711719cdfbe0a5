// Shows what the server tells under api/. Names and data of znodes come from clients, so they are only ever set as text.

const main = document.getElementById('main');
const time = document.getElementById('time');
const problem = document.getElementById('problem');   // read aloud when it changes, unlike the time
const refreshEvery = 2000;

/** Creates an element. Strings become text, never markup. */
function element(name, properties, ...children) {
  const created = Object.assign(document.createElement(name), properties);
  created.append(...children.flat().filter(child => child !== null && child !== undefined));
  return created;
}

const dateOf = milliseconds => new Date(milliseconds).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
const bytes = count => count < 1024 ? `${count} B` : count < 1048576 ? `${(count / 1024).toFixed(0)} KiB`
  : count < 1073741824 ? `${(count / 1048576).toFixed(0)} MiB` : `${(count / 1073741824).toFixed(1)} GiB`;
const linkTo = path => element('a', { href: '#/znode' + path.split('/').map(encodeURIComponent).join('/') }, path);
const parentOf = path => path.slice(0, Math.max(path.lastIndexOf('/'), 1));
const nameOf = path => path.slice(path.lastIndexOf('/') + 1);

function table(heads, rows, empty) {
  if (rows.length === 0)
    return element('p', { className: 'muted' }, empty);
  const cell = value => element('td', {}, value instanceof Node ? value : String(value ?? ''));
  return element('div', { className: 'scroll', tabIndex: 0 }, element('table', {},
    element('thead', {}, element('tr', {}, heads.map(head => element('th', { scope: 'col' }, head)))),
    element('tbody', {}, rows.map(row => element('tr', {}, row.map(cell))))));
}

async function read(path) {
  const response = await fetch('api/' + path);
  if (!response.ok)
    throw new Error((await response.text()).trim());
  return response.json();
}

async function members() {
  const { status, leaders } = await read('status');
  const role = member => !member.isConnected ? element('span', { className: 'bad' }, 'not connected')
    : member.mode === undefined ? element('span', { className: 'bad' }, 'no answer')
    : member.id === status.leader ? element('span', { className: 'good' }, 'leader')
    : member.mode || 'starting';
  const describe = ({ code, member, detail, nextStep }) =>
    `${code}: ${detail || (member === undefined ? '' : `Member ${member}.`)} ${nextStep}`;
  return [
    element('h2', {}, 'Members'),
    status.problems.map(problem => element('p', { className: 'problem' }, describe(problem))),
    table(['id', 'role', 'for clients', 'for members', 'entries behind', 'connections', 'disk'], status.members.map(member => [
      member.id, role(member), member.clientAddress, member.peerAddress, member.lag, member.connections,
      member.diskBytes === undefined ? '' : bytes(member.diskBytes)]), 'This server belongs to no ensemble yet.'),
    element('h2', {}, 'Who led'),
    table(['since', 'leader', 'term'], leaders.map(leader => [
      dateOf(leader.since), leader.member === 0 ? element('span', { className: 'bad' }, 'none') : `member ${leader.member}`, leader.term]),
      'The server has known no leader since its start.'),
  ];
}

/** The names that Curator, kazoo and Quorate's own recipes give to the znodes of a queue. */
const contender = /(latch-|lock-|lease-|__READ__|__WRIT__|__lock__|__rlock__)-?\d{10,11}$/;
const kinds = { 'latch-': 'election', 'lock-': 'lock', 'lease-': 'semaphore', '__lock__': 'lock' };

/** Other programs name their sequential znodes as they like. A longer number, such as a time, counts only if zeros pad its end. */
const sequential = /(^|\D)\d{10}$|0000\d{6}$/;

/** The names of single ephemerals that elect: /controller of Kafka, /hbase/master, ActiveStandbyElectorLock of Hadoop. */
const leaderName = /leader|master|controller|primary|elect/i;

/**
 * Returns the locks and elections in their three forms: queues of recipes, other queues of sequential znodes, and single ephemerals.
 * A server cannot know what a znode means. So the last two leave out what looks like an entry in a list of members or instances.
 */
function locksOf(znodes) {
  const recipes = queuesOf(znodes);
  const taken = new Set(recipes.map(queue => queue.path));
  const others = znodes.filter(znode => !taken.has(parentOf(znode.path)) || !sequential.test(znode.path) && !contender.test(znode.path));
  const found = [...recipes];
  for (const [parent, children] of groupsOf(others)) {
    const waiting = children.filter(znode => sequential.test(znode.path) && addressOf(znode.data ?? '') === null).sort(byToken);
    if (waiting.length > 0)
      found.push({ path: parent, kind: 'election', holders: 1, waiting, showsNames: true });
    for (const znode of children.filter(child => !sequential.test(child.path))) {
      const name = nameOf(znode.path);
      const isAlone = children.length === 1 && !/^\d+$|:\d|,\d/.test(name) && addressOf(znode.data ?? '') === null;
      const leads = leaderName.test(name) && !/\d/.test(name);
      if (leads || isAlone || /lock$/i.test(name) || /\/locks?$/i.test(parent))
        found.push({ path: znode.path, kind: leads ? 'election' : 'single ephemeral', holders: 1, waiting: [znode] });
    }
  }
  return found.sort((a, b) => a.path < b.path ? -1 : 1);
}

const byToken = (a, b) => Number(BigInt(a.token) - BigInt(b.token));

/** Groups znodes by their parents. */
function groupsOf(znodes) {
  const groups = new Map(znodes.map(znode => [parentOf(znode.path), []]));
  for (const znode of znodes)
    groups.get(parentOf(znode.path)).push(znode);
  return groups;
}

/** Groups the znodes of recipes into queues, each in the order of its tokens. The numbers in the names repeat at 2^31 - 1. */
function queuesOf(znodes) {
  const contenders = znodes.map(znode => ({ ...znode, marker: nameOf(znode.path).match(contender)?.[1] })).filter(znode => znode.marker);
  return [...groupsOf(contenders)].map(([path, waiting]) => {
    waiting.sort(byToken);
    const shared = waiting[0].marker !== 'lease-' && waiting.some(one => /READ|WRIT|rlock/.test(one.marker));
    const kind = shared ? 'read-write lock' : kinds[waiting[0].marker];
    return { path, kind, waiting, holders: shared ? leadingReaders(waiting) : kind === 'semaphore' ? 0 : 1 };
  });
}

function leadingReaders(waiting) {
  const isReader = one => /READ|rlock/.test(one.marker);
  const firstWriter = waiting.findIndex(one => !isReader(one));
  return firstWriter < 0 ? waiting.length : Math.max(firstWriter, 1);
}

async function locks() {
  const { znodes, isComplete } = await read('ephemerals');
  const queues = locksOf(znodes);
  const place = (queue, at) => queue.kind === 'semaphore' ? `${at + 1}` : at < queue.holders
    ? element('span', { className: 'good' }, queue.kind === 'election' ? 'leads' : 'holds') : `waits, ${at + 1 - queue.holders}`;
  return [
    element('h2', {}, 'Locks and leaders'),
    isComplete ? null : element('p', { className: 'problem' }, 'There are more ephemeral znodes than this page reads. Some queues may be missing.'),
    queues.length === 0 ? element('p', { className: 'muted' }, 'The znodes that every client may read show no lock and no leader.') : queues.map(queue => [
      element('h2', {}, linkTo(queue.path), ` ${queue.kind}`),
      table(['place', 'data', 'token', 'since', 'session'], queue.waiting.map((one, at) => [
        place(queue, at), element('code', {}, one.data || (queue.showsNames ? nameOf(one.path) : '')), one.token, dateOf(one.created),
        one.session]), ''),
    ]).flat(),
  ];
}

/** Reads the address of an instance as Quorate's and Curator's service discovery write it. */
function addressOf(data) {
  try {
    const found = JSON.parse(data);
    if (typeof found.endpoint === 'string')
      return found.endpoint;
    return typeof found.address === 'string' ? `${found.address}${found.port || found.sslPort ? ':' + (found.port ?? found.sslPort) : ''}` : null;
  } catch {
    return null;
  }
}

async function services() {
  const { znodes } = await read('ephemerals');
  const instances = znodes.filter(znode => addressOf(znode.data ?? '') !== null);
  return [
    element('h2', {}, 'Services'),
    table(['service', 'address', 'instance', 'since', 'session'], instances.map(znode => [
      linkTo(parentOf(znode.path)), addressOf(znode.data), nameOf(znode.path), dateOf(znode.created), znode.session]),
      'No service instance is registered.'),
  ];
}

async function sessions() {
  const [{ sessions: open, isComplete }, { znodes }] = await Promise.all([read('sessions'), read('ephemerals')]);
  const owned = id => znodes.filter(znode => znode.session === id).flatMap(znode => [linkTo(znode.path), element('br')]);
  return [
    element('h2', {}, 'Sessions on this member'),
    isComplete ? null : element('p', { className: 'problem' }, 'There are more connections than this page shows.'),
    table(['session', 'client', 'timeout', 'connected', 'ephemeral znodes'], open.map(session => [
      session.id, session.client, `${session.timeout} ms`, dateOf(session.connected), element('span', {}, owned(session.id))]),
      'No client is connected.'),
  ];
}

async function znode(path) {
  const found = await read('znode' + path.split('/').map(encodeURIComponent).join('/'));
  const steps = path.split('/').filter(name => name);
  const above = steps.map((name, at) => [element('span', {}, '/'), element('a', {
    href: '#/znode/' + steps.slice(0, at + 1).map(encodeURIComponent).join('/') }, name)]).flat();
  const stat = found.stat;
  return [
    element('p', { className: 'path' }, element('a', { href: '#/znode/' }, 'root'), above),
    element('h2', {}, 'Children'),
    table(['name', 'children', 'bytes'], found.children.sort((a, b) => a.name < b.name ? -1 : 1).map(child => [
      child.isReadable ? element('a', { href: '#/znode' + `${path === '/' ? '' : path}/${child.name}`.split('/').map(encodeURIComponent).join('/') }, child.name)
        : child.name, child.children, child.bytes]), 'None.'),
    found.childCount > found.children.length ? element('p', { className: 'muted' }, `and ${found.childCount - found.children.length} more`) : null,
    element('h2', {}, 'Data'),
    element('pre', {}, found.data ?? (found.dataBase64 ? `Not text, in Base64:\n${found.dataBase64}` : '')),
    found.isCut ? element('p', { className: 'muted' }, `The first part of ${bytes(stat.dataLength)}.`) : null,
    element('h2', {}, 'Stat and access'),
    element('dl', {}, Object.entries({
      created: `${dateOf(stat.created)}, zxid ${stat.czxid}`, modified: `${dateOf(stat.modified)}, zxid ${stat.mzxid}`,
      version: stat.version, 'version of the children': stat.childrenVersion, 'version of the ACL': stat.aclVersion,
      'ephemeral owner': stat.ephemeralOwner ?? 'none', access: found.acl.join(', ') || 'everybody',
    }).map(([name, value]) => [element('dt', {}, name), element('dd', {}, String(value))]).flat()),
  ];
}

const pages = { members, locks, services, sessions };
let shown = null;
let timer = 0;

/** Replaces the content. A link that has the focus keeps it, if it is still there. */
function replace(content) {
  const focused = main.contains(document.activeElement) ? document.activeElement.href : undefined;
  main.replaceChildren(content);
  if (focused)
    [...main.querySelectorAll('a')].find(link => link.href === focused)?.focus({ preventScroll: true });
}

/** Shows the page that the address names. A refresh changes only what is different; after a click the focus moves to the new page. */
async function show(isRefresh, hasMoved = false) {
  clearTimeout(timer);
  const place = location.hash.slice(2) || 'members';
  const [name] = place.split('/');
  const path = '/' + place.split('/').slice(1).filter(step => step).map(decodeURIComponent).join('/');
  for (const link of document.querySelectorAll('nav a'))
    if (link.hash.split('/')[1] === name) {
      link.setAttribute('aria-current', 'page');
      document.title = `${link.textContent} - Quorate`;
    } else
      link.removeAttribute('aria-current');
  try {
    const content = await (name === 'znode' ? znode(path) : (pages[name] ?? members)());
    if (place !== (location.hash.slice(2) || 'members'))
      return;
    // A page that has not changed is left alone, so that the focus and a selection stay.
    const next = element('div', {}, ...content.flat());
    if (!isRefresh || next.innerHTML !== shown)
      replace(next);
    shown = next.innerHTML;
    time.textContent = `as of ${new Date().toLocaleTimeString()}`;
    problem.textContent = '';
  } catch (error) {
    if (!isRefresh)
      replace(element('p', { className: 'problem' }, error.message));
    problem.textContent = isRefresh ? `The page cannot be refreshed: ${error.message}` : '';
    shown = null;
  }
  if (hasMoved)
    main.focus();
  timer = setTimeout(() => show(true), refreshEvery);
}

addEventListener('hashchange', () => show(false, true));
show(false);
