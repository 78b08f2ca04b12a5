// The live log of a container.
import { request, sleep, streamLines } from '../lib/api.js';
import { render, renderSoon } from '../lib/render.js';
import { objectPath } from '../lib/resources.js';
import { use } from '../lib/sources.js';
import { state } from '../lib/state.js';
import { toast } from './dialog.js';
import { h } from './dom.js';
import { notice } from './parts.js';

const MAX_LINES = 2000;
const MAX_LINE_LENGTH = 4000;
const COLOR_CODES = /\x1b\[[0-9;]*m/g;
const choice = { pod: '', container: '', previous: false, timestamps: false };

class LogStream {
  loading = true;
  error = null;
  lines = []; // [{ id, text }]
  partial = '';
  #nextId = 0;

  constructor(path, live) {
    this.path = path;
    this.live = live;
  }

  #append(lines, partial) {
    for (const line of lines.slice(-MAX_LINES)) {
      const text = line.length > MAX_LINE_LENGTH ? `${line.slice(0, MAX_LINE_LENGTH)}…` : line;
      this.lines.push({ id: this.#nextId++, text: text.replace(COLOR_CODES, '') });
    }
    this.lines.splice(0, this.lines.length - MAX_LINES);
    Object.assign(this, {
      partial: partial.slice(0, MAX_LINE_LENGTH),
      loading: false,
      error: null,
    });
    renderSoon();
  }

  // A stream that breaks starts again with the tail of the log.
  async run(signal) {
    do {
      let first = true;
      try {
        await streamLines(this.path, signal, (lines, partial) => {
          if (first) this.lines = [];
          first = false;
          this.#append(lines, partial);
        });
      } catch (error) {
        Object.assign(this, { error, loading: false });
        renderSoon();
      }
      await sleep(3000);
    } while (!signal.aborted && (this.live || this.error));
  }
}

// Follows the end of the log unless the user has scrolled up.
const following = {
  onscroll: ({ target }) => {
    target.dataset.detached = target.scrollHeight - target.scrollTop - target.clientHeight > 30;
  },
  hook: element => {
    if (element.dataset.detached !== 'true') element.scrollTop = element.scrollHeight;
  },
};

// Saves the whole log, not only the lines that the view keeps.
async function download(pod) {
  const { container, previous, timestamps } = choice;
  const query = new URLSearchParams({ container, previous, timestamps });
  try {
    const blob = await request(`${objectPath(pod)}/log?${query}`, { accept: '*/*', blob: true });
    const href = URL.createObjectURL(blob);
    const name = `${pod.metadata.name}-${container}${previous ? '-previous' : ''}.log`;
    Object.assign(document.createElement('a'), { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
  } catch (error) {
    toast(`Cannot download the log: ${error.message}`);
  }
}

function controls(pod, names) {
  const set = (name, value) => {
    choice[name] = value;
    render();
  };
  const toggle = (name, text) =>
    h(
      'label',
      h('input', {
        type: 'checkbox',
        checked: choice[name],
        onchange: event => set(name, event.target.checked),
      }),
      text,
    );
  return h(
    'div.toolbar',
    h(
      'label',
      'Container',
      h(
        'select',
        { value: choice.container, onchange: event => set('container', event.target.value) },
        names.map(name => h('option', { value: name }, name)),
      ),
    ),
    toggle('timestamps', 'Timestamps'),
    toggle('previous', 'Previous run'),
    h('span.muted', 'The search box filters the lines.'),
    h('button', { id: 'download', onclick: () => download(pod) }, 'Download'),
  );
}

export function logViewer(pod) {
  const { spec, status, metadata } = pod;
  const names = [
    ...spec.containers,
    ...(spec.initContainers ?? []),
    ...(spec.ephemeralContainers ?? []),
  ].map(container => container.name);
  if (choice.pod !== metadata.uid) {
    const preferred = metadata.annotations?.['kubectl.kubernetes.io/default-container'];
    Object.assign(choice, {
      pod: metadata.uid,
      previous: false,
      container: names.includes(preferred) ? preferred : names[0],
    });
  }
  const { container, previous, timestamps } = choice;
  const run = [
    status.containerStatuses,
    status.initContainerStatuses,
    status.ephemeralContainerStatuses,
  ]
    .flat()
    .find(one => one?.name === container);
  const live = !previous && Boolean(run?.state?.running);
  const query = new URLSearchParams({
    container,
    previous,
    timestamps,
    follow: live,
    tailLines: MAX_LINES,
  });
  const path = `${objectPath(pod)}/log?${query}`;
  const log = use(
    `${path}/${metadata.uid}/${run?.restartCount}/${Object.keys(run?.state ?? {})}`,
    () => new LogStream(path, live),
  );
  const wanted = state.search.trim().toLowerCase();
  const lines = [...log.lines, { id: 'partial', text: log.partial }].filter(
    line => (line.text || line.id !== 'partial') && line.text.toLowerCase().includes(wanted),
  );
  const blank = wanted ? 'No lines match the search.' : 'The log is empty.';
  return h(
    'section.card',
    controls(pod, names),
    log.error &&
      notice(log.error.status === 403 ? 'idle' : 'warn', 'Cannot read the log.', log.error.message),
    h(
      'div.code.log',
      { id: 'log', tabindex: 0, role: 'region', 'aria-label': 'Log', ...following },
      lines.map(line => h('div', { key: line.id }, line.text || ' ')),
      lines.length === 0 && !log.error && h('span.muted', log.loading ? 'Loading…' : blank),
    ),
  );
}
