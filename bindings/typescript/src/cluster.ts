/** A cluster for one test. */
import { Client, type ClientOptions } from "./client.js";
import { Control, type Credentials } from "./control.js";
import { ClusterProcess, type ClusterOptions, type Ready } from "./process.js";

/** A fault of the cluster, such as `{ kind: "killNode", node: "node-0" }`. */
export interface Fault {
  kind: string;
  [field: string]: string | number | boolean;
}

/**
 * Starts a cluster in a child process that keeps everything in memory. It ends at `stop`, or else
 * with this process, even if that is killed.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const child = new ClusterProcess(options);
  return new Cluster(child, await child.ready());
}

/** A running cluster. A method rejects with a `ControlError` if the server rejects its request. */
export class Cluster {
  /** The credentials of an administrator. */
  readonly credentials: Credentials;
  /** The text of their kubeconfig file, for `KubeConfig.loadFromString`. */
  readonly kubeconfig: string;
  /** A value for $KUBECONFIG. The file exists until the cluster ends. */
  readonly kubeconfigPath: string;
  /** The cluster's process ID. */
  readonly pid: number;
  /** The option `seed` that repeats this cluster. It is 0 on a real clock. */
  readonly seed: bigint;
  readonly #child: ClusterProcess;
  readonly #control: Control;

  /** Use `startCluster`. */
  constructor(child: ClusterProcess, { kubeconfigPath, pid, seed, ...credentials }: Ready) {
    this.credentials = credentials;
    this.kubeconfig = credentials.kubeconfig;
    this.kubeconfigPath = kubeconfigPath;
    this.pid = pid;
    this.seed = BigInt(seed);
    this.#child = child;
    this.#control = new Control(credentials);
  }

  /** Calls a route of the test control API, such as "/inspect". */
  request<T = unknown>(method: string, route: string, body?: object): Promise<T> {
    return this.#control.request(method, route, body);
  }

  /** Moves a virtual clock, and runs everything that is due in that time. */
  async advance(seconds: number): Promise<void> {
    await this.request("POST", "/advance", { seconds });
  }

  /** Waits until the cluster and every `Client` are idle. */
  async settle(timeoutSeconds = 60): Promise<void> {
    await this.request("POST", "/settle", { timeoutSeconds });
  }

  /** Rejects if anything is written or reconciled in that time. */
  async assertIdle(seconds: number): Promise<void> {
    await this.request("POST", "/assert-idle", { seconds });
  }

  /** Stores the state of the cluster under a name. */
  async save(name = "default"): Promise<void> {
    await this.request("POST", "/save", { name });
  }

  /** Returns to a saved state. Revisions go back, so restart a controller that has a cache. */
  async restore(name = "default"): Promise<void> {
    await this.request("POST", "/restore", { name });
  }

  /** Frees a saved state. */
  async deleteSaved(name = "default"): Promise<void> {
    await this.request("DELETE", `/saved/${encodeURIComponent(name)}`);
  }

  /** Reports the controllers' queues and the reasons for pending pods. */
  inspect(): Promise<Record<string, unknown>> {
    return this.request("GET", "/inspect");
  }

  /** Applies a fault to the cluster. */
  async injectFault(fault: Fault): Promise<void> {
    await this.request("POST", "/faults", fault);
  }

  /** Registers a client under a name. */
  async client(name: string, options: ClientOptions = {}): Promise<Client> {
    const route = `/clients/${encodeURIComponent(name)}`;
    return new Client(this.#control, route, await this.request("PUT", route, options));
  }

  /** Ends the cluster and waits for its process. Rejects if that process failed. */
  stop(): Promise<void> {
    this.#control.close();
    return this.#child.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
