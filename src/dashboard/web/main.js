// Signs in, then starts the application.
import { request, session } from './lib/api.js';
import { recordAutoscalers } from './lib/autoscalers.js';
import { setRenderer } from './lib/render.js';
import { state } from './lib/state.js';
import { recordNodeUsage } from './lib/usage.js';
import { shell, installShortcuts } from './shell.js';
import { h, patch } from './ui/dom.js';

const root = document.getElementById('app');
const SAMPLE_MS = 2000;
const SESSION_CHECK_MS = 3000;
let provider = {}; // Has `issuer` and `url` if users sign in by OIDC.

async function goToProvider() {
  // The attempt is stored for one origin, and the provider returns to that of `url`.
  if (location.origin !== provider.url) return location.assign(provider.url);
  try {
    const { url, attempt } = await request('/sign-in', { method: 'POST' });
    sessionStorage.setItem('sign-in', JSON.stringify({ attempt, page: location.hash }));
    location.assign(url);
  } catch (error) {
    showSignedOut(error.message);
  }
}

async function returnFromProvider() {
  const answer = new URLSearchParams(location.search);
  const { attempt, page } = JSON.parse(sessionStorage.getItem('sign-in') ?? '{}');
  sessionStorage.removeItem('sign-in');
  history.replaceState(null, '', `/${page || '#/'}`);
  if (attempt && answer.has('error')) {
    throw new Error(`The sign-in failed: ${answer.get('error_description') ?? answer.get('error')}`);
  }
  const body = { attempt, state: answer.get('state'), code: answer.get('code') };
  session.token = (await request('/session', { method: 'POST', body })).session;
}

// A provider's token can be valid and yet break a rule of the cluster.
async function checkAccepted() {
  const error = await request('/version').then(
    () => null,
    failure => failure,
  );
  if (error?.status !== 401) return;
  await request('/session', { method: 'DELETE' });
  throw new Error('The cluster does not accept this account. Ask its administrator.');
}

// Reloads only once, because the user may decline in order to copy unsaved text.
function reloadWhenSignedOut() {
  const timer = setInterval(async () => {
    const answer = await request('/session').catch(error => error);
    if (answer.status !== 401) return;
    clearInterval(timer);
    location.reload();
  }, SESSION_CHECK_MS);
}

function signInHelp() {
  if (provider.issuer) {
    const label = `Sign in with ${new URL(provider.issuer).host}`;
    return [h('button.primary', { id: 'sign-in', onclick: goToProvider }, label)];
  }
  return [
    h('pre', 'skiff dashboard'),
    h('p.muted', 'This command prints a login link. If it is already running, press Enter there.'),
  ];
}

function showSignedOut(reason) {
  document.title = 'Sign in · Skiff';
  patch(
    root,
    h(
      'main.signed-out',
      h(
        'div.card',
        h('img', { src: 'logo.svg', alt: '', width: 44, height: 44 }),
        h('h1', 'Sign in to Skiff'),
        h('p', reason),
        ...signInHelp(),
      ),
    ),
  );
}

async function signIn() {
  provider = await request('/sign-in');
  if (provider.issuer && location.pathname === '/callback') await returnFromProvider();
  const token = location.hash.match(/^#login=(.*)/)?.[1];
  if (token !== undefined) {
    history.replaceState(null, '', '#/');
    try {
      session.token = (await request('/session', { method: 'POST', token })).session;
    } catch (error) {
      // A browser that is still signed in may open its used link again.
      return request('/session').catch(() => {
        throw error;
      });
    }
  }
  return request('/session').catch(error => {
    throw error.status === 401 ? new Error('You are not signed in.') : error;
  });
}

// Finds the user's name, and starts in the context's namespace if the user cannot see all of them.
async function identify() {
  const post = (path, body) => request(path, { method: 'POST', body }).catch(() => null);
  const [user, access] = await Promise.all([
    post('/apis/authentication.k8s.io/v1/selfsubjectreviews', {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'SelfSubjectReview',
    }),
    post('/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', {
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SelfSubjectAccessReview',
      spec: { resourceAttributes: { verb: 'list', resource: 'pods' } },
    }),
  ]);
  state.user = user?.status.userInfo.username ?? '';
  if (access && !access.status.allowed) state.namespace ||= state.connection.namespace;
}

function recordHistory() {
  recordNodeUsage();
  recordAutoscalers();
}

async function start() {
  addEventListener('hashchange', () => location.hash.startsWith('#login=') && location.reload());
  addEventListener('storage', event => event.key === 'session' && location.reload());
  try {
    state.connection = await signIn();
    if (provider.issuer) await checkAccepted();
  } catch (error) {
    return showSignedOut(error.message);
  }
  if (provider.issuer) reloadWhenSignedOut();
  await identify();
  installShortcuts();
  setRenderer(() => {
    recordHistory();
    patch(root, shell());
  });
  setInterval(recordHistory, SAMPLE_MS); // A hidden tab does not render.
}

start();
