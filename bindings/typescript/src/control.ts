/** Requests to the test control API. */
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { text } from "node:stream/consumers";

/** Gives one user access to a cluster. */
export interface Credentials {
  readonly url: string;
  /** The text of a kubeconfig file, for `KubeConfig.loadFromString`. */
  readonly kubeconfig: string;
  /** This field and the next two are in PEM. */
  readonly certificateAuthority: string;
  readonly clientCertificate: string;
  readonly clientKey: string;
}

/** The server rejected a request. */
export class ControlError extends Error {
  override readonly name = "ControlError";

  /** `code` is the HTTP status. */
  constructor(
    readonly code: number,
    message: string,
  ) {
    super(message);
  }
}

function statusMessage(body: string): string {
  try {
    return JSON.parse(body).message ?? body;
  } catch {
    return body;
  }
}

export class Control {
  readonly #base: string;
  readonly #agent: Agent;

  constructor(credentials: Credentials) {
    this.#base = `${credentials.url}/skiff/test/v1`;
    this.#agent = new Agent({
      keepAlive: true,
      ca: credentials.certificateAuthority,
      cert: credentials.clientCertificate,
      key: credentials.clientKey,
    });
  }

  async request<T>(method: string, route: string, body?: object): Promise<T> {
    const content = body === undefined ? "" : JSON.stringify(body);
    const headers = {
      "Content-Type": "application/json",
      "Content-Length": Buffer.byteLength(content),
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.#base + route, { method, headers, agent: this.#agent }, resolve)
        .on("error", reject)
        .end(content);
    });
    const answer = await text(response);
    if (response.statusCode === 200) return JSON.parse(answer);
    const message = `${method} ${route}: ${statusMessage(answer)}`;
    throw new ControlError(response.statusCode ?? 0, message);
  }

  close(): void {
    this.#agent.destroy();
  }
}
