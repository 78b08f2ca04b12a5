// The editor's texts. A draft lasts until it is applied or discarded, and survives a reload of the
// tab unless it may hold a Secret, which is never written to the browser's storage.
import { state } from './state.js';

const drafts = new Map();
// After a session has expired, another user may sign in in the same tab.
const storageKey = key => `draft:${JSON.stringify([state.user, key])}`;

// { key, original, text }; `original` is undefined until the caller has loaded it.
export function draftOf(key) {
  if (!drafts.has(key)) {
    drafts.set(key, { key, stored: true, ...JSON.parse(sessionStorage.getItem(storageKey(key))) });
  }
  return drafts.get(key);
}

export const isChanged = draft => draft.text !== draft.original;

export function setText(draft, text) {
  const { key, original } = Object.assign(draft, { text, stored: false });
  sessionStorage.removeItem(storageKey(key));
  if (!isChanged(draft) || /kind["']?\s*:\s*["']?Secret/.test(original + text)) return;
  try {
    sessionStorage.setItem(storageKey(key), JSON.stringify({ original, text }));
    draft.stored = true;
  } catch {
    /* The storage is full, so the browser asks before it leaves the page. */
  }
}

export function dropDraft({ key }) {
  drafts.delete(key);
  sessionStorage.removeItem(storageKey(key));
}

addEventListener('beforeunload', event => {
  if ([...drafts.values()].some(one => isChanged(one) && !one.stored)) event.preventDefault();
});
