import { chmodSync, chownSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { eventually } from "@ringtide/testkit/testing";
import { Namespaces } from "../../robustness/support/namespaces.ts";
import { type Finished, temporaryDirectory } from "../../support/scripts.ts";
import {
  type Container,
  find,
  type PodTemplate,
  portOf,
  type Resource,
  resourcesOf,
  type Variable,
  type Volume,
} from "./resources.ts";
import { type Mount, makeRoot, Sandbox } from "./sandbox.ts";
import { MANIFESTS, render } from "./tools.ts";

const MOST_PODS = 4;
const UP_MS = 120_000;
/** A directory that all pods mount in addition to the manifests' volumes. It serves as the backup store. */
export const STORE = "/backups";

type Entries = Readonly<Record<string, string>>;

interface Pod {
  readonly name: string;
  readonly template: PodTemplate;
  /** The pod's number on the test network, starting at 1. */
  readonly host: number;
  /** Host directories, by volume name. */
  readonly volumes: ReadonlyMap<string, string>;
}

/**
 * Runs the pods of the rendered manifests in namespaces, with their commands, environment, user, volumes and probes. It
 * restarts nothing, so that a test notices when a container exits.
 */
export class Pods {
  /** The objects that `kubectl create` would create, by name. */
  readonly secrets = new Map<string, Entries>();
  readonly configMaps = new Map<string, Entries>();
  readonly #directory = temporaryDirectory();
  readonly #network = new Namespaces();
  readonly #running = new Map<number, { readonly pod: Pod; readonly sandbox: Sandbox }>();
  readonly #sandboxes: Sandbox[] = [];
  #resources: readonly Resource[] = [];

  async open(): Promise<void> {
    makeRoot(`${this.#directory}/root`);
    await this.#network.open(Array.from({ length: MOST_PODS + 1 }));
  }

  async close(): Promise<void> {
    await Promise.all(this.#sandboxes.map((sandbox) => sandbox.kill()));
    await this.#network.close();
    rmSync(this.#directory, { recursive: true });
  }

  /** Selects the folder of manifests from which pods start from now on. */
  apply(folder: "base" | "restore", clusterName = "default"): void {
    const yaml = render(`${MANIFESTS}/${folder}`);
    this.#resources = resourcesOf(yaml.replace("cluster_name=default", `cluster_name=${clusterName}`));
    for (const { kind, metadata, data = {} } of this.#resources)
      if (kind === "ConfigMap") this.configMaps.set(metadata.name, data);
  }

  get #nodes() {
    return find(this.#resources, "StatefulSet", "ringtide");
  }

  /** The name that the headless service gives a pod. */
  hostOf(ordinal: number): string {
    const { metadata, spec } = this.#nodes;
    return `${metadata.name}-${ordinal}.${spec.serviceName}.${metadata.namespace}.svc`;
  }

  /** Makes the names of exactly these pods resolve. The client service resolves to the first of them. */
  publish(...ordinals: readonly number[]): void {
    const service = find(this.#resources, "Service", "ringtide").metadata.name;
    const lines = ordinals.map(
      (ordinal, i) => `${this.#network.hostOf(ordinal + 1)} ${this.hostOf(ordinal)} ${i === 0 ? service : ""}\n`,
    );
    writeFileSync(`${this.#directory}/root/etc/hosts`, lines.join(""));
  }

  /** Runs the init containers of a pod and starts its node. Returns the results of the init containers. */
  async start(ordinal: number): Promise<readonly Finished[]> {
    const { metadata, spec } = this.#nodes;
    const pod = this.#pod(`${metadata.name}-${ordinal}`, spec.template, ordinal + 1);
    const inits: Finished[] = [];
    for (const container of spec.template.spec.initContainers ?? []) {
      const ended = await this.#run(pod, container).finished;
      if (ended.code !== 0) throw new Error(`an init container of ${pod.name} has failed: ${ended.err}`);
      inits.push(ended);
    }
    this.#running.set(ordinal, { pod, sandbox: this.#run(pod, spec.template.spec.containers[0]) });
    return inits;
  }

  /** Runs one job of the CronJob to completion. */
  runJob(): Promise<Finished> {
    const { template } = find(this.#resources, "CronJob", "ringtide-backup").spec.jobTemplate.spec;
    return this.#run(this.#pod("ringtide-backup", template, MOST_PODS + 1), template.spec.containers[0]).finished;
  }

  /** Runs a command like `kubectl exec`. */
  exec(ordinal: number, ...command: readonly string[]): Promise<Finished> {
    const { pod } = this.#at(ordinal);
    return this.#run(pod, { ...pod.template.spec.containers[0], command }).finished;
  }

  /** Stops a pod within its grace period. Its claimed volume stays. */
  stop(ordinal: number): Promise<Finished> {
    const { pod, sandbox } = this.#at(ordinal);
    return sandbox.stop((pod.template.spec.terminationGracePeriodSeconds ?? 0) * 1000);
  }

  /** Resolves when the node exits. */
  ended(ordinal: number): Promise<Finished> {
    return this.#at(ordinal).sandbox.finished;
  }

  /** Kills a pod, and deletes its claimed volume. */
  async lose(ordinal: number): Promise<void> {
    const { pod, sandbox } = this.#at(ordinal);
    await sandbox.kill();
    for (const directory of pod.volumes.values()) rmSync(directory, { recursive: true });
  }

  /** Waits until a probe's status and text match `wanted`. Fails immediately if the node has exited. */
  async probe(ordinal: number, probe: "livenessProbe" | "readinessProbe", wanted: RegExp): Promise<void> {
    const { pod, sandbox } = this.#at(ordinal);
    const [container] = pod.template.spec.containers;
    const { port, path } = container[probe]?.httpGet ?? {};
    const url = `http://${this.#network.hostOf(pod.host)}:${portOf(container, port)}${path}`;
    await eventually(
      `${probe} of ${pod.name} gets ${wanted}`,
      async () => {
        if (!sandbox.runs) throw new Error(`${pod.name} has ended: ${sandbox.err}${sandbox.out}`);
        const answer = await fetch(url).catch(() => undefined);
        return answer !== undefined && wanted.test(`${answer.status} ${await answer.text()}`);
      },
      { limitMs: UP_MS },
    );
  }

  async ready(...ordinals: readonly number[]): Promise<void> {
    for (const ordinal of ordinals) await this.probe(ordinal, "readinessProbe", /^200 /);
  }

  #at(ordinal: number) {
    const running = this.#running.get(ordinal);
    if (running === undefined) throw new Error(`pod ${ordinal} was never started`);
    return running;
  }

  #pod(name: string, template: PodTemplate, host: number): Pod {
    const { fsGroup } = template.spec.securityContext;
    const volumes = new Map(template.spec.volumes.map((volume) => [volume.name, this.#volume(volume, fsGroup)]));
    for (const { metadata } of host > MOST_PODS ? [] : this.#nodes.spec.volumeClaimTemplates)
      volumes.set(metadata.name, this.#disk(`${metadata.name}-${name}`, fsGroup, "lost+found"));
    return { name, template, host, volumes };
  }

  /** A directory that outlives pods, with the owner and mode that Kubernetes gives it. */
  #disk(name: string, fsGroup: number, ...folders: readonly string[]): string {
    const directory = `${this.#directory}/${name}`;
    if (existsSync(directory)) return directory;
    for (const path of [directory, ...folders.map((folder) => `${directory}/${folder}`)]) {
      mkdirSync(path);
      chownSync(path, 0, fsGroup);
      chmodSync(path, 0o2775);
    }
    return directory;
  }

  #volume({ emptyDir, configMap, secret }: Volume, fsGroup: number): string {
    const directory = mkdtempSync(`${this.#directory}/volume-`);
    chmodSync(directory, emptyDir === undefined ? 0o755 : 0o777);
    const write = (file: string, text: string, mode: number) => {
      writeFileSync(`${directory}/${file}`, text, { mode });
      chownSync(`${directory}/${file}`, 0, fsGroup);
    };
    if (configMap !== undefined)
      for (const [key, text] of Object.entries(needed(this.configMaps, configMap.name))) write(key, text, 0o644);
    if (secret === undefined || (secret.optional && !this.secrets.has(secret.secretName))) return directory;
    const entries = new Map(Object.entries(needed(this.secrets, secret.secretName)));
    for (const { key, path } of secret.items ?? Array.from(entries.keys(), (key) => ({ key, path: key })))
      write(path, needed(entries, key), secret.defaultMode);
    return directory;
  }

  #valueOf({ name, value, valueFrom = {} }: Variable, pod: Pod): readonly (readonly [string, string])[] {
    const { fieldRef, configMapKeyRef: ref } = valueFrom;
    const fields = new Map([
      ["metadata.name", pod.name],
      ["metadata.labels['topology.kubernetes.io/zone']", ""],
      ["metadata.namespace", this.#nodes.metadata.namespace ?? "default"],
    ]);
    const found =
      value ?? fields.get(fieldRef?.fieldPath ?? "") ?? this.configMaps.get(ref?.name ?? "")?.[ref?.key ?? ""];
    if (found !== undefined) return [[name, found]];
    if (ref?.optional) return [];
    throw new Error(`${pod.name} has no value for ${name}`);
  }

  #run(pod: Pod, { command, workingDir, env = [], envFrom = [], volumeMounts }: Container): Sandbox {
    const { runAsUser: user, runAsGroup: group, fsGroup } = pod.template.spec.securityContext;
    const mounts = volumeMounts.map(
      ({ name, mountPath, readOnly = false }): Mount => ({ from: needed(pod.volumes, name), at: mountPath, readOnly }),
    );
    const sandbox = new Sandbox({
      root: `${this.#directory}/root`,
      network: this.#network.commandOf(pod.host),
      mounts: [...mounts, { from: this.#disk("store", fsGroup), at: STORE, readOnly: false }],
      user,
      group,
      workingDir,
      env: Object.fromEntries([
        ...envFrom.flatMap(({ secretRef }) => Object.entries(needed(this.secrets, secretRef.name))),
        ...env.flatMap((variable) => this.#valueOf(variable, pod)),
      ]),
      command,
    });
    this.#sandboxes.push(sandbox);
    return sandbox;
  }
}

function needed<T>(all: ReadonlyMap<string, T>, name: string): T {
  const found = all.get(name);
  if (found === undefined) throw new Error(`a pod needs ${name}, which does not exist`);
  return found;
}
