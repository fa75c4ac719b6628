import { appendFileSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setDefaultCACertificates } from "node:tls";
import { createAuthority, createCertificate, type Issued } from "@ringtide/certs";
import { addressOf, NODE_ENVIRONMENT } from "@ringtide/cli";
import {
  type AskOptions,
  connect,
  type OperatorCommand,
  operate,
  type PendingReport,
  type Session,
} from "@ringtide/client";
import { SeededRandom } from "@ringtide/testkit";
import { succeeded } from "../../../support/backups.ts";
import { type Finished, Script, type ScriptOptions } from "../../../support/scripts.ts";
import { atExit } from "../at-exit.ts";
import { Cluster } from "../cluster.ts";
import { Namespaces } from "../namespaces.ts";
import { directNetwork } from "../network.ts";
import type { NodeProcess } from "../node-process.ts";
import { httpUrlOf, ownPorts } from "../protocol-cluster.ts";
import { SHORT_LOGS, SMALL_FILES } from "../settings.ts";
import { request } from "./http.ts";
import { Instruments } from "./instruments.ts";
import { type Journal, TransientError, WAIT_LIMIT_MS } from "./journal.ts";

export type Settings = Readonly<Record<string, string>>;

const NODES = 5;
const ROOT = { user: "root", password: "the password of root" };
/** Only a power cut ends this node, so that a leak has all rounds to show. */
export const LONG_LIVED_NODE = 1;

export interface Login {
  readonly user: string;
  readonly password: string;
}

/** The user of line protocol, MQTT, dashboards and live values. */
export const APP: Login = { user: "app", password: "the-password-of-app" };
export const FLOODER: Login = { user: "flooder", password: "the-password-of-flooder" };
/** Sends one request at a time during a flood. */
export const BYSTANDER: Login = { user: "bystander", password: "the-password-of-bystander" };

const SETTINGS: Settings = {
  ...SMALL_FILES,
  ...SHORT_LOGS,
  tls: "required",
  internal_secret: "the-secret-that-the-nodes-of-the-soak-share",
  max_number_of_persist_raft_log_files: "2",
  compaction_files: "4",
  expiry_interval_ms: "15000",
  // Small caches are full early in the run, so their growth does not look like a leak.
  memory_budget_bytes: String(128 * 1024 * 1024),
  // The first node that joins splits five groups into ten.
  min_groups_per_node: "1",
  // At the default rate, heartbeats would take most of the run's CPU time.
  tick_ms: "250",
  heartbeat_interval_ms: "1000",
  election_timeout_min_ms: "3000",
  election_timeout_max_ms: "5000",
  loop_stall_limit_ms: "10000",
};

/** What sbin/lib.sh sets on a machine whose default memory budget is as small as the one above. */
const SMALL_MACHINE = { MALLOC_MMAP_THRESHOLD_: "131072" };

export function flagsOf(settings: Settings): string[] {
  return Object.entries(settings).flatMap(([key, value]) => [`--${key}`, value]);
}

/** Includes the times that the clocks show after a power cut. */
function validity(): { readonly fromMs: number; readonly days: number } {
  return { fromMs: Date.now() - 365 * 86_400_000, days: 15 * 365 };
}

/** The network, credentials and processes of a run. Reports every process that exits unexpectedly. */
export class Site {
  readonly network = new Namespaces();
  readonly directory: string;
  readonly passwordFile: string;
  readonly authorityFile: string;
  readonly receiversFile: string;
  readonly access: AskOptions;
  readonly instruments: Instruments;
  /** The cluster secret, which a new member needs. */
  secret: string;
  /** Infinite while the clocks of the members are wrong. */
  clocksRightSinceMs = 0;
  /** The members whose process is ready. Paused and partitioned ones stay listed, so that clients run into them. */
  readonly serving: NodeProcess[] = [];
  /** All nodes that were ever started, including the sync target and the restored node, with their names. */
  readonly nodes = new Map<NodeProcess, string>();
  /** The names of the processes that must keep running, by pid. */
  readonly running = new Map<number, string>();
  readonly #journal: Journal;
  readonly #authority: Issued;
  readonly #settings: Settings;
  readonly #scripts = new Set<Script>();
  #cluster: Cluster | undefined;
  readonly #random = new SeededRandom(0);

