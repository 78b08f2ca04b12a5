import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import * as k8s from "@kubernetes/client-node";
import { startCluster } from "@skiff/test";

import { startController } from "./settings.js";

const SHOP = { metadata: { name: "shop", labels: { team: "sales" } } };

function load(kubeconfig: string): k8s.KubeConfig {
  const config = new k8s.KubeConfig();
  config.loadFromString(kubeconfig);
  return config;
}

async function start(t: TestContext) {
  const cluster = await startCluster();
  const controller = await cluster.client("settings");
  t.after(await startController(load(controller.kubeconfig)));
  t.after(() => cluster.stop());
  return { cluster, controller, core: load(cluster.kubeconfig).makeApiClient(k8s.CoreV1Api) };
}

async function waitForTeam(core: k8s.CoreV1Api, team: string): Promise<void> {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(10)) {
    const { items } = await core.listNamespacedConfigMap({ namespace: "shop" });
    if (items.some((item) => item.data?.team === team)) return;
  }
  assert.fail(`no settings for the team ${team}`);
}

test("the settings follow the namespace's label", async (t) => {
  const { core } = await start(t);
  await core.createNamespace({ body: SHOP });
  await waitForTeam(core, "sales");
  const body = [{ op: "replace", path: "/metadata/labels/team", value: "support" }];
  await core.patchNamespace({ name: "shop", body });
  await waitForTeam(core, "support");
});

test("failed writes are retried", async (t) => {
  const { cluster, core } = await start(t);
  await cluster.injectFault({ kind: "failWrites", count: 2, name: "settings" });
  await core.createNamespace({ body: SHOP });
  await waitForTeam(core, "sales");
});

test("the informer lists again after its watch has expired", async (t) => {
  const { cluster, controller, core } = await start(t);
  await cluster.settle();
  await controller.setFault("expired-watch:namespaces:1");
  await core.createNamespace({ body: SHOP });
  await waitForTeam(core, "sales");
  const { entries } = await controller.record();
  assert.ok(entries.some((entry) => entry.type === "fault"));
});
