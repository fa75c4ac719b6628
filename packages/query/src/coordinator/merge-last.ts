import { type ByteCache, type GroupNumber, RingtideError } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  concatBatches,
  concatLastPoints,
  DataType,
  emptyColumn,
  type LastNames,
  lastNamesOf,
  lastRowsOf,
  MAX_TIME,
  takeRows,
  valuesIn,
} from "@ringtide/tsfile";
import type { SeriesOrder } from "../api.ts";
import { batchBytes } from "../columns.ts";
import { MAX_NAMED_POINTS, type TakesPoints } from "../last-points.ts";
import type { Rows, RowsMessage, RowsPlan, Step } from "../model.ts";
import { expectedOrder } from "../operators/last-rows.ts";
import { comparePaths } from "../series.ts";
import { choiceKey } from "../wire/fragment.ts";
import { digestedNames } from "../wire/message.ts";
import { mergePaths } from "./merge-paths.ts";
import type { GroupReply, QueryRun } from "./reply.ts";

/** The size limits for names and points: per group, and for all groups if they are to form one batch. */
const MAX_GROUP_BYTES = 2 << 20;
const MAX_JOINED_BYTES = 4 << 20;
/** All groups together may use 1/MEMORY_PART of the query's memory. */
const MEMORY_PART = 4;

/** The names of all groups in result order. */
interface Joined {
  readonly order: SeriesOrder | undefined;
  /** For each result row, its index in the concatenated rows of all groups. */
  readonly places: Uint32Array;
  readonly names: LastNames;
}

/** The coordinator's cache entry for a statement. It is used only where replicas respond with the same digests. */
interface Kept {
  readonly groups: ReadonlyMap<GroupNumber, LastNames>;
  readonly joined: Joined | undefined;
}

interface Part {
  readonly names: LastNames;
  readonly points: ColumnBatch;
}

type LastStep = Extract<Step, { kind: "last" }>;

/** Merges SELECT LAST responses using the previous query's names, so that only points are sent and reordered. */
export class LastMerge {
  readonly #query: QueryRun;
  readonly #plan: RowsPlan;
  readonly #step: LastStep;
  readonly #cache: ByteCache<unknown>;
  readonly #key: string;
  /** Held by the query, because the cache may evict it before the replicas respond. */
  readonly #kept: Kept | undefined;

  /** Returns undefined if replicas must send rows. Traced queries bypass the cache, for repeatable statistics. */
  static of(query: QueryRun, plan: RowsPlan): LastMerge | undefined {
    const step = plan.steps.find((one) => one.kind === "last");
    const cache = query.options.lastNames;
    const isPossible = step !== undefined && cache !== undefined;
    return isPossible && !query.countsBlocks ? new LastMerge(query, plan, step, cache) : undefined;
  }

  private constructor(query: QueryRun, plan: RowsPlan, step: LastStep, cache: ByteCache<unknown>) {
    const { patterns, items } = plan.source;
    this.#query = query;
    this.#plan = plan;
    this.#step = step;
    this.#cache = cache;
    const order = step.ordersNames && items.map((one) => one.patterns);
    this.#key = JSON.stringify([patterns, choiceKey(plan.source), query.cluster.visible, order]);
    this.#kept = cache.get(this.#key) as Kept | undefined;
  }

