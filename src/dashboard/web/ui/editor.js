// The YAML editor: the text, its review by a dry run, and the write.
import { draftOf, dropDraft, isChanged, setText } from '../lib/drafts.js';
import { planEdit, planManifest, readYaml } from '../lib/edits.js';
import { count } from '../lib/format.js';
import { render } from '../lib/render.js';
import { state } from '../lib/state.js';
import { confirmAction, toast } from './dialog.js';
import { h } from './dom.js';
import { card, empty, notice } from './parts.js';
import { concealed } from './secret.js';

const MARKS = { '+': 'good', '-': 'bad', '…': 'muted' };

// Runs one request of the editor at a time. A failure leaves the text as it is.
async function attempt(draft, failure, work) {
  if (draft.busy) return;
  Object.assign(draft, { busy: true, error: null });
  render();
  try {
    await work();
  } catch (error) {
    Object.assign(draft, { plan: null, error: { title: failure, message: error.message } });
  }
  draft.busy = false;
  render();
}

function changeView({ title, note, diff, secret }) {
  const lines = () =>
    h(
      'div.code.diff',
      diff.map(([mark, line]) => h('div', { class: MARKS[mark] }, `${mark} ${line}`)),
    );
  let body = h('p.muted', note ?? 'No changes.');
  if (diff?.length)
    body = secret ? concealed(`diff/${title}`, 'Show the difference', lines) : lines();
  return [h('h2', title), body];
}

function reviewCard(draft, onApplied) {
  const { plan, error, text } = draft;
  const apply = () =>
    attempt(draft, 'The write failed. Your text is kept.', async () => {
      await plan.apply();
      const { length, 0: first } = plan.changes;
      toast(`Applied ${length > 1 ? count(length, 'object') : first.title}.`);
      dropDraft(draft);
      onApplied?.();
    });
  if (error) {
    return card(
      '',
      h('div', { id: 'editor-error', role: 'alert' }, notice('bad', error.title, error.message)),
    );
  }
  if (!plan || plan.text !== text) {
    return card('', empty('Review shows what the cluster would change. It writes nothing.'));
  }
  const conflicts = plan.conflicts.length > 0;
  return card(
    '',
    h(
      'div.spread',
      h('span.muted', 'The result of a dry run on the server'),
      h(
        'button',
        { id: 'apply', class: conflicts ? 'danger' : 'primary', onclick: apply },
        conflicts ? 'Overwrite and apply' : 'Apply',
      ),
    ),
    conflicts &&
      h(
        'div',
        { id: 'conflicts', role: 'alert' },
        notice(
          'warn',
          'Your text conflicts with changes of others.',
          plan.conflicts.map(one => h('div', one)),
        ),
      ),
    plan.changes.map(changeView),
  );
}

function editor(draft, { hint, placeholder, plan, onApplied }) {
  const review = () =>
    attempt(draft, 'The review failed. Nothing was written.', async () => {
      const { text } = draft;
      draft.plan = { ...(await plan(text)), text };
    });
  const discard = () =>
    confirmAction({
      title: 'Discard your changes',
      action: 'Discard',
      danger: true,
      body: h('p', 'The text that you typed is lost.'),
      run: async () => {
        dropDraft(draft);
        return 'Discarded your changes.';
      },
    });
  return h(
    'div.editor',
    card(
      '',
      h(
        'div.spread',
        h('span.muted', hint),
        h(
          'div.actions',
          isChanged(draft) && h('button', { id: 'discard', onclick: discard }, 'Discard'),
          h(
            'button.primary',
            { id: 'review', onclick: review, 'aria-disabled': draft.busy && 'true' },
            'Review',
          ),
        ),
      ),
      h('textarea.code', {
        id: 'editor',
        'aria-label': 'YAML',
        spellcheck: 'false',
        wrap: 'off',
        placeholder,
        readonly: Boolean(draft.busy),
        value: draft.text,
        oninput: event => {
          setText(draft, event.target.value);
          render();
        },
        cleanup: () => !isChanged(draft) && dropDraft(draft), // The next edit starts afresh.
      }),
    ),
    reviewCard(draft, onApplied),
  );
}

export const hasDraft = path => isChanged(draftOf(path));

// `path` is the object's URL, and `page` the address to show after the write.
export function objectEditor(path, page) {
  const draft = draftOf(path);
  if (draft.original === undefined) {
    if (!draft.reading) {
      draft.reading = readYaml(path).then(
        text => Object.assign(draft, { original: text, text }),
        error => {
          draft.unreadable = error;
          setTimeout(() => dropDraft(draft), 3000);
        },
      );
      draft.reading.then(render);
    }
    const { unreadable } = draft;
    return card(
      '',
      unreadable
        ? notice('warn', 'Cannot read the object.', unreadable.message)
        : empty('Loading…'),
    );
  }
  return editor(draft, {
    hint: 'Only the fields that you change are written.',
    plan: text => planEdit(path, draft.original, text),
    onApplied: () => {
      location.hash = page;
    },
  });
}

export function manifestEditor() {
  const draft = draftOf('create');
  draft.original ??= '';
  draft.text ??= '';
  const namespace = state.namespace || state.connection.namespace || 'default';
  return editor(draft, {
    hint: `Objects without a namespace go to ${namespace}.`,
    placeholder: 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: example\ndata:\n  key: value',
    plan: text => planManifest(text, namespace),
  });
}
