// Requests to the Kubernetes API, through the server that served this page.

// localStorage is private to this host and port, which a cookie is not.
export const session = {
  get token() {
    return localStorage.getItem('session') ?? '';
  },
  set token(value) {
    localStorage.setItem('session', value);
  },
};

// `status` is the HTTP status, or 0 if there was no response.
export class ApiError extends Error {
  constructor(status, body) {
    let message = body.trim() || `HTTP status ${status}`;
    try {
      message = JSON.parse(body).message ?? message;
    } catch {
      /* The body is plain text. */
    }
    super(message);
    this.status = status;
  }
}

const unreachable = () =>
  new ApiError(0, 'The dashboard server does not answer. Is "skiff dashboard" still running?');

// The request's body is `body` as JSON, or `text`. The result is parsed if JSON is accepted, with
// `reviver`. Otherwise it is text, or a Blob with the option `blob`.
export async function request(path, options = {}) {
  const { method = 'GET', type = 'application/json', accept = 'application/json' } = options;
  const body = options.text ?? JSON.stringify(options.body);
  const headers = { Authorization: `Bearer ${options.token ?? session.token}`, Accept: accept };
  if (body !== undefined) headers['Content-Type'] = type;
  let response, content;
  try {
    response = await fetch(path, { method, headers, body });
    content = await (options.blob && response.ok ? response.blob() : response.text());
  } catch {
    throw unreachable();
  }
  if (!response.ok) throw new ApiError(response.status, content);
  return accept.startsWith('application/json') ? JSON.parse(content, options.reviver) : content;
}

export const mergePatch = (path, body) =>
  request(path, { method: 'PATCH', type: 'application/merge-patch+json', body });

export function openSocket(path) {
  const url = `${location.origin.replace(/^http/, 'ws')}${path}`;
  const socket = new WebSocket(url, `session.${session.token}`);
  socket.binaryType = 'arraybuffer';
  return socket;
}

// Calls onLines with the complete lines of a streamed response, and with none when it starts.
// Resolves when the response ends. The first message of the WebSocket is the HTTP status.
export function streamLines(path, signal, onLines) {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return resolve();
    const socket = openSocket(path);
    const decoder = new TextDecoder();
    const close = () => socket.close();
    let status = 0;
    let rest = '';
    signal.addEventListener('abort', close);
    socket.onmessage = ({ data }) => {
      const text = decoder.decode(data, { stream: true });
      if (status === 0) status = Number(text);
      else rest += text;
      if (status !== 200) return;
      const lines = rest.split('\n');
      rest = lines.pop();
      onLines(lines, rest);
    };
    socket.onclose = () => {
      signal.removeEventListener('abort', close);
      if (status === 200) resolve();
      else reject(status === 0 ? unreachable() : new ApiError(status, rest));
    };
  });
}

export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));
