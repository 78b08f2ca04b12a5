// What the user has chosen: the page, the namespace, the search text and the theme.
import { render } from './render.js';

const prefersDark = matchMedia('(prefers-color-scheme: dark)');

export const state = {
  connection: null,
  user: '',
  namespace: sessionStorage.getItem('namespace') ?? '', // Empty: all.
  search: '',
  theme: '',
};

export function setNamespace(namespace) {
  state.namespace = namespace;
  sessionStorage.setItem('namespace', namespace);
  render();
}

function applyTheme() {
  state.theme = localStorage.getItem('theme') ?? (prefersDark.matches ? 'dark' : 'light');
  document.documentElement.dataset.theme = state.theme;
  render();
}

export function toggleTheme() {
  localStorage.setItem('theme', state.theme === 'dark' ? 'light' : 'dark');
  applyTheme();
}

prefersDark.addEventListener('change', applyTheme);
applyTheme();

// Addresses are #/SECTION and #/RESOURCE/NAMESPACE/NAME/TAB.
export function currentRoute() {
  try {
    const [page, namespace = '', name = '', tab = ''] = location.hash
      .slice(2)
      .split('/')
      .map(decodeURIComponent);
    return { page: page || 'overview', namespace: namespace === '-' ? '' : namespace, name, tab };
  } catch {
    return { page: 'malformed', namespace: '', name: '', tab: '' };
  }
}

// Keeps the objects in whose name, namespace, labels or `moreText` every searched word occurs.
export function searched(objects, moreText = () => '') {
  const words = state.search.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return objects;
  return objects.filter(object => {
    const { name, namespace = '', labels = {} } = object.metadata;
    const pairs = Object.entries(labels)
      .map(([key, value]) => `${key}=${value}`)
      .join(' ');
    const text = `${name} ${namespace} ${pairs} ${moreText(object)}`.toLowerCase();
    return words.every(word => text.includes(word));
  });
}
