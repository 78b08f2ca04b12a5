// The frame around every view: navigation, the namespace filter, search and keyboard shortcuts.
import { request, session } from './lib/api.js';
import { render } from './lib/render.js';
import { connectionError, watch } from './lib/sources.js';
import { currentRoute, setNamespace, state, toggleTheme } from './lib/state.js';
import { h } from './ui/dom.js';
import { icon } from './ui/icons.js';
import { empty, notice } from './ui/parts.js';
import { autoscalerPage, autoscalersPage } from './views/autoscalers.js';
import { eventsPage } from './views/events.js';
import { cronJobPage, jobPage, jobsPage } from './views/jobs.js';
import { membersPage } from './views/members.js';
import { ingressPage, networkPage, servicePage } from './views/network.js';
import { nodePage, nodesPage } from './views/nodes.js';
import { overviewPage } from './views/overview.js';
import { podPage } from './views/pod.js';
import { podsPage } from './views/pods.js';
import { queuePage, queuesPage } from './views/queues.js';
import { createPage, resourcePage, resourcesPage } from './views/resources.js';
import { searchPage } from './views/search.js';
import { claimPage, storagePage } from './views/storage.js';
import { workloadPage } from './views/workload.js';
import { workloadsPage } from './views/workloads.js';

// `key` follows "g" as a shortcut. `details` has the page of one object, by resource.
const SECTIONS = [
  { id: 'overview', title: 'Overview', key: 'o', page: overviewPage },
  { id: 'nodes', title: 'Nodes', key: 'n', page: nodesPage, details: { nodes: nodePage } },
  {
    id: 'workloads',
    title: 'Workloads',
    key: 'w',
    page: workloadsPage,
    details: {
      deployments: workloadPage,
      statefulsets: workloadPage,
      daemonsets: workloadPage,
      replicasets: workloadPage,
      replicationcontrollers: workloadPage,
    },
  },
  { id: 'pods', title: 'Pods', key: 'p', page: podsPage, details: { pods: podPage } },
  {
    id: 'autoscalers',
    title: 'Autoscalers',
    key: 'a',
    page: autoscalersPage,
    details: { horizontalpodautoscalers: autoscalerPage },
  },
  {
    id: 'jobs',
    title: 'Jobs',
    key: 'j',
    page: jobsPage,
    details: { jobs: jobPage, cronjobs: cronJobPage },
  },
  { id: 'queues', title: 'Queues', key: 'q', page: queuesPage, details: { queues: queuePage } },
  {
    id: 'network',
    title: 'Network',
    key: 's',
    page: networkPage,
    details: { services: servicePage, ingresses: ingressPage },
  },
  {
    id: 'storage',
    title: 'Storage',
    key: 'v',
    page: storagePage,
    details: { persistentvolumeclaims: claimPage },
  },
  { id: 'events', title: 'Events', key: 'e', page: eventsPage },
  { id: 'members', title: 'Members', key: 'm', page: membersPage },
  { id: 'resources', title: 'Resources', key: 'r', page: resourcesPage },
  { id: 'create', title: 'Create', key: 'c', page: createPage },
];

function namespaceFilter() {
  const namespaces = watch('namespaces');
  const common = {
    id: 'namespace',
    'aria-label': 'Namespace',
    value: state.namespace,
    onchange: event => setNamespace(event.target.value.trim()),
  };
  if (namespaces.error?.status === 403) {
    // The typed text must survive renders until it is confirmed.
    return h('input', {
      ...common,
      value: undefined,
      placeholder: 'All namespaces',
      hook: input => {
        if (document.activeElement !== input) input.value = state.namespace;
      },
    });
  }
  const names = new Set([state.namespace, ...namespaces.items.map(one => one.metadata.name)]);
  names.delete('');
  return h(
    'select',
    common,
    h('option', { value: '' }, 'All namespaces'),
    [...names].sort().map(name => h('option', { key: name, value: name }, name)),
  );
}

async function signOut() {
  await request('/session', { method: 'DELETE' }).catch(() => {});
  session.token = '';
  sessionStorage.clear();
  location.reload();
}

function topBar() {
  const offline = connectionError();
  const other = state.theme === 'dark' ? 'light' : 'dark';
  return h(
    'header.top',
    namespaceFilter(),
    h(
      'label.search',
      icon('search'),
      h('input', {
        id: 'search',
        type: 'search',
        'aria-label': 'Search',
        value: state.search,
        placeholder: 'Search names, labels, status',
        autocomplete: 'off',
        oninput: event => {
          state.search = event.target.value;
          render();
        },
      }),
      h('kbd', '/'),
    ),
    h('span.live', { class: offline && 'offline' }, offline ? 'Reconnecting' : 'Live'),
    h(
      'button.icon',
      {
        id: 'theme',
        onclick: toggleTheme,
        title: `Use the ${other} theme`,
        'aria-label': `Use the ${other} theme`,
      },
      icon(other),
    ),
  );
}

function sideBar(current) {
  return h(
    'nav.side',
    { 'aria-label': 'Sections' },
    h('div.brand', h('img', { src: 'logo.svg', alt: '', width: 28, height: 28 }), 'Skiff'),
    SECTIONS.map(section =>
      h(
        'a',
        {
          href: `#/${section.id}`,
          title: `g ${section.key}`,
          'aria-current': section === current && 'page',
        },
        icon(section.id),
        section.title,
      ),
    ),
    h(
      'div.account',
      h('strong', { id: 'user' }, state.user),
      h('span.muted', state.connection.server.replace(/^https?:\/\//, '')),
      h('button.link', { onclick: signOut }, 'Sign out'),
    ),
  );
}

function content(section, route) {
  if (!section) return empty('There is no such page.');
  // List pages and logs filter themselves. Elsewhere a search covers the whole cluster.
  // A search must not end a terminal session.
  const filters = route.name
    ? ['logs', 'terminal'].includes(route.tab)
    : !['overview', 'create'].includes(section.id);
  if (state.search.trim() && !filters) return searchPage();
  return route.name ? (section.details?.[route.page] ?? resourcePage)(route) : section.page(route);
}

export function shell() {
  const route = currentRoute();
  const withId = id => SECTIONS.find(one => one.id === id);
  const section = route.name
    ? (SECTIONS.find(one => Object.hasOwn(one.details ?? {}, route.page)) ?? withId('resources'))
    : withId(route.page);
  document.title = `${route.name || section?.title || 'Not found'} · Skiff`;
  const page = content(section, route);
  const offline = connectionError();
  return h(
    'div.shell',
    h('button.skip', { onclick: () => document.querySelector('main').focus() }, 'Skip to content'),
    sideBar(section),
    topBar(),
    h(
      'main',
      { tabindex: -1 },
      offline &&
        notice(
          'bad',
          'The connection is lost. The data below may be out of date.',
          offline.message,
        ),
      h('div.page', { key: `${route.page}/${route.namespace}/${route.name}` }, page),
    ),
  );
}

export function installShortcuts() {
  let previous = '';
  addEventListener('keydown', event => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.target.closest('input, select, textarea, dialog')) return;
    const section = previous === 'g' && SECTIONS.find(one => one.key === event.key);
    previous = event.key;
    if (section) location.hash = `#/${section.id}`;
    if (event.key === '/') {
      event.preventDefault();
      document.getElementById('search').select();
    }
  });
  addEventListener('hashchange', () => {
    state.search = '';
    render();
    // The link that had the focus may be gone with its page.
    if (document.activeElement === document.body) {
      document.querySelector('main').focus({ preventScroll: true });
    }
    scrollTo(0, 0);
  });
}
