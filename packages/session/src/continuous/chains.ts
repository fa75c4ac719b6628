import type { ContinuousProgress, ContinuousQuery } from "@ringtide/cluster";
import { Pacer, RingtideError } from "@ringtide/common";
import { later } from "@ringtide/query";
import { roughTicks } from "@ringtide/sql";
import type { Pattern } from "../into/paths.ts";
import { PatternIndex } from "../into/pattern-index.ts";
import type { SessionServiceOptions } from "../options.ts";
import { type Definition, type Definitions, firstUndoneRun } from "./definition.ts";
import { ageWhenDue } from "./waiting.ts";

/** An upstream query, which writes a source of another query, and its progress. */
export interface Upstream {
  readonly query: ContinuousQuery;
  /** The scheduled time of its first run that is not done. */
  readonly next: bigint;
  /**
   * The upstream query has computed all rows before this time at least once. For a reader in InfluxQL, which also reads
   * windows that have not ended, it has completed all runs before this time.
   */
  readonly writtenBefore: bigint;
}

/** Tracks which continuous queries write what others read. Call `follow` before the other methods. */
export class Chains {
  readonly #options: SessionServiceOptions;
  readonly #definitions: Definitions;
  #followed: readonly ContinuousQuery[] | undefined;
  /** The queries that can run. No query waits for one whose creator was dropped. */
  #queries = new Map<Definition, ContinuousQuery>();
  #targets = new PatternIndex<Definition>();
  #writers = new WeakMap<Definition, ReadonlySet<Definition>>();
  #upstream = new WeakMap<Definition, readonly Definition[]>();
  #waits = new WeakMap<Definition, bigint>();

  constructor(options: SessionServiceOptions, definitions: Definitions) {
    this.#options = options;
    this.#definitions = definitions;
  }

  /** Catches up with the meta state of this node. */
  async follow(): Promise<void> {
    const { cluster, clock } = this.#options;
    const list = cluster.metaState.continuousQueries;
    if (list === this.#followed) return;
    const pacer = new Pacer(clock);
    const queries = new Map<Definition, ContinuousQuery>();
    for (const query of list) {
      if (pacer.isDue) await pacer.pace();
      const definition = this.#definitions.of(query.order);
      if (query.isOrphan !== true && !(definition instanceof RingtideError)) queries.set(definition, query);
    }
    // A concurrent call may have installed a newer list meanwhile.
    if (this.#followed === cluster.metaState.continuousQueries) return;
    const keepsAll = this.#queries.keys().every((definition) => queries.has(definition));
    if (!keepsAll || queries.size > this.#queries.size) {
      if (!keepsAll) this.#targets = new PatternIndex();
      for (const definition of queries.keys())
        if (!keepsAll || !this.#queries.has(definition))
          for (const pattern of definition.writes) this.#targets.add(pattern, definition);
      this.#writers = new WeakMap();
      this.#upstream = new WeakMap();
      this.#waits = new WeakMap();
    }
    this.#queries = queries;
    this.#followed = list;
  }

  /** Returns the queries that may write series that match these patterns. */
  writersOf(patterns: readonly Pattern[]): readonly ContinuousQuery[] {
    return Array.from(this.#targets.overlapping(patterns)).flatMap((writer) => this.#queries.get(writer) ?? []);
  }

  /** True if a query's results flow back into its sources. Pass `name` for a query that is about to be created. */
  feedsItself(definition: Definition, name?: string): boolean {
    const ancestors = this.#ancestorsOf(definition);
    if (name === undefined) return ancestors.has(definition);
    const own = new PatternIndex<true>();
    for (const pattern of definition.writes) own.add(pattern, true);
    const readers = [definition, ...ancestors].filter((one) => this.#queries.get(one)?.order.name !== name);
    return readers.some(({ reads }) => own.overlapping(reads).size > 0);
  }

  /** Returns the upstream query that is furthest behind. */
  slowestFor(definition: Definition, progressOf: (query: ContinuousQuery) => ContinuousProgress): Upstream | undefined {
    let slowest: Upstream | undefined;
    for (const writer of this.#upstreamOf(definition)) {
      const { schedule, grid } = writer;
      const query = this.#queries.get(writer);
      if (query === undefined) continue;
      // In InfluxQL, sources are whole measurements or policies, so a stalled query would stop unrelated ones.
      if (definition.translated !== undefined && query.progress.trouble === "lasting") continue;
      const next = firstUndoneRun(writer, progressOf(query));
      const range = schedule.rangeOf(next);
      const start = next > schedule.first && !schedule.leavesGaps ? schedule.rangeOf(next - 1n).end : range.start;
      const writtenBefore = definition.translated ? next : grid.rowsOf({ ...range, start }).start;
      if (slowest === undefined || writtenBefore < slowest.writtenBefore) slowest = { query, next, writtenBefore };
    }
    return slowest;
  }

  /** The longest wait of a run, in ticks, while all queries are on time. Aligned windows make it shorter. */
  longestWaitOf(definition: Definition): bigint {
    if (definition.translated !== undefined) return 0n;
    const known = this.#waits.get(definition);
    if (known !== undefined) return known;
    const { precision } = this.#options;
    const delays = this.#upstreamOf(definition).map((one) => ageWhenDue(one, precision) + this.longestWaitOf(one));
    const wait = later(delays.reduce(later, 0n) - roughTicks(definition.timing.endBefore, precision), 0n);
    this.#waits.set(definition, wait);
    return wait;
  }

  /** Returns the queries to wait for, except those in a cycle (which earlier releases accepted). */
  #upstreamOf(definition: Definition): readonly Definition[] {
    let upstream = this.#upstream.get(definition);
    if (upstream === undefined) {
      const writers = [...this.#writersFor(definition)];
      const isInCycle = this.feedsItself(definition);
      upstream = isInCycle
        ? writers.filter((writer) => this.#precedes(writer, definition) || !this.#ancestorsOf(writer).has(definition))
        : writers;
      this.#upstream.set(definition, upstream);
    }
    return upstream;
  }

  /** InfluxDB runs queries in the order of their creation, which also orders those that share a measurement. */
  #precedes(writer: Definition, reader: Definition): boolean {
    return (
      writer.translated !== undefined &&
      reader.translated !== undefined &&
      writer.schedule.first < reader.schedule.first
    );
  }

  #ancestorsOf(definition: Definition): ReadonlySet<Definition> {
    const ancestors = new Set(this.#writersFor(definition));
    for (const ancestor of ancestors) for (const writer of this.#writersFor(ancestor)) ancestors.add(writer);
    return ancestors;
  }

  #writersFor(definition: Definition): ReadonlySet<Definition> {
    const writers = this.#writers.get(definition) ?? this.#targets.overlapping(definition.reads);
    this.#writers.set(definition, writers);
    return writers;
  }
}
