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
        h('pre', 'skiff dashboard'),
        h(
          'p.muted',
          'This command prints a login link. If it is already running, press Enter there.',
        ),
      ),
    ),
  );
}

async function signIn() {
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
  } catch (error) {
    return showSignedOut(error.message);
  }
  await identify();
  installShortcuts();
  setRenderer(() => {
    recordHistory();
    patch(root, shell());
  });
  setInterval(recordHistory, SAMPLE_MS); // A hidden tab does not render.
}

start();
