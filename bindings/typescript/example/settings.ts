/** A controller that gives each namespace with a `team` label a ConfigMap named `settings`. */
import * as k8s from "@kubernetes/client-node";

const RETRY_MS = 100;

/** Starts the controller, and returns the function that stops it. */
export async function startController(config: k8s.KubeConfig): Promise<() => Promise<void>> {
  const core = config.makeApiClient(k8s.CoreV1Api);
  const list = () => core.listNamespace({ labelSelector: "team" });
  const informer = k8s.makeInformer(config, "/api/v1/namespaces", list, "team");
  let stopped = false;

  function retry(step: () => Promise<void>): void {
    setTimeout(() => stopped || step().catch(() => retry(step)), RETRY_MS);
  }

  async function reconcile(namespace: string): Promise<void> {
    const team = informer.get(namespace)?.metadata?.labels?.team;
    if (team === undefined) return;
    const body = { metadata: { name: "settings" }, data: { team } };
    try {
      await core.createNamespacedConfigMap({ namespace, body });
    } catch (error) {
      if (!(error instanceof k8s.ApiException && error.code === 409)) throw error;
      await core.replaceNamespacedConfigMap({ namespace, name: "settings", body });
    }
  }

  function enqueue(namespace: k8s.V1Namespace): void {
    const step = () => reconcile(namespace.metadata!.name!);
    step().catch(() => retry(step));
  }

  informer.on("add", enqueue);
  informer.on("update", enqueue);
  informer.on("error", () => retry(() => informer.start()));
  await informer.start();
  return () => {
    stopped = true;
    return informer.stop();
  };
}
