import { execFileSync } from "node:child_process";
import { appendFileSync, cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { checkStart, VERSION } from "@ringtide/common";
import { readConfigFiles } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { find, portOf, resourcesOf } from "../../machine/kubernetes/resources.ts";
import { MANIFESTS, VERSIONS } from "../../machine/kubernetes/tools.ts";
import { PROJECT, temporaryDirectory } from "../../support/scripts.ts";

/* Checks that the manifests are consistent with the product and with each other. Needs no Kubernetes tools. */

const BASE = `${MANIFESTS}/base`;
const MIB = 1024 * 1024;
const read = (path: string) => readFileSync(path, "utf8");

const kustomization = parse(read(`${BASE}/kustomization.yaml`)) as {
  readonly resources: readonly string[];
  readonly images: readonly { readonly newTag: string }[];
};
const all = kustomization.resources.flatMap((file) => resourcesOf(read(`${BASE}/${file}`)));
const nodes = find(all, "StatefulSet", "ringtide").spec;
const backup = find(all, "CronJob", "ringtide-backup").spec.jobTemplate.spec.template;
const [container] = nodes.template.spec.containers;

/** Runs configure.sh as a pod with this name, and returns its role and the configuration that the node reads. */
function configure(pod: string, others: Readonly<Record<string, string>> = {}) {
  const home = temporaryDirectory();
  onTestFinished(() => rmSync(home, { recursive: true }));
  writeFileSync(`${home}/internal-secret`, "a%s\\n=b\r\n");
  const env = { ...process.env, POD_NAME: pod, POD_NAMESPACE: "plant", SETTINGS: BASE, SECRETS: home, ...others };
  const script = '. "$SETTINGS/configure.sh"; printf %s "$role"';
  const role = execFileSync("sh", ["-euc", script], { cwd: home, env, encoding: "utf8" });
  return { role, ...readConfigFiles({ directory: `${home}/conf`, flags: {} }) };
}

it.each([
  ["ringtide-0", "seed"],
  ["ringtide-2", "seed"],
  ["ringtide-3", "added"],
  ["ringtide-10", "added"],
])("pod %s is %s, with a configuration that starts a node", async (pod, wanted) => {
  const { role, config, warnings } = configure(pod);
  const nameOf = (name: string) => `${name}.${nodes.serviceName}.plant.svc`;
  expect({ role, warnings }).toEqual({ role: wanted, warnings: [] });
  expect(config).toMatchObject({ clusterRpcIp: nameOf(pod), bindAddress: "0.0.0.0", internalSecret: "a%s\\n=b" });
  expect(config.seedNodes.map(({ host }) => host)).toEqual([0, 1, 2].map((seed) => nameOf(`ringtide-${seed}`)));
  const mode = role === "seed" ? "seed" : "add";
  await expect(checkStart(config, { mode, firstFormation: true, resolves: async () => true })).resolves.toBeUndefined();
});

it("only the pod named in REPLACED_POD replaces a lost node", () => {
  const roles = ["ringtide-1", "ringtide-11"].map((pod) => configure(pod, { REPLACED_POD: "ringtide-1" }).role);
  expect(roles).toEqual(["replaced", "added"]);
});

it("a pod's location is its zone, unless locations.properties names the pod", () => {
  const settings = temporaryDirectory();
  onTestFinished(() => rmSync(settings, { recursive: true }));
  cpSync(BASE, settings, { recursive: true });
  appendFileSync(`${settings}/locations.properties`, "ringtide-10 = hall/rack2\r\n");
  const locationOf = (pod: string, zone: string) =>
    configure(pod, { SETTINGS: settings, POD_ZONE: zone }).config.location;
  expect(locationOf("ringtide-0", "")).toBe("");
  expect(locationOf("ringtide-1", "eu-central-1b")).toBe("eu-central-1b");
  expect(locationOf("ringtide-10", "eu-central-1b")).toBe("hall/rack2");
  appendFileSync(`${settings}/ringtide-cluster.properties`, "location=plant\n");
  expect(locationOf("ringtide-1", "eu-central-1b")).toBe("plant");
});

it("ports, probes, memory and the grace period match the node's configuration", () => {
  const { config } = configure("ringtide-0");
  const probes = [container.livenessProbe, container.readinessProbe].map((probe) => probe?.httpGet);
  expect(probes.map((probe) => `${portOf(container, probe?.port)}${probe?.path}`)).toEqual([
    `${config.httpPort}/health`,
    `${config.httpPort}/ready`,
  ]);
  const { ports } = find(all, "Service", "ringtide").spec;
  expect(ports.map(({ port, targetPort }) => [port, portOf(container, targetPort)])).toEqual(
    [config.clusterRpcPort, config.rpcPort, config.httpPort, config.influxPort, config.mqttPort].map((port) => [
      port,
      port,
    ]),
  );
  const [, requestedMib] = /^(\d+)Mi$/.exec(container.resources.requests.memory) ?? [];
  expect(Number(requestedMib)).toBeGreaterThan(config.memoryBudgetBytes / MIB + 200);
  expect(nodes.template.spec.terminationGracePeriodSeconds).toBeGreaterThan((2 * config.shutdownGraceMs) / 1000 + 5);
  const claim = container.volumeMounts.find(({ name }) => name === nodes.volumeClaimTemplates[0]?.metadata.name);
  expect([claim?.mountPath]).toEqual(config.dataDirs.map((directory) => `${container.workingDir}/${directory}`));
});

it("seeds start in parallel, and have DNS names before they are ready", () => {
  expect(nodes.podManagementPolicy).toBe("Parallel");
  expect(find(all, "Service", nodes.serviceName).spec).toMatchObject({
    clusterIP: "None",
    publishNotReadyAddresses: true,
  });
});

it("Kubernetes does not replace pods automatically, and update.sh finds the pods and their port", () => {
  expect(nodes.updateStrategy?.type).toBe("OnDelete");
  const script = read(`${MANIFESTS}/update.sh`);
  const labels = Object.entries(nodes.selector.matchLabels).map((label) => label.join("="));
  expect(script).toContain(`SELECTOR=${labels.join(",")}\n`);
  expect(script).toContain(`container-health.mjs ${portOf(container, "http")} `);
});

it("services and the disruption budget select the node pods, and no backup pod", () => {
  const budget = find(all, "PodDisruptionBudget", "ringtide").spec;
  const services = ["ringtide", nodes.serviceName].map((name) => find(all, "Service", name).spec.selector);
  for (const selector of [nodes.selector.matchLabels, budget.selector.matchLabels, ...services]) {
    expect(nodes.template.metadata.labels).toMatchObject(selector);
    expect(backup.metadata.labels).not.toMatchObject(selector);
  }
  expect(budget.maxUnavailable).toBe(1);
});

it("pods run this version, as the user of the image", () => {
  const user = Number(/useradd --uid (\d+)/.exec(read(`${PROJECT}/Dockerfile`))?.[1]);
  for (const { spec } of [nodes.template, backup])
    expect(spec.securityContext).toMatchObject({ runAsNonRoot: true, runAsUser: user, fsGroup: user });
  expect(kustomization.images.map(({ newTag }) => newTag)).toEqual([VERSION]);
});

it("the manual creates the secrets that pods use, and names the Kubernetes versions that are checked", () => {
  const page = read(`${PROJECT}/docs/kubernetes.md`);
  const secrets = [nodes.template, backup].flatMap(({ spec }) => spec.volumes.flatMap(({ secret }) => secret ?? []));
  const fromEnvironment = backup.spec.containers[0].envFrom?.map(({ secretRef }) => secretRef.name) ?? [];
  const made = Array.from(page.matchAll(/create secret generic (\S+)/g), ([, name]) => name);
  expect(new Set(made)).toEqual(new Set([...secrets.map(({ secretName }) => secretName), ...fromEnvironment]));
  for (const { key } of secrets.flatMap(({ items }) => items ?? [])) expect(page).toContain(`--from-file=${key}`);
  expect(page).toContain(`Kubernetes ${VERSIONS.join(" to ")}`);
});
