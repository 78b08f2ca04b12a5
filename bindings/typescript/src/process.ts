/** The child process `skiff test start`. */
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";

import type { Credentials } from "./control.js";

/** Limits the wait for the cluster to start, and to exit. */
const PROCESS_TIMEOUT_MS = 60_000;

export interface ClusterOptions {
  /** The skiff program. The default is $SKIFF_BINARY, or else skiff on $PATH. */
  binary?: string;
  /** Files or directories, such as those of CRDs, that are applied at the start. */
  manifests?: string[];
  /** The number of simulated nodes. The default is 1. */
  nodes?: number;
  /** A virtual clock moves only in `advance`, `settle` and `assertIdle`. */
  clock?: "real" | "virtual";
  /** Determines the UIDs and generated names on a virtual clock. The default is random. */
  seed?: bigint | number;
  /** Built-in controllers that do not run, such as "garbage-collector". */
  controllersOff?: string[];
  /** With false, the status of Deployments, Jobs and the like is left to the test. */
  workloadControllers?: boolean;
  /** With false, simulated init containers and Jobs run until they are stopped. */
  autoComplete?: boolean;
  /** Further options of `skiff test start`, such as "--auto-advance". */
  args?: string[];
}

/** The line that the program prints when the cluster is ready. */
export interface Ready extends Credentials {
  kubeconfigPath: string;
  pid: number;
  seed: string;
}

function commandLine(options: ClusterOptions): string[] {
  const args = ["test", "start", "--watch-stdin"];
  for (const manifest of options.manifests ?? []) args.push("-f", manifest);
  for (const name of ["nodes", "clock", "seed"] as const) {
    if (options[name] !== undefined) args.push(`--${name}`, String(options[name]));
  }
  if (options.controllersOff?.length) {
    args.push("--controllers-off", options.controllersOff.join(","));
  }
  if (options.workloadControllers === false) args.push("--no-workload-controllers");
  if (options.autoComplete !== false) args.push("--auto-complete");
  return [...args, ...(options.args ?? [])];
}

/** The cluster exits at the end of its input, so also when the kernel closes that pipe. */
export class ClusterProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  /** Resolves when the process has ended: to an error, unless it succeeded. */
  readonly #ended: Promise<Error | undefined>;

  constructor(options: ClusterOptions) {
    const binary = options.binary || process.env.SKIFF_BINARY || "skiff";
    const child = (this.#child = spawn(binary, commandLine(options)));
    let stderr = "";
    this.#ended = new Promise((resolve) => {
      child.on("error", (error) =>
        resolve(new Error(`start skiff: ${error.message}; install Skiff or set SKIFF_BINARY`)),
      );
      child.on("close", (code, signal) => {
        const message = `${binary} ended with ${signal ?? `status ${code}`}: ${stderr.trim()}`;
        resolve(code === 0 ? undefined : new Error(message));
      });
    });
    child.stderr.setEncoding("utf8").on("data", (text) => (stderr += text));
  }

  /** Waits until the cluster serves. From then on it does not keep Node.js running. */
  async ready(): Promise<Ready> {
    const child = this.#child;
    const line = new Promise<string>((resolve) => {
      createInterface(child.stdout).once("line", resolve);
    });
    try {
      const first = await this.#killIfSlow(Promise.race([line, this.#ended]));
      if (typeof first !== "string") throw new Error("`skiff test start` printed nothing");
      const ready: Ready = JSON.parse(first);
      child.unref();
      for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Socket).unref();
      return ready;
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Ends the process and waits for it. Rejects if the process failed. */
  async stop(): Promise<void> {
    this.#child.stdin.destroy();
    const error = await this.#killIfSlow(this.#ended);
    if (error) throw error;
  }

  async #killIfSlow<T>(promise: Promise<T>): Promise<T> {
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), PROCESS_TIMEOUT_MS);
    try {
      return await promise;
    } finally {
      clearTimeout(timer);
    }
  }
}
