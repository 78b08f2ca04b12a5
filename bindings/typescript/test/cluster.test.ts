import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import * as k8s from "@kubernetes/client-node";
import { startCluster, type ClusterOptions } from "@skiff/test";

const namespace = "default";

function load(kubeconfig: string): k8s.KubeConfig {
  const config = new k8s.KubeConfig();
  config.loadFromString(kubeconfig);
  return config;
}

function create(user: { kubeconfig: string }, name: string) {
  const core = load(user.kubeconfig).makeApiClient(k8s.CoreV1Api);
  return core.createNamespacedConfigMap({ namespace, body: { metadata: { name } } });
}

function running(pid: number): boolean {
  try {
    return !readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z ");
  } catch {
    return false;
  }
}

async function waitForExit(pid: number): Promise<void> {
  for (const deadline = Date.now() + 60_000; running(pid); await sleep(10)) {
    assert.ok(Date.now() < deadline, `the process ${pid} is still running`);
  }
}

/** Starts a Node.js process that starts a cluster, never stops it, and then runs `script`. */
async function spawnOwner(script: string) {
  const source = `import { startCluster } from "@skiff/test";
    const cluster = await startCluster();
    await cluster.settle();
    process.stdout.write(String(cluster.pid));
    ${script}`;
  const owner = spawn(process.execPath, ["--input-type=module", "-e", source]);
  const [pid] = await once(owner.stdout, "data");
  return { owner, pid: Number(pid) };
}

test("clusters are separate, and end when they are disposed", async () => {
  const pids = await Promise.all(
    [1, 2, 3].map(async () => {
      await using cluster = await startCluster();
      await create(cluster, "same-name");
      assert.equal(readFileSync(cluster.kubeconfigPath, "utf8"), cluster.kubeconfig);
      return cluster.pid;
    }),
  );
  assert.deepEqual(pids.filter(running), []);
});

test("a cluster ends with a killed test", async () => {
  const { owner, pid } = await spawnOwner("process.stdin.resume();");
  assert.ok(running(pid));
  owner.kill("SIGKILL");
  await waitForExit(pid);
});

test("a forgotten cluster does not keep Node.js running", async () => {
  const { owner, pid } = await spawnOwner("");
  await waitForExit(owner.pid!);
  await waitForExit(pid);
});

test("a failed start names its cause", async () => {
  await assert.rejects(startCluster({ binary: "/nonexistent/skiff" }), /SKIFF_BINARY/);
  await assert.rejects(startCluster({ binary: "true" }), /printed nothing/);
  await assert.rejects(startCluster({ manifests: ["missing.yaml"] }), /missing\.yaml/);
  await assert.rejects(startCluster({ controllersOff: ["no-such"] }), /no-such/);
});

test("stop reports a cluster that died", async () => {
  const cluster = await startCluster();
  process.kill(cluster.pid, "SIGKILL");
  await assert.rejects(cluster.stop(), /SIGKILL/);
});

test("the options decide whether a Job completes", async () => {
  const cases: [ClusterOptions, number[]][] = [
    [{}, [0, 1]],
    [{ autoComplete: false }, [1, 0]],
    [{ nodes: 0 }, [1, 0]],
    [{ workloadControllers: false }, [0, 0]],
  ];
  for (const [options, activeAndSucceeded] of cases) {
    await using cluster = await startCluster({ clock: "virtual", ...options });
    const batch = load(cluster.kubeconfig).makeApiClient(k8s.BatchV1Api);
    const spec = { restartPolicy: "Never", containers: [{ name: "main", image: "migrate" }] };
    const body = { metadata: { name: "migrate" }, spec: { template: { spec } } };
    await batch.createNamespacedJob({ namespace, body });
    await cluster.advance(3600);
    const { status } = await batch.readNamespacedJob({ namespace, name: "migrate" });
    assert.deepEqual([status?.active ?? 0, status?.succeeded ?? 0], activeAndSucceeded);
  }
});

test("the control API", async () => {
  const seed = 2n ** 64n - 1n;
  await using cluster = await startCluster({ clock: "virtual", seed });
  assert.equal(cluster.seed, seed);
  await cluster.save();
  await cluster.injectFault({ kind: "failWrites", count: 1, name: "settings", error: "Forbidden" });
  await assert.rejects(create(cluster, "settings"), { code: 403 });
  await create(cluster, "settings");
  await cluster.settle();
  await cluster.assertIdle(3600);
  await cluster.restore();
  await create(cluster, "settings");
  await cluster.deleteSaved();
  await assert.rejects(cluster.restore(), { name: "ControlError", code: 404 });
  await assert.rejects(cluster.injectFault({ kind: "flood" }), { code: 400, message: /flood/ });
  assert.ok("scheduler" in (await cluster.inspect()));
});

test("faults affect one client", async () => {
  await using cluster = await startCluster();
  const client = await cluster.client("operator");
  await client.setFault("lost-reply:1");
  await create(cluster, "bystander");
  await assert.rejects(create(client, "lost"), { code: 504 });
  await assert.rejects(create(cluster, "lost"), { code: 409 });
  const { entries } = await client.record();
  assert.ok(entries.some((entry) => entry.type === "write" && entry.name === "lost"));

  await client.setFault("crash:1");
  create(client, "unanswered").catch(() => {});
  assert.ok(await client.awaitCrash(60));
  await client.restart();
  await assert.rejects(create(client, "unanswered"), { code: 409 });
});
