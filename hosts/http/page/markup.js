// The parts from which all pages are made. Names and data of znodes come from clients, so they are only ever set as text.

/** Creates an element from a name with classes, such as 'p.muted'. A plain object gives attributes; null and false are left out. */
export function tag(nameAndClasses, ...parts) {
  const [name, ...classes] = nameAndClasses.split('.');
  const created = document.createElement(name);
  classes.forEach(one => created.classList.add(one));
  for (const part of parts.flat(Infinity)) {
    if (part?.constructor === Object)
      Object.entries(part).forEach(([key, value]) => created.setAttribute(key, value));
    else if ((part ?? false) !== false)
      created.append(part);
  }
  return created;
}

/** Makes the children of a node equal to those of another. Nodes stay where they can, and with them focus, selection and scrolling. */
export function update(shown, wanted) {
  const children = [...wanted.childNodes];
  while (shown.childNodes.length > children.length)
    shown.lastChild.remove();
  for (const [at, child] of children.entries()) {
    const old = shown.childNodes[at];
    if (!old)
      shown.append(child);
    else if (old.nodeName !== child.nodeName || old.id !== child.id)
      old.replaceWith(child);
    else if (!old.isEqualNode(child))
      updateNode(old, child);
  }
}

function updateNode(shown, wanted) {
  if (shown instanceof Text) {
    shown.data = wanted.data;
    return;
  }
  for (const name of shown.getAttributeNames().filter(name => !wanted.hasAttribute(name)))
    shown.removeAttribute(name);
  for (const { name, value } of wanted.attributes)
    shown.setAttribute(name, value);
  if (!shown.matches('.plot'))   // its content belongs to the chart library
    update(shown, wanted);
}

export const number = value => value?.toLocaleString('en') ?? '–';
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;
export const timeOf = milliseconds => dateOf(milliseconds).slice(-8);
export const byName = new Intl.Collator('en', { numeric: true }).compare;
export const contains = (text, search) => text.toLowerCase().includes(search.trim().toLowerCase());

/** Returns the local time in the form 2026-12-24 03:12:00. */
export function dateOf(milliseconds) {
  const local = new Date(milliseconds - 60_000 * new Date(milliseconds).getTimezoneOffset());
  return local.toJSON()?.slice(0, 19).replace('T', ' ') ?? '–';
}

export function bytes(value) {
  if (value === undefined)
    return '–';
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
  const power = Math.floor(Math.log2(Math.max(value, 1)) / 10);
  const scaled = value / 1024 ** power;
  return `${number(Number(scaled.toFixed(scaled < 10 ? 1 : 0)))} ${units[power]}`;
}

export const parentOf = path => path.slice(0, Math.max(path.lastIndexOf('/'), 1));
export const nameOf = path => path.slice(path.lastIndexOf('/') + 1);
export const escaped = path => path.split('/').map(encodeURIComponent).join('/');
export const link = (page, path, text = path) => tag('a', { href: `#/${page}${escaped(path)}` }, spelled(text));
export const sessionLink = id => tag('code', link('sessions', `/${id}`, id));

/** Blanks that a browser would collapse or that nobody would see: several in a row, or at either end of a name. */
const unseenBlanks = /([\s\p{Cf}]{2,}|(?<=^|\/)[\s\p{Cf}]|[\s\p{Cf}](?=$|\/))/u;

/** Returns a name or a path with such blanks highlighted. */
export const spelled = text => text.split(unseenBlanks).map((part, at) => at % 2 ? tag('span.blank', part) : part || null);

/** Returns the bytes of a Base64 text. */
export const bytesOf = base64 => Array.from(atob(base64), character => character.charCodeAt());
export const hex = (value, digits = 2) => value.toString(16).padStart(digits, '0');

/** Returns the current page's URL with one query parameter changed. */
export function addressWith(name, value) {
  const [place, parameters] = location.hash.split('?');
  const query = new URLSearchParams(parameters);
  query.set(name, value);
  return `${place}?${query}`;
}

/** A state in words. The tone is good, warn, bad, accent or plain. */
export const badge = (tone, text) => tag(`span.badge.${tone}`, text);
export const bar = (value, max, label, tone = 'accent') => tag(`progress.${tone}`, { value, max: max || 1, 'aria-label': label });
export const notice = (...text) => tag('p.notice', text);
export const footnote = (...text) => tag('p.footnote', text);
export const heading = (title, ...text) => tag('div.heading', tag('h1', title), tag('p.muted', text));
export const card = (title, aside, ...content) => tag('section.card', tag('div.head', tag('h2', title), tag('p.muted', aside)), content);
export const toolbar = (...parts) => tag('div.head', parts);
export const search = (label, value) => tag('input', { id: 'search', type: 'search', placeholder: label, 'aria-label': label, value });
export const guess = () => badge('warn', 'guess');

/** Links that set a parameter of the page, from an object with a label for each value. */
export const choice = (name, chosen, labels) => tag('div.choice', Object.entries(labels).map(([value, label]) =>
  tag('a', { href: addressWith(name, value), 'aria-current': value === chosen }, label)));

/** Warns that ACLs hide some of a list's entries. */
export const hiddenNote = list => list.hasHidden
  && footnote('Znodes with restricted read access are omitted, so this list may be incomplete. Use the quorate command to read them.');

/** Links to a path and to all its ancestors. */
export function breadcrumbs(page, path) {
  const names = path.split('/').filter(name => name);
  return tag('span.path', link(page, '/', 'root'), names.map((name, at) =>
    [tag('span.muted', '/'), link(page, `/${names.slice(0, at + 1).join('/')}`, name)]));
}

/**
 * Creates a table. A column is a title, optionally with classes: '.number' aligns it, '.long' lets it wrap, and '.extra' is for what a
 * phone can do without. The kind 'stacked' shows each row as a block on a phone.
 */
export function table(columns, rows, empty, kind = 'flat') {
  if (rows.length === 0)
    return tag('p.empty', empty);
  const titles = columns.map(column => column.split('.')[0]);
  const classes = columns.map((column, at) => column.slice(titles[at].length));
  return tag('div.scroll', tag(`table.${kind}`,
    tag('thead', tag('tr', titles.map((title, at) => tag(`th${classes[at]}`, { scope: 'col' }, title)))),
    tag('tbody', rows.map(row => tag('tr', row.map((cell, at) => tag(`td${classes[at]}`, { 'data-title': titles[at] }, cell ?? '–')))))));
}