  private constructor(directory: string, settings: Settings, journal: Journal, authority: Issued) {
    this.directory = directory;
    this.passwordFile = join(directory, "password");
    this.authorityFile = join(directory, "ca.crt");
    this.receiversFile = join(directory, "alert-receivers.json");
    this.access = { ...ROOT, tls: { authorities: authority.certificate } };
    this.instruments = new Instruments(directory);
    this.#journal = journal;
    this.#authority = authority;
    this.#settings = { ...SETTINGS, ...settings };
    this.secret = this.#settings["internal_secret"] ?? "";
  }

  static async create(directory: string, settings: Settings, journal: Journal): Promise<Site> {
    const authority = await createAuthority(validity());
    const site = new Site(directory, settings, journal, authority);
    writeFileSync(site.passwordFile, ROOT.password, { mode: 0o600 });
    writeFileSync(site.authorityFile, authority.certificate);
    // `fetch` has no option for a certificate authority.
    setDefaultCACertificates([authority.certificate]);
    return site;
  }

  async startCluster(): Promise<void> {
    const settingsOf: Record<number, Settings> = {};
    for (let number = 1; number <= NODES; number++)
      settingsOf[number] = await this.#ownSettings(this.network.hostOf(number));
    this.#cluster = await Cluster.create({
      program: "server",
      nodes: NODES,
      network: this.network,
      directory: this.directory,
      settings: { default_replica_num: "3", alert_receivers_file: this.receiversFile, ...this.#settings },
      settingsOf,
    });
    await Promise.all(this.#cluster.nodes.map((node) => this.startMember(node)));
  }

  /** Issues a certificate, and returns the keys that name its files. */
  async certify(host: string): Promise<Settings> {
    const { certificate, key } = await createCertificate(this.#authority, [host], validity());
    const folder = mkdtempSync(join(this.directory, "certificate-"));
    writeFileSync(`${folder}/crt`, certificate);
    writeFileSync(`${folder}/key`, key, { mode: 0o600 });
    return { tls_certificate: `${folder}/crt`, tls_key: `${folder}/key`, tls_authorities: this.authorityFile };
  }

  async #ownSettings(host: string): Promise<Settings> {
    return { ...(await ownPorts()), ...(await this.certify(host)) };
  }

