/** Faults aimed at one client of a cluster. */
import type { Control, Credentials } from "./control.js";

export interface ClientOptions {
  /** How long the client must be silent to count as idle. */
  quietSeconds?: number;
  /** The client's process, if it has its own. It is not idle while that process runs. */
  pid?: number;
  /** Lets stale reads affect every GET and LIST, not only those that allow a cache. */
  cachedReads?: boolean;
}

/** One request, watch event or fault of a client. */
export interface RecordEntry {
  type: "write" | "read" | "watch" | "event" | "fault";
  verb: string;
  resource: string;
  namespace: string;
  name: string;
  /** The HTTP status of the response. */
  code: number;
  text: string;
}

export interface ClientRecord {
  entries: RecordEntry[];
  /** The values for `setFault` that would have taken effect in this history. */
  points: string[];
}

/**
 * A user of the cluster that `settle` waits for, and that faults can be aimed at. Give its
 * kubeconfig to the controller under test, and that of the cluster to the test.
 */
export class Client {
  readonly #control: Control;
  readonly #route: string;

  /** Use `Cluster.client`. */
  constructor(
    control: Control,
    route: string,
    readonly credentials: Credentials,
  ) {
    this.#control = control;
    this.#route = route;
  }

  /** The text of the client's kubeconfig file. */
  get kubeconfig(): string {
    return this.credentials.kubeconfig;
  }

  /** Arms one fault, such as "lost-reply:2", and clears the record. An empty point ends it. */
  async setFault(point: string): Promise<void> {
    await this.#control.request("POST", `${this.#route}/fault`, { point });
  }

  /** Waits until a crash fault has cut the client off, and reports whether one has. */
  async awaitCrash(timeoutSeconds: number): Promise<boolean> {
    const route = `${this.#route}/await-crash`;
    type State = { crashed: boolean };
    return (await this.#control.request<State>("POST", route, { timeoutSeconds })).crashed;
  }

  /**
   * Ends a crash, and makes `settle` wait until the client has opened its watches. Call it before
   * every start of the controller.
   */
  async restart(): Promise<void> {
    await this.#control.request("POST", `${this.#route}/restart`);
  }

  /** Returns the client's history since the last `setFault` or `restore`. */
  record(): Promise<ClientRecord> {
    return this.#control.request("GET", `${this.#route}/record`);
  }
}
