// A modal dialog that confirms a write, and the message that reports its success.
import { renderSoon } from '../lib/render.js';
import { h, patch } from './dom.js';
import { notice } from './parts.js';

export function toast(text) {
  const element = document.createElement('div');
  element.textContent = text;
  document.getElementById('toasts').append(element);
  setTimeout(() => element.remove(), 4000);
}

// `run(form, { signal, report })` makes the write and resolves to the message. If it fails, the
// dialog shows the error. A long one calls report(title, detail). Closing aborts `signal`.
export function confirmAction({ title, body, action, danger, run }) {
  const dialog = document.createElement('dialog');
  let error = null;
  let busy = false;
  let progress = null;
  const closed = new AbortController();
  const report = (...texts) => {
    progress = notice('idle', ...texts);
    draw();
  };
  const draw = () =>
    patch(
      dialog,
      h(
        'form',
        { onsubmit: submit },
        h('h2', title),
        body,
        h(
          'div',
          { role: 'alert' },
          error ? notice('bad', `${action} failed.`, error.message) : progress,
        ),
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
    error = progress = null;
    draw();
    try {
      toast(await run(event.target, { signal: closed.signal, report }));
      dialog.close();
      renderSoon();
    } catch (failure) {
      error = failure;
      if (!dialog.open) toast(`${action} failed: ${failure.message}`);
    }
    busy = false;
    draw();
  }
  dialog.setAttribute('aria-label', title);
  dialog.onclose = () => {
    closed.abort();
    dialog.remove();
  };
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

// A button that opens confirmAction(dialog) for the object `name`.
export const confirmButton = (action, name, obstacle, dialog) =>
  actionButton(action, `${action} ${name}`, obstacle, () =>
    confirmAction({ title: `${action} ${name}`, action, ...dialog }),
  );

export const inputField = (label, name, initial, properties) =>
  h(
    'label.field',
    label,
    h('input', { ...properties, name, hook: input => (input.defaultValue = initial) }),
  );
