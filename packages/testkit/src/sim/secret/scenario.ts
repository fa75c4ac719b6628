import { META_SERVICE, NEWEST_CLUSTER_VERSION, peerKeyOf } from "@ringtide/cluster";
import { asRingtideError, type Config, type PeerKeys } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { KILL, POWER_LOSS } from "../faults/crash.ts";
import type { FaultKind } from "../faults/fault.ts";
import { Writers } from "../fence/writers.ts";
import { joinCluster, plainNemesis, RECOVERY_LIMIT_MS, settle } from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { SIM_SECRET, seedAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import {
  lockedOutMember,
  membersOf,
  printedSecret,
  SECRET_PATH,
  storedSecrets,
  strandedNodes,
} from "./secret-files.ts";

const STARTS = ["new cluster", "upgrade with a secret", "upgrade without a secret"] as const;
const KINDS: readonly FaultKind[] = [
  ...(["kill", "power loss", "power loss of all", "pause", "leader transfer"] as const),
  ...(["partition", "one-way partition", "isolated node", "reset connections"] as const),
];
const HELD: Partial<Config> = { holdUpgradeAt: "0.6.0" };
const FAULTS_MS = 40_000;

/** Upgrades a cluster and rotates its secret, while nodes crash, join and leave between the steps. */
export async function runSecret(context: SeedContext): Promise<number> {
  const run = new SecretRun(context);
  await run.run();
  return run.writers.acknowledged.length;
}

class SecretRun {
  readonly writers: Writers;
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #coverage: Coverage;
  readonly #say: (line: string) => void;
  readonly #isUpgrade: boolean;
  /** The nodes that still run the previous release. */
  readonly #older = new Set<SimNode>();
  /** Every secret that a node has stored. */
  readonly #secrets = new Set<string>();
  /** The secrets that each node had when it last accepted a rotation. */
  readonly #replaced = new Map<SimNode, readonly string[]>();
  readonly #watched = new Set<SimNode>();
  #violation: Violation | undefined;
  #isOver = false;

  constructor({ seed, world, random, coverage, say }: SeedContext) {
    this.#random = random;
    this.#coverage = coverage;
    this.#say = say;
    const start = random.pick(STARTS);
    const secret = start === "upgrade without a secret" ? "" : SIM_SECRET;
    const flags = { internal_secret: secret };
    this.#cluster = new SimCluster({ seed, world, nodes: random.pick([3, 3, 4]), flags, isSupervised: true });
    this.writers = new Writers(this.#cluster, "no acknowledged write is missing");
    this.#secrets.add(secret);
    this.#isUpgrade = start !== "new cluster";
    this.#note(start);
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    await (this.#isUpgrade ? this.#formOpen() : cluster.form());
    for (const node of cluster.nodes) this.#watch(node);
    for (const node of cluster.nodes) this.writers.start(node);
    const plan = { kinds: KINDS, meanGapMs: this.#random.between(4000, 12_000) };
    const faults = { coverage: this.#coverage, say: this.#say, isElastic: true, plan };
    const nemesis = plainNemesis(cluster, this.#random.fork(), (node, how) => this.#join(node, how), faults);
    nemesis.start();
    for (const endMs = cluster.world.nowMs + FAULTS_MS; cluster.world.nowMs < endMs; ) {
      await this.#runChecked(this.#random.between(200, 5000));
      this.#act();
    }
    nemesis.stop();
    this.#isOver = true;
    for (const [kind, count] of nemesis.counts) this.#coverage.add(kind, count);
    await this.writers.stop();
    for (const node of this.#older) this.#upgrade(node);
    for (const node of strandedNodes(cluster)) this.#restartWithSecret(node);
    await settle(cluster);
    const secret = await this.#untilOneSecret();
    for (const node of cluster.nodes) await this.writers.requireRows(node, this.writers.acknowledged);
    for (const node of cluster.nodes) await this.#requireClosed(node, secret);
  }

  /** A held node behaves like the previous release, except that it needs a secret to form a cluster. */
  async #formOpen(): Promise<void> {
    const cluster = this.#cluster;
    for (const changes of [{ ...HELD, internalSecret: SIM_SECRET }, HELD]) {
      for (const node of cluster.nodes) {
        if (node.state === "runs") node.kill();
        node.configChanges = changes;
        node.startsPreviousRelease = true;
      }
      await cluster.form();
    }
    for (const node of cluster.nodes) {
      node.configChanges = {};
      this.#older.add(node);
    }
  }

  #note(event: string): void {
    this.#coverage.add(event);
    this.#say(event);
  }

  async #runChecked(forMs: number): Promise<void> {
    await this.#cluster.run(forMs);
    this.#check();
    if (this.#violation !== undefined) throw this.#violation;
  }

  /** Runs whenever a secret file may have changed. */
  #check(): void {
    this.#violation ??= lockedOutMember(this.#cluster);
    for (const node of this.#cluster.nodes)
      for (const { value } of storedSecrets(node)?.accepted ?? []) this.#secrets.add(value);
  }

  get #running(): readonly SimNode[] {
    return this.#cluster.nodes.filter(({ state, isPaused }) => state === "runs" && !isPaused);
  }

  get #isChanging(): boolean {
    return this.#running.some(({ node }) => node?.cluster.localStatus().secret?.step !== undefined);
  }

  /** Does the next thing that an operator would do. */
  #act(): void {
    const running = this.#running;
    if (running.length === 0) return;
    const older = running.filter((node) => this.#older.has(node));
    if (older.length > 0) this.#upgrade(this.#random.pick(older));
    else if (!this.#isChanging || this.#random.chance(0.15)) this.#rotate(this.#random.pick(running));
  }

  #upgrade(node: SimNode): void {
    this.#say(`${node.name} is upgraded`);
    if (node.state !== "off" && node.state !== "failed") node.kill();
    node.start();
  }

  /** With the current secret, a removed node learns of its removal. */
  #restartWithSecret(node: SimNode): void {
    this.#note("removed node with a retired secret");
    this.#copySecretTo(node);
    if (node.state !== "off" && node.state !== "failed") node.kill();
    node.start();
  }

  #rotate(node: SimNode): void {
    const known = (storedSecrets(node)?.accepted ?? []).map(({ value }) => value);
    const event = this.#isChanging ? "rotation during another" : "rotation";
    node.node?.cluster.rotateSecret().then(
      () => {
        this.#note(event);
        this.#replaced.set(node, known);
      },
      (error: unknown) => this.#say(`no rotation at ${node.name}: ${asRingtideError(error).message}`),
    );
  }

  #join(node: SimNode, how: { readonly replace: boolean }): void {
    if (this.#isChanging) this.#note("join between the steps");
    this.#watch(node);
    this.#copySecretTo(node);
    joinCluster(node, how);
  }

  #copySecretTo(node: SimNode): void {
    const members = this.#running.filter((other) => other !== node);
    if (members.length > 0) node.configChanges = { internalSecret: printedSecret(this.#random.pick(members)) };
  }

  #watch(node: SimNode): void {
    if (this.#watched.has(node)) return;
    this.#watched.add(node);
    node.onEnded.push(() => this.#older.delete(node));
    node.onServing.push(() => this.#check());
    // A node that loses its disk may take the only copy of a new secret with it.
    node.onRenewed.push(() => this.#replaced.delete(node));
    node.onFailure.push(({ code, message }) => {
      if (code !== "UNAUTHENTICATED" && code !== "CONFIG_MISMATCH") return;
      if (membersOf(this.#cluster).includes(node))
        this.#violation ??= new Violation("no member is locked out", `${node.name}: ${message}`);
      // The secret was retired before the node was admitted, so its operator copies the current one.
      this.#note("join with an outdated secret");
      this.#copySecretTo(node);
    });
    for (const step of ["datasync", "rename"] as const) this.#crashSometimesAfter(node, step);
  }

  /** Crashes the node while it replaces its secret file, or just afterward. */
  #crashSometimesAfter(node: SimNode, step: "datasync" | "rename"): void {
    const random = this.#random;
    const { owner } = this.#cluster.world.network;
    node.machine.disk.device.onNext(step, SECRET_PATH, () => {
      this.#check();
      owner.after(0, "watch the secret file", () => this.#crashSometimesAfter(node, step));
      if (this.#isOver || node.isRemoved || !random.chance(0.04)) return;
      this.#note("crash between the steps");
      random.pick([KILL, POWER_LOSS]).run(node);
      owner.after(random.between(50, 6000), "restart", () => {
        if (node.state === "off" && !node.isRemoved) node.start();
      });
    });
  }

  /** Returns the secret with which the cluster ends. */
  async #untilOneSecret(): Promise<string> {
    const cluster = this.#cluster;
    const isDone = (node: SimNode): boolean => {
      const secrets = storedSecrets(node);
      const isNewest = node.node?.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION;
      return isNewest && secrets?.isOpen === false && secrets.accepted.length === 1;
    };
    for (const endMs = cluster.world.nowMs + RECOVERY_LIMIT_MS; !cluster.nodes.every(isDone); ) {
      if (cluster.world.nowMs > endMs) {
        const states = cluster.nodes.map(({ name, state, node }) => [name, state, node?.cluster.localStatus().secret]);
        throw new Violation("a change of the secret completes", JSON.stringify(states));
      }
      await this.#runChecked(200);
    }
    const [secret = "", ...others] = new Set(cluster.nodes.map(printedSecret));
    if (secret === "" || others.length > 0)
      throw new Violation("the members end with one secret", `${others.length + 1} secrets, or the empty one`);
    if (cluster.nodes.some((node) => this.#replaced.get(node)?.includes(secret)))
      throw new Violation("an accepted rotation takes effect", "the cluster ends with an earlier secret");
    return secret;
  }

  /** Throws unless the node serves another machine with the current secret, and refuses it with any other. */
  async #requireClosed(node: SimNode, current: string): Promise<void> {
    const { net } = this.#cluster.addClientProcess();
    const { host, metaPort } = seedAddress(node.name);
    for (const secret of [undefined, ...this.#secrets]) {
      const calling = secret === undefined ? undefined : peerKeyOf(secret);
      const keys: PeerKeys = { calling, accepted: [], acceptsOldProtocol: false, onChange: () => () => undefined };
      const metadata = { "ringtide-secret": current };
      const options = { service: META_SERVICE, metadata, maxMessageBytes: 1024, connectTimeoutMs: 5000, keys };
      const connection = net.connect({ host, port: metaPort }, options);
      const call = connection.unary("Echo", new Uint8Array(0), { timeoutMs: 5000 }).then(
        () => "served",
        (error: unknown) => asRingtideError(error).code,
      );
      const outcome = await this.#cluster.runFor(call, RECOVERY_LIMIT_MS);
      connection.close();
      const expected = secret === current ? "served" : secret === undefined ? "UNAUTHENTICATED" : "NET_UNREACHABLE";
      if (outcome !== expected)
        throw new Violation("only the current secret is accepted", `${node.name}: ${outcome} instead of ${expected}`);
      if (secret !== current) this.#coverage.add("earlier secret refused");
    }
  }
}
