// A shell in a container, over the exec subresource.
import { ApiError, openSocket } from '../lib/api.js';
import { render, renderSoon } from '../lib/render.js';
import { objectPath } from '../lib/resources.js';
import { may } from '../lib/sources.js';
import { fitTerminal, openTerminal } from '../lib/xterm.js';
import { actionButton } from './dialog.js';
import { h } from './dom.js';
import { badge, notice } from './parts.js';

const [STDIN, STDOUT, STDERR, REPORT, RESIZE] = [0, 1, 2, 3, 4]; // The channels of the protocol.
const MAX_MESSAGE_BYTES = 32768;
const MAX_PENDING = 2 ** 20; // Characters; more than the terminal's history usually holds.
const SHELL = [
  'sh',
  '-c',
  'export TERM=xterm-256color; command -v bash >/dev/null && exec bash; exec sh',
];
const choice = { pod: '', container: '', command: '' };
let current = null;

class Session {
  status = { text: 'Connecting', tone: 'warn' };
  error = '';
  #socket = null;
  #terminal = null;
  #observer = null;
  #closed = false;
  #pending = '';
  #timer = null;

  async start(element, path) {
    const terminal = await openTerminal(element, text => this.#send(STDIN, text));
    if (this.#closed) return terminal.dispose();
    this.#terminal = element.terminal = terminal;
    this.#observer = new ResizeObserver(() => this.#resize(element));
    this.#observer.observe(element);
    const decoder = new TextDecoder();
    let [httpStatus, report] = [0, ''];
    this.#socket = openSocket(path);
    this.#socket.onmessage = ({ data }) => {
      const bytes = new Uint8Array(data);
      const text = from => new TextDecoder().decode(bytes.subarray(from));
      if (httpStatus === 0) {
        httpStatus = Number(text(0));
        if (httpStatus !== 101) return;
        this.status = { text: 'Connected', tone: 'good' };
        this.#resize(element);
        terminal.focus();
        renderSoon();
      } else if (httpStatus !== 101) report += text(0);
      else if (bytes[0] === REPORT) report += text(1);
      else if (bytes[0] === STDOUT || bytes[0] === STDERR) {
        this.#write(decoder.decode(bytes.subarray(1), { stream: true }));
      }
    };
    this.#socket.onclose = () => this.#end(httpStatus, report);
  }

  // A browser cannot pause a WebSocket. If output comes faster than it is drawn, the oldest part is
  // dropped, so that memory is bounded and Ctrl-C takes effect at once.
  #write(text) {
    this.#pending += text;
    if (this.#pending.length > 2 * MAX_PENDING) this.#pending = this.#pending.slice(-MAX_PENDING);
    this.#timer ??= setTimeout(() => {
      this.#terminal.write(this.#pending);
      this.#pending = '';
      this.#timer = null;
    }, 10);
  }

  #end(httpStatus, report) {
    if (!report) return this.fail('The connection ended before the command did.');
    if (httpStatus !== 101) return this.fail(new ApiError(httpStatus, report).message);
    const { status, message, details } = JSON.parse(report);
    const exit = details?.causes?.find(one => one.reason === 'ExitCode')?.message;
    if (status !== 'Success' && !exit) return this.fail(message);
    this.status = { text: `Exited with code ${exit ?? 0}`, tone: 'idle' };
    renderSoon();
  }

  fail(message) {
    Object.assign(this, { status: { text: 'Disconnected', tone: 'bad' }, error: message });
    renderSoon();
  }

  #send(channel, text) {
    if (this.#socket?.readyState !== WebSocket.OPEN) return;
    const bytes = new TextEncoder().encode(text);
    for (let start = 0; start < bytes.length; start += MAX_MESSAGE_BYTES) {
      this.#socket.send(
        Uint8Array.from([channel, ...bytes.subarray(start, start + MAX_MESSAGE_BYTES)]),
      );
    }
  }

  #resize(element) {
    fitTerminal(this.#terminal, element);
    this.#send(RESIZE, JSON.stringify({ Width: this.#terminal.cols, Height: this.#terminal.rows }));
  }

  close() {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#observer?.disconnect();
    if (this.#socket) this.#socket.onmessage = null;
    this.#socket?.close();
    this.#terminal?.dispose();
  }
}

function connect(pod) {
  const words = choice.command.split(/\s+/).filter(Boolean);
  const query = new URLSearchParams({ container: choice.container, stdin: 1, stdout: 1, tty: 1 });
  for (const word of words.length > 0 ? words : SHELL) query.append('command', word);
  const element = document.getElementById('terminal');
  current?.close();
  element.replaceChildren();
  const session = (current = new Session());
  session
    .start(element, `${objectPath(pod)}/exec?${query}`)
    .catch(error => session.fail(error.message));
  render();
}

export function terminalTab(pod) {
  const { metadata, status } = pod;
  const running = [
    status.containerStatuses,
    status.initContainerStatuses,
    status.ephemeralContainerStatuses,
  ]
    .flat()
    .filter(one => one?.state?.running)
    .map(one => one.name);
  if (choice.pod !== metadata.uid) {
    const container = metadata.annotations?.['kubectl.kubernetes.io/default-container'];
    Object.assign(choice, { pod: metadata.uid, command: '', container });
  }
  if (!running.includes(choice.container)) choice.container = running[0] ?? '';
  const obstacle =
    (running.length === 0 && 'No container of this pod is running.') ||
    (!may('create', 'pods', metadata.namespace, 'exec', metadata.name) &&
      'You do not have permission to run commands in this pod.');
  const bind = name => ({
    value: choice[name],
    oninput: event => (choice[name] = event.target.value),
  });
  return h(
    'section.card',
    h(
      'div.toolbar',
      h(
        'label',
        'Container',
        h(
          'select',
          bind('container'),
          running.map(name => h('option', { value: name }, name)),
        ),
      ),
      h(
        'label',
        'Command',
        h('input', { ...bind('command'), id: 'command', placeholder: 'bash, or else sh' }),
      ),
      actionButton(current ? 'Reconnect' : 'Connect', 'Connect', obstacle, () => connect(pod)),
      current && h('span', { id: 'terminal-status', role: 'status' }, badge(current.status)),
      h('span.muted', obstacle || 'Leaving this tab ends the session.'),
    ),
    current?.error && notice('bad', 'The terminal failed.', current.error),
    h(
      'div.terminal-frame',
      h('div', {
        id: 'terminal',
        cleanup: () => {
          current?.close();
          current = null;
        },
      }),
    ),
  );
}
