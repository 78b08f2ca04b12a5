// Keeps the values of Secrets off the screen until the user asks for them.
import { render } from '../lib/render.js';
import { h } from './dom.js';

const revealed = new Set();
addEventListener('hashchange', () => revealed.clear());

// A button with the text `label`, or `content()` once it was pressed on this page.
export function concealed(key, label, content) {
  if (revealed.has(key)) return content();
  const onclick = () => {
    revealed.add(key);
    render();
  };
  return h('div', h('button.reveal', { onclick }, label));
}
