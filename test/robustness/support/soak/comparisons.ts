import type { VerifyReport } from "@ringtide/client";
import type { NodeProcess } from "../node-process.ts";
import type { Copies } from "./copies.ts";
import { GATEWAYS } from "./gateways.ts";
import { type Journal, TransientError } from "./journal.ts";
import { type Bounds, type Comparison, compare, LONG_WINDOW_MS, Points } from "./model.ts";
import type { Site } from "./site.ts";
import { EXPIRING } from "./streams.ts";
import type { Subscriber } from "./subscriber.ts";

const SUMS = "root.sums";
/** Their points are never overwritten or deleted, so the final model also describes an earlier backup. */
const APPEND_ONLY = ["root.telegraf.s0", "root.mqtt", "root.ovens"];
/** Nodes estimate the time of the majority from heartbeats, so their TTL cutoff is not exactly that of this process. */
const CLOCK_TOLERANCE_MS = 5000;

const isIn = (database: string, path: string): boolean => path.startsWith(`${database}.`);

interface ComparisonsParts {
  readonly site: Site;
  readonly copies: Copies;
  readonly subscriber: Subscriber;
  readonly model: Points;
  readonly journal: Journal;
  readonly ttlMs: number;
}

/** Reads every point of the cluster and of its copies, and compares it with the model. */
export class Comparisons {
  readonly #site: Site;
  readonly #copies: Copies;
  readonly #subscriber: Subscriber;
  readonly #model: Points;
  readonly #journal: Journal;
  readonly #ttlMs: number;
  #lastBackup = { pendingFrom: 0, optionalBefore: 0 };

  constructor({ site, copies, subscriber, model, journal, ttlMs }: ComparisonsParts) {
    this.#site = site;
    this.#copies = copies;
    this.#subscriber = subscriber;
    this.#model = model;
    this.#journal = journal;
    this.#ttlMs = ttlMs;
  }

