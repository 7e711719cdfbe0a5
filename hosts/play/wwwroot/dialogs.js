// The menu of a machine, and the dialog with a text to copy.
import { $, icon, nameOf } from './markup.js';
import { text } from './texts.js';

const MARGIN = 8;

for (const dialog of document.querySelectorAll('dialog'))
  dialog.addEventListener('click', event => event.target === dialog && dialog.close());   // the form covers all but the backdrop

export const isDialogOpen = () => $('dialog[open]') !== null;

/** Shows a machine's actions in a menu next to its card, and passes the chosen move to the callback. */
export function showMenu({ world, moves }, card, choose) {
  const menu = $('#menu'), form = $('#menu form'), node = Number(card.value);
  form.innerHTML = `<h2 id="machine">${nameOf(world, node)}</h2>`
    + moves[node].map(move => `<button value="${move.toLowerCase()}-${node}">${icon(move)}${text(`move.${move}`)}</button>`).join('')
    + `<button value="">${text('close')}</button>`;
  form.onsubmit = ({ submitter }) => {
    if (submitter.value)
      choose(submitter.value);
  };
  menu.showModal();
  const { left, bottom } = card.getBoundingClientRect();
  menu.style.left = `${Math.max(MARGIN, Math.min(left, innerWidth - menu.offsetWidth - MARGIN))}px`;
  menu.style.top = `${Math.max(MARGIN, Math.min(bottom + MARGIN, innerHeight - menu.offsetHeight - MARGIN))}px`;
}

/** Shows a text, and puts it into the clipboard if the browser allows that. */
export async function showCopy(note, content) {
  const field = $('#copy textarea');
  $('#note').innerHTML = note;
  $('#copied').textContent = '';
  field.value = content;
  field.rows = Math.min(14, content.split('\n').length + 2);
  $('#copy').showModal();
  field.setSelectionRange(0, content.length, 'backward');
  field.scrollTop = 0;
  try {
    await navigator.clipboard.writeText(content);
    $('#copied').textContent = text('copied');
  } catch {
    $('#copied').textContent = text('notCopied');
  }
}
