// A modal dialog that confirms a write, and the message that reports its success.
import { renderSoon } from '../lib/render.js';
import { h, patch } from './dom.js';
import { notice } from './parts.js';

function toast(text) {
  const element = document.createElement('div');
  element.textContent = text;
  document.getElementById('toasts').append(element);
  setTimeout(() => element.remove(), 4000);
}

// `run(form)` makes the write and resolves to the message. If it fails, the dialog shows the error.
export function confirmAction({ title, body, action, danger, run }) {
  const dialog = document.createElement('dialog');
  let error = null;
  let busy = false;
  const draw = () =>
    patch(
      dialog,
      h(
        'form',
        { onsubmit: submit },
        h('h2', title),
        body,
        h('div', { role: 'alert' }, error && notice('bad', `${action} failed.`, error.message)),
        h(
          'div.actions',
          h('button', { type: 'button', onclick: () => dialog.close() }, 'Cancel'),
          h(
            'button',
            {
              type: 'submit',
              class: danger ? 'danger' : 'primary',
              'aria-disabled': busy && 'true',
            },
            action,
          ),
        ),
      ),
    );
  async function submit(event) {
    event.preventDefault();
    if (busy) return;
    busy = true;
    draw();
    try {
      toast(await run(event.target));
      dialog.close();
      renderSoon();
    } catch (failure) {
      error = failure;
    }
    busy = false;
    draw();
  }
  dialog.setAttribute('aria-label', title);
  dialog.onclose = () => dialog.remove();
  document.body.append(dialog);
  draw();
  dialog.showModal();
  dialog.querySelector('input')?.select();
}

// `obstacle` is the reason why the action is unavailable, if it is. Such a button stays focusable
// and says why when it is pressed.
export const actionButton = (text, label, obstacle, onclick) =>
  h(
    'button',
    {
      'aria-label': label,
      'aria-disabled': obstacle && 'true',
      title: obstacle,
      onclick: obstacle ? () => toast(obstacle) : onclick,
    },
    text,
  );