  #read(nodes: readonly NodeProcess[], consistency: "strong" | "weak" = "strong", path = "root"): Promise<Points> {
    return this.#journal.retry(`read ${path}`, async () => {
      const session = await this.#site.connect(nodes);
      try {
        const result = await session.execute(`SELECT * FROM ${path}.** ALIGN BY DEVICE`, { consistency });
        const fields = result.columns.slice(1).map(({ name }) => name);
        const found = new Points();
        for await (const { time, values } of result)
          for (const [i, field] of fields.entries())
            if (values[i + 1] !== null) found.addFound(`${values[0]}.${field}`, Number(time), values[i + 1]);
        return found;
      } finally {
        await session.close();
      }
    });
  }

  #compare(subject: string, found: Points, boundsOf?: (path: string) => Bounds): Comparison {
    const comparison = compare(this.#model, found, boundsOf);
    const { equalPoints, differences } = comparison;
    if (equalPoints === 0) this.#journal.problem(subject, "no point was compared");
    for (const difference of differences) this.#journal.problem(`${subject} differs from the model`, difference);
    this.#journal.print(`${subject}: ${equalPoints} points equal the model, ${differences.length} differences`);
    return comparison;
  }

  /** The bounds of the expiring series, for a read that has just ended. */
  #expiry(beganMs: number): Bounds {
    // Expiry ignores a forward jump of the wall clock, such as after a suspension of the machine.
    const jumpedMs = Math.max(0, Date.now() - (performance.timeOrigin + performance.now()));
    // While the clocks are wrong, expiry may be late, but never early.
    const isLate = this.#site.clocksRightSinceMs > beganMs;
    return {
      absentBefore: isLate ? -Infinity : beganMs - jumpedMs - this.#ttlMs - CLOCK_TOLERANCE_MS,
      optionalBefore: Date.now() - this.#ttlMs + CLOCK_TOLERANCE_MS,
    };
  }

  /** Compares while faults and streams continue. The editor must be between two steps. */
  async underLoad(pendingFrom: number, gatewaysPendingFrom: number): Promise<void> {
    const boundsOf = (path: string): Bounds => {
      if (isIn(SUMS, path)) return { pendingFrom: 0 };
      return { pendingFrom: isIn(GATEWAYS, path) ? gatewaysPendingFrom : pendingFrom };
    };
    const beganMs = Date.now();
    const found = await this.#read(this.#site.serving);
    const expiry = this.#expiry(beganMs);
    this.#compare("the cluster under load", found, (path) => ({
      ...boundsOf(path),
      ...(isIn(EXPIRING, path) && expiry),
    }));
    await this.#converge("the subscriber's copy under load", () => this.#subscriber.copy, boundsOf);
    this.#journal.count("comparisons under load");
  }

  /** Waits until the continuous queries have the right results for all windows whose rows are acknowledged. */
  sums(pendingFrom = Infinity): Promise<number> {
    const bounds = { pendingFrom: Math.floor(pendingFrom / LONG_WINDOW_MS) * LONG_WINDOW_MS };
    return this.#converge(
      "the results of the continuous queries",
      () => this.#read(this.#site.serving, "strong", SUMS),
      (path) => (isIn(SUMS, path) ? bounds : { pendingFrom: 0 }),
    );
  }

  /** Waits until a copy that lags behind equals the model. Returns the number of equal points. */
  #converge(
    subject: string,
    read: () => Promise<Points> | Points,
    boundsOf: (path: string) => Bounds,
  ): Promise<number> {
    return this.#journal.retry(`compare ${subject}`, async () => {
      const { equalPoints, differences } = compare(this.#model, await read(), boundsOf);
      if (differences.length > 0) throw new TransientError(differences[0]);
      this.#journal.print(`${subject}: ${equalPoints} points equal the model`);
      return equalPoints;
    });
  }

  /** Reads from the leaders or, if `node` is given, from its own replicas where it has them. */
  async cluster(node?: NodeProcess): Promise<void> {
    const beganMs = Date.now();
    const found = await (node === undefined ? this.#read(this.#site.serving) : this.#read([node], "weak"));
    const expiry = this.#expiry(beganMs);
    const subject = node === undefined ? "the cluster" : `node ${node.number}`;
    const { expiredPoints } = this.#compare(subject, found, (path) => (isIn(EXPIRING, path) ? expiry : {}));
    if (node === undefined) this.#journal.count("expired points", expiredPoints);
  }

  async replicas(): Promise<void> {
    await this.#journal.retry("verify the replicas", async () => {
      const { groups } = await this.#site.operate<VerifyReport>({ do: "verify", isAdvanced: true });
      const bad = groups.filter(({ replicas }) =>
        replicas.some(({ state, problems }) => state === "differs" || problems.length > 0),
      );
      if (bad.length > 0) throw new Error(JSON.stringify(bad));
      const unknown = groups.filter(({ replicas }) => replicas.some(({ state }) => state === "unknown"));
      if (unknown.length > 0) throw new TransientError(JSON.stringify(unknown));
      this.#journal.print(`the replicas of ${groups.length} groups agree`);
    });
  }

  /** The subscriber, the sync target and the export must also have every point that has expired in the cluster. */
  async subscriber(): Promise<void> {
    await this.#subscriber.catchUp();
    this.#compare("the subscriber's copy", this.#subscriber.copy);
  }

  async syncTarget(): Promise<void> {
    this.#compare("the sync target", await this.#read([this.#copies.target]));
  }

  async export(): Promise<void> {
    this.#compare("the export", await this.#copies.readExport());
  }

  /** Takes a backup, which must have the rows before `pendingFrom`. */
  async backUpUnderLoad(pendingFrom: number): Promise<void> {
    await this.#copies.backUp();
    this.#lastBackup = { pendingFrom, optionalBefore: Date.now() - this.#ttlMs };
  }

  async lastBackupUnderLoad(): Promise<void> {
    const found = await this.#read([await this.#copies.restore("restored-under-load")]);
    this.#compare("the last backup under load", found, (path) => {
      if (isIn(EXPIRING, path)) return this.#lastBackup;
      return { pendingFrom: APPEND_ONLY.some((prefix) => isIn(prefix, path)) ? this.#lastBackup.pendingFrom : 0 };
    });
  }

  /** Returns the restored node. It may still have points that had expired before the backup. */
  async backup(): Promise<NodeProcess> {
    await this.#copies.backUp();
    const optionalBefore = Date.now() - this.#ttlMs;
    const node = await this.#copies.restore("restored");
    this.#compare("the restored backup", await this.#read([node]), (path) =>
      isIn(EXPIRING, path) ? { optionalBefore } : {},
    );
    return node;
  }
}
