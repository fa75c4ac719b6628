import type { Session } from "@ringtide/client";
import type { Compression, LogFields } from "@ringtide/common";
import { nullLogger } from "@ringtide/common";
import { SimCluster, type SimClusterOptions, TASK_MODULES, World, writeOwnerFiles } from "@ringtide/testkit";
import { type RoundReport, Sender, type SenderSettings } from "../../src/index.ts";

const SYNC_PORT = 5555;
const LIMIT_MS = 120_000;
/** Chunks that do not shrink are sent uncompressed. */
const NO_COMPRESSION: Compression = { compress: async (bytes) => bytes, decompress: async (bytes) => bytes };

/** A simulated cluster of one whole node, which can send and receive. */
export class Site {
  readonly cluster: SimCluster;
  /** The log lines of its sync clients. */
  readonly said: string[] = [];
  readonly #session: Session;

  private constructor(cluster: SimCluster, session: Session) {
    this.cluster = cluster;
    this.#session = session;
  }

  /** Starts a site for each name, all in one world. */
  static start<const Name extends string>(...names: Name[]): Promise<Record<Name, Site>> {
    return Site.startWith({}, ...names);
  }

  static async startWith<const Name extends string>(
    options: Pick<SimClusterOptions, "flags" | "machine" | "changes">,
    ...names: Name[]
  ): Promise<Record<Name, Site>> {
    const world = new World(1, { taskModules: TASK_MODULES });
    const sites: [Name, Site][] = [];
    for (const name of names) {
      const flags = {
        ...{ cluster_name: name, default_replica_num: "1", expiry_interval_ms: "1000" },
        ...{ is_sync_enable: "true", sync_server_port: String(SYNC_PORT) },
        ...options.flags,
      };
      const cluster = new SimCluster({ ...options, seed: 1, world, machineName: name, nodes: 1, flags });
      await cluster.form();
      sites.push([name, new Site(cluster, (await cluster.runFor(cluster.connect(), LIMIT_MS)).session)]);
    }
    return Object.fromEntries(sites) as Record<Name, Site>;
  }

  async run(...statements: readonly string[]): Promise<void> {
    for (const sql of statements) await this.cluster.runFor(this.#session.execute(sql), LIMIT_MS);
  }

  write(series: string, times: readonly number[]): Promise<void> {
    const at = series.lastIndexOf(".");
    const rows = times.map((time) => `(${time}, 1)`).join(", ");
    return this.run(`INSERT INTO ${series.slice(0, at)}(time, ${series.slice(at + 1)}) VALUES ${rows}`);
  }

  /** Undefined when the series does not exist. */
  async times(series: string): Promise<readonly number[] | undefined> {
    if ((await this.rows(`SHOW TIMESERIES ${series}`)).length === 0) return undefined;
    const at = series.lastIndexOf(".");
    const rows = await this.rows(`SELECT ${series.slice(at + 1)} FROM ${series.slice(0, at)}`);
    return rows.map(({ time }) => Number(time));
  }

  async properties(series: string) {
    const [row] = await this.rows(`SHOW TIMESERIES ${series}`);
    const [, alias, , , , , tags, attributes, deadband] = row?.values ?? [];
    const pairs = (text: unknown): unknown => JSON.parse(String(text ?? "{}"));
    return { alias, tags: pairs(tags), attributes: pairs(attributes), ...(deadband && { deadband }) };
  }

  async rows(sql: string) {
    return this.cluster.runFor(
      this.#session.execute(sql).then((result) => result.toArray()),
      LIMIT_MS,
    );
  }

  /** Runs one round of the node's sync client. */
  send(to: Site, changes: Partial<SenderSettings> = {}): Promise<RoundReport> {
    return this.withSender(to, changes, (sender, signal) => sender.round(signal));
  }

  /** Starts the node's sync client, which runs whenever the world does. Returns a function that kills it. */
  keepSending(to: Site, changes: Partial<SenderSettings>): () => void {
    void this.#openSender(to, changes).then((sender) => sender.run(new AbortController().signal));
    return () => this.cluster.node(0).machine.killBeside();
  }

  async withSender<T>(
    to: Site,
    changes: Partial<SenderSettings>,
    use: (sender: Sender, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const work = async () => use(await this.#openSender(to, changes), new AbortController().signal);
    try {
      return await this.cluster.runFor(work(), LIMIT_MS);
    } finally {
      this.cluster.node(0).machine.killBeside();
    }
  }

  async #openSender(to: Site, changes: Partial<SenderSettings>): Promise<Sender> {
    const node = this.cluster.node(0);
    const process = node.machine.startBeside();
    const warn = (message: string, fields: LogFields = {}) =>
      void this.said.push(`${message}: ${Object.values(fields).join(": ")}`);
    const logger = { ...nullLogger, warn };
    const ports = { ...process, logger, compression: NO_COMPRESSION, netToNode: () => process.net };
    const settings: SenderSettings = {
      ...{
        dataDirectory: "/data",
        targetName: "centre",
        addresses: [{ host: to.cluster.node(0).name, port: SYNC_PORT }],
      },
      ...{ credentials: () => undefined, targetPath: "root", storageGroups: [], sendsDeletions: true },
      ...{ maxBytesPerSecond: 0, maxFailures: 5, periodMs: 60_000, fromStart: false, ...changes },
    };
    await writeOwnerFiles(process, node);
    return Sender.open(ports, settings);
  }
}