  /** Prepares a separate cluster of one node, which the members can reach. */
  async createSingle(name: string, settings: Settings = {}): Promise<NodeProcess> {
    const { here } = this.network;
    const cluster = await Cluster.create({
      program: "server",
      nodes: 1,
      network: { ...directNetwork, hostOf: () => here },
      directory: join(this.directory, name),
      settings: { ...this.#settings, ...(await this.#ownSettings(here)), cluster_name: name, ...settings },
    });
    return cluster.node(1);
  }

  async startNode(node: NodeProcess, name: string, joins = false): Promise<void> {
    const machine = this.#cluster?.nodes.includes(node) === true ? node.number : undefined;
    const environment = {
      ...SMALL_MACHINE,
      ...this.instruments.environmentOf(machine, NODE_ENVIRONMENT.NODE_OPTIONS),
      RINGTIDE_ROOT_PASSWORD_FILE: this.passwordFile,
    };
    node.startWith({ joins, environment });
    this.nodes.set(node, name);
    this.#watch(
      name,
      node.pid,
      node.ended.then(({ code, signal }) => `${code ?? signal}\n${node.logTail()}`),
    );
    await this.#journal.retry(`${name} is ready`, async () => {
      if (!node.isRunning) throw new Error(`${name} did not start`);
      await request(`${httpUrlOf(node)}/ready`);
    });
  }

  async startMember(node: NodeProcess, joins = false): Promise<void> {
    await this.startNode(node, `node-${node.number}`, joins);
    if (!this.serving.includes(node)) this.serving.push(node);
  }

  async addMember(): Promise<NodeProcess> {
    if (this.#cluster === undefined) throw new Error("the cluster has not been started");
    const seeds = this.serving.map(({ spec: { flags } }) =>
      ["cluster_rpc_ip", "internal_meta_port", "internal_data_port", "cluster_rpc_port"]
        .map((key) => flags[key])
        .join(":"),
    );
    const own = await this.#ownSettings(this.network.hostOf(this.#cluster.nodes.length + 1));
    const node = await this.#cluster.add({ ...own, seed_nodes: seeds.join(), internal_secret: this.secret });
    await this.startMember(node, true);
    return node;
  }

  /** Announces that a node's process is about to exit. */
  expectExit(node: NodeProcess): void {
    this.running.delete(node.pid);
    if (this.serving.includes(node)) this.serving.splice(this.serving.indexOf(node), 1);
  }

  #watch(name: string, pid: number, exited: Promise<string>): void {
    this.running.set(pid, name);
    void exited.then((how) => {
      if (this.running.delete(pid)) this.#journal.problem(`${name} exited unexpectedly`, how);
    });
  }

  #spawn(name: string, file: string, args: readonly string[], options: ScriptOptions = {}): Script {
    const script = new Script(file, args, { ...options, input: "", cwd: this.directory });
    for (const output of [script.child.stdout, script.child.stderr])
      output?.on("data", (text: string) => appendFileSync(join(this.directory, `${name}.log`), text));
    const cancelKill = atExit(() => script.child.kill("SIGKILL"));
    this.#scripts.add(script);
    script.child.on("close", () => {
      cancelKill();
      this.#scripts.delete(script);
    });
    return script;
  }

  /** Starts a program of `sbin` that must keep running, on the machine of `node` if one is given. */
  startProgram(name: string, file: string, settings: Settings, node?: NodeProcess): Script {
    const home = join(this.directory, name);
    mkdirSync(home, { recursive: true });
    const script = this.#spawn(name, file, flagsOf({ home, ...settings }), {
      through: node?.spec.command ?? [],
      env: this.instruments.environmentOf(node?.number),
    });
    const exited = script.finished().then(({ code, err }) => `${code ?? script.child.signalCode}\n${err.slice(-1000)}`);
    this.#watch(name, script.child.pid ?? 0, exited);
    return script;
  }

  async endProgram(script: Script): Promise<void> {
    this.running.delete(script.child.pid ?? 0);
    await script.end();
  }

  /** Ends a program with SIGTERM, after which it must exit with 0. */
  async stopProgram(script: Script): Promise<void> {
    this.running.delete(script.child.pid ?? 0);
    script.child.kill("SIGTERM");
    await this.requireSuccess(script);
  }

  /** Runs a program of `sbin`, which must succeed. */
  async runProgram(file: string, args: readonly string[]): Promise<void> {
    await this.requireSuccess(this.#spawn(file, file, args));
  }

  /** Starts a program of `sbin` that exits by itself, on the machine of a node. */
  spawnOn(node: NodeProcess, file: string, args: readonly string[]): Script {
    return this.#spawn(file, file, args, { through: node.spec.command });
  }

  requireSuccess(script: Script): Promise<Finished> {
    const timer = setTimeout(() => script.child.kill("SIGKILL"), WAIT_LIMIT_MS);
    return succeeded(script.finished()).finally(() => clearTimeout(timer));
  }

  /** Picks a member at random. Taking turns would send each periodic caller to the same few nodes. */
  anyNode(): NodeProcess {
    const node = this.serving[this.#random.below(this.serving.length)];
    if (node === undefined) throw new TransientError("no node is serving");
    return node;
  }

  connect(nodes: readonly NodeProcess[] = this.serving, timeoutMs = 60_000, login: Login = ROOT): Promise<Session> {
    if (nodes.length === 0) throw new TransientError("no node is serving");
    return connect({
      ...this.access,
      ...login,
      addresses: nodes.map(({ rpc }) => rpc),
      openTimeoutMs: 60_000,
      requestTimeoutMs: timeoutMs,
      retryTimeoutMs: timeoutMs,
    });
  }

  operate<T>(command: OperatorCommand): Promise<T> {
    return operate<T>(addressOf(this.anyNode().rpc), command, this.access);
  }

  /** Waits like `nodetool wait`. */
  waitUntilReplicated(): Promise<void> {
    return this.#journal.retry("the cluster is fully replicated", async () => {
      const { pending } = await this.operate<PendingReport>({ do: "pending" });
      if (pending.length > 0) throw new TransientError(pending.join("; "));
    });
  }

  /** Kills all processes. The network stays until this process exits, so that no late retry can leave it. */
  async end(): Promise<void> {
    this.running.clear();
    await Promise.all([...this.#scripts].map((script) => script.end()));
    await Promise.all([...this.nodes.keys()].map((node) => node.kill()));
  }
}