  takesPoints(group: GroupNumber): TakesPoints {
    const shareBytes = Math.floor(this.#query.budget.maxBytes / MEMORY_PART / this.#plan.source.groups.length);
    return { roomBytes: Math.min(MAX_GROUP_BYTES, shareBytes), digest: this.#kept?.groups.get(group)?.digest };
  }

  async merge(replies: readonly GroupReply[]): Promise<Pick<Rows, "batches" | "last">> {
    const firsts = await Promise.all(replies.map((reply) => reply.peekRows()));
    const parts = new Map<GroupNumber, Part>();
    for (const [i, { group }] of replies.entries()) {
      const part = this.#partOf(group, firsts[i]);
      if (part !== undefined) parts.set(group, part);
    }
    const all = Array.from(parts.values());
    const sizeBytes = all.reduce((sum, { names, points }) => sum + batchBytes(names.batch) + batchBytes(points), 0);
    const isWhole = parts.size > 0 && firsts.every((first) => first === undefined || first.named !== undefined);
    const rows = all.reduce((sum, { points }) => sum + points.rows, 0);
    const joins = isWhole && rows <= MAX_NAMED_POINTS && sizeBytes <= MAX_JOINED_BYTES && this.#showsAll();
    this.#query.budget.reserve(sizeBytes);
    const joined = await this.#keep(parts, joins);
    if (joined === undefined) {
      const sources = replies.map((reply) => ({ nextRows: () => rowsOf(reply, parts.get(reply.group)) }));
      return { batches: this.#handOver(mergePaths(sources, this.#query.pacer), sizeBytes, []) };
    }
    const points = takeRows(concatLastPoints(all.map((part) => part.points)), joined.places);
    const staysApart = this.#query.options.takesPoints === true && this.#plan.steps.at(-1) === this.#step;
    return { batches: this.#handOver([points], sizeBytes, replies), last: { names: joined.names, staysApart } };
  }

  #partOf(group: GroupNumber, message: RowsMessage | undefined): Part | undefined {
    if (message?.named === undefined) return undefined;
    const { digest, names: sent } = message.named;
    const names = sent === undefined ? this.#kept?.groups.get(group) : lastNamesOf(digest, sent);
    if (names?.digest !== digest || names.batch.rows !== message.batch.rows)
      throw new RingtideError("FRAME_MALFORMED", `group ${group} sent last points without their names`);
    return { names, points: message.batch };
  }

  /** True if the result has all rows of the groups, named by their paths. */
  #showsAll(): boolean {
    const { until = MAX_TIME } = this.#step;
    return until === MAX_TIME && this.#plan.source.items.every(({ alias }) => alias === undefined);
  }

  async #keep(parts: ReadonlyMap<GroupNumber, Part>, joins: boolean): Promise<Joined | undefined> {
    const order = this.#step.ordersNames ? this.#plan.source.rules.order : undefined;
    const all = Array.from(parts.values(), ({ names }) => names);
    const before = Array.from(this.#kept?.groups.values() ?? []);
    const areSame = before.length === all.length && all.every((names, i) => names === before[i]);
    if (areSame && !joins) return undefined;
    if (areSame && this.#kept?.joined !== undefined && this.#kept.joined.order === order) return this.#kept.joined;
    const joined = joins ? await this.#join(all, order) : undefined;
    const groups = new Map(Array.from(parts, ([group, { names }]) => [group, names]));
    const held = joined === undefined ? all : [...all, joined.names];
    const sizeBytes = held.reduce((sum, { batch }) => sum + batchBytes(batch) + PLACE_BYTES * batch.rows, 0);
    this.#cache.put(
      this.#key,
      { groups, joined } satisfies Kept,
      2 * this.#key.length + sizeBytes + held.length * NAMES_BYTES,
    );
    return joined;
  }

  async #join(all: readonly LastNames[], order: SeriesOrder | undefined): Promise<Joined> {
    await this.#query.pacer.pace();
    const batch = concatBatches(all.map((names) => names.batch));
    const paths = valuesIn(columnAt(batch, 0)) as string[];
    // The sort is fast here, because it detects runs that are already sorted.
    const byPath = Array.from(paths.keys()).sort((a, b) => comparePaths(paths[a] as string, paths[b] as string));
    let places = Uint32Array.from(byPath);
    if (order !== undefined) {
      const sorted = takeRows(batch, places);
      const expected = expectedOrder(columnAt(sorted, 0), columnAt(sorted, 2), this.#plan.source, order);
      places = Uint32Array.from(expected, (row) => byPath[row] as number);
    }
    const { columns } = takeRows({ ...batch, columns: batch.columns.slice(0, 2) }, places);
    return { order, places, names: await digestedNames(columns as [Column, ...Column[]]) };
  }

  /** Releases the memory, which later steps account for from here on. Drains the replies, which closes them. */
  async *#handOver(
    batches: AsyncIterable<ColumnBatch> | Iterable<ColumnBatch>,
    sizeBytes: number,
    replies: readonly GroupReply[],
  ): AsyncGenerator<ColumnBatch> {
    this.#query.budget.release(sizeBytes);
    yield* batches;
    for (const reply of replies) {
      await reply.nextRows();
      if ((await reply.nextRows()) !== undefined)
        throw new RingtideError("FRAME_MALFORMED", `group ${reply.group} sent rows after its last points`);
    }
  }
}

/** The overhead of cached names: per row, and per set of names. */
const PLACE_BYTES = 5;
const NAMES_BYTES = 1024;

/** Returns a group's next message, converting separate names and points back to ordinary rows. */
async function rowsOf(reply: GroupReply, part: Part | undefined): Promise<RowsMessage | undefined> {
  const message = await reply.nextRows();
  if (message?.named === undefined || part === undefined) return message;
  const { rows, times, columns } = lastRowsOf(part.names, part.points);
  const storedPaths = emptyColumn(DataType.TEXT, rows);
  return { ...message, batch: { rows, times, columns: [...columns, storedPaths] } };
}
