/*
 * GROUP BY TAGS with an aggregate of an expression is split into a query by tag set, and a last one that has a row for
 * each group and window. If both read the same series, the response to the first can list the groups for the second.
 */

import { type ColumnBatch, takeColumn } from "@ringtide/tsfile";
import { rowsToRepeat, textColumn } from "../columns.ts";
import type { ResultInput, ResultsMerge, Rows, RowsPlan, SetsMerge, TagsStep } from "../model.ts";
import { rowsPerBatch } from "../operators/merge.ts";
import { TagColumns } from "../operators/tag-rows.ts";
import { windowsOrRange } from "../operators/window-grid.ts";
import { mapBatches, type PartitionedBatch, PartitionList, partitioned } from "../partitions.ts";
import { findSeries } from "../series.ts";
import { firstKeysOf, type TagSet, tagSetOf, unmarkedValues } from "../set-batch.ts";
import { readSets } from "./merge-sets.ts";
import type { PlanRows } from "./observer.ts";
import type { GroupReply, QueryRun } from "./reply.ts";
import { needsLookups, reserveGroup } from "./tag-group-sets.ts";
import { labelsOf, windowChunks } from "./window-chunks.ts";

export class ListedGroups {
  /** The input that reads tag sets, and the one that lists the groups. */
  readonly reading: ResultInput;
  readonly listing: ResultInput;
  readonly #query: QueryRun;
  readonly #step: TagsStep;
  /** The sets so far, with marked values. */
  readonly #sets: TagSet[] = [];
  #hasAllSeries = false;

  private constructor(query: QueryRun, reading: ResultInput, listing: ResultInput, step: TagsStep) {
    this.#query = query;
    this.reading = reading;
    this.listing = listing;
    this.#step = step;
  }

  /** Returns undefined unless one input can list the groups for another. */
  static of(query: QueryRun, { inputs, names }: ResultsMerge): ListedGroups | undefined {
    const listing = inputs.at(-1);
    if (names.of !== "operands" || listing?.plan.streaming?.of !== "tag sets" || needsLookups(query)) return undefined;
    const { source, steps, streaming } = listing.plan;
    const hasOperands = names.operands.values().some(({ input }) => input === inputs.length - 1);
    if (hasOperands || steps.at(-1) !== streaming.lastStep) return undefined;
    const reading = inputs.find(
      ({ plan: { merge, source: own } }) =>
        merge.by === "tag set" &&
        own.pathTags?.companions === undefined &&
        JSON.stringify(own.patterns) === JSON.stringify(source.patterns) &&
        streaming.lastStep.keys.every((key, at) => merge.operation.keys[at] === key),
    );
    return reading && new ListedGroups(query, reading, listing, streaming.lastStep);
  }

  /** Returns the merged rows of `reading`, and records their sets as they are read. */
  async read(open: (plan: RowsPlan) => Promise<readonly GroupReply[]>): Promise<PlanRows> {
    const { plan } = this.reading;
    const sets = plan.merge as SetsMerge;
    const merge = { ...sets, operation: { ...sets.operation, keepsEmptySets: true, isForTagGroups: true } };
    const replies = await open({ ...plan, merge });
    const named = replies.map(({ series }) => series);
    this.#hasAllSeries = findSeries(plan.source, named).every(({ length }) => length > 0);
    const { columns, batches } = readSets(this.#query, plan, merge, replies);
    return { found: [], columns, batches: mapBatches(batches, (batch) => this.#record(partitioned(batch))) };
  }

  /**
   * Returns the keys and times of `listing`, which must be read after all rows of `reading`. Returns undefined if its
   * own query must run, because it may have a note or an error about a missing series or tag.
   */
  rows(): Rows | undefined {
    const hasKey = (_: string, at: number): boolean => this.#sets.some((set) => unmarkedValues(set)[at] !== null);
    if (!this.#hasAllSeries || this.#query.notes.length > 0 || !this.#step.keys.every(hasKey)) return undefined;
    return { columns: new TagColumns(this.#step).finish(), batches: this.#batches() };
  }

  /** Returns the batch as ALIGN BY TAGS would get it. */
  #record(batch: PartitionedBatch): PartitionedBatch {
    const list = new PartitionList();
    for (const [at, set] of batch.partitions.entries()) {
      const group = firstKeysOf(set, this.#step.keys.length);
      if (group !== this.#sets.at(-1)) {
        reserveGroup(this.#query, group);
        this.#sets.push(group);
      }
      list.add(tagSetOf(unmarkedValues(set).map((value) => value ?? "")), batch.ends[at] as number);
    }
    return list.of(batch);
  }

  async *#batches(): AsyncGenerator<ColumnBatch> {
    const { source } = this.listing.plan;
    const { keys } = this.#step;
    const grid = windowsOrRange(source.windows, source.range);
    const longest = this.#sets.reduce((length, set) => Math.max(length, set.length), 0);
    const maxRows = Math.min(rowsPerBatch(keys.length), rowsToRepeat(longest));
    for (const windows of windowChunks(grid, maxRows, false)) {
      const { base, offsets } = labelsOf(grid, windows);
      const maxGroups = Math.floor(maxRows / windows.length);
      for (let from = 0; from < this.#sets.length; from += maxGroups) {
        if (this.#query.pacer.isDue) await this.#query.pacer.pace();
        const groups = this.#sets.slice(from, from + maxGroups).map(unmarkedValues);
        const rows = groups.length * windows.length;
        const groupOfRow = new Uint32Array(rows).map((_, row) => Math.floor(row / windows.length));
        const times = {
          base,
          offsets: new Float64Array(rows).map((_, row) => offsets[row % windows.length] as number),
        };
        const tags = keys.map((_, key) => textColumn(groups.map((values) => values[key] ?? undefined)));
        yield { rows, times, columns: tags.map((column) => takeColumn(column, groupOfRow)) };
      }
    }
  }
}
