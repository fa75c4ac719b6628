/* Answers questions about the schema. It sees only the series that the query may read. */

import { type GroupNumber, PathPattern, splitPath } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { valuesIn } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions } from "../api.ts";
import type { PathTags, ResolvedSeries } from "../model.ts";
import { groupsOf } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { type FragmentRequest, plainFragment, QueryRun } from "./reply.ts";
import { MAX_NOTED_KEYS, openTagLists } from "./tag-lists.ts";

interface SeriesLookup {
  /** Defaults to the groups that may have a match. */
  readonly groups?: readonly GroupNumber[];
  /** Replicas need not open the files outside it. */
  readonly range?: TimeRange;
  readonly pathTags?: PathTags | undefined;
  /** If true, replicas name only one device of each kind, so that the response does not grow with a fleet. */
  readonly onePerKind?: boolean;
}

export class Catalog {
  readonly #run: QueryRun;

  /** The requests belong to the run, which keeps their responses until it is closed. */
  constructor(run: QueryRun) {
    this.#run = run;
  }

  /** Makes lookups in a run of their own. */
  static async ask<T>(
    cluster: QueryCluster,
    options: QueryOptions,
    lookUp: (catalog: Catalog) => Promise<T>,
  ): Promise<T> {
    const run = new QueryRun(cluster, options);
    try {
      return await lookUp(new Catalog(run));
    } finally {
      await run.close();
    }
  }

  get allGroups(): readonly GroupNumber[] {
    return this.#run.cluster.groupsOf([new PathPattern("root.**")]);
  }

  /** True if there is a series at or below one of the patterns. */
  async hasSeries(patterns: readonly string[]): Promise<boolean> {
    return (await this.someSeries(patterns, 1)).length > 0;
  }

  /** Returns up to `limit` series of each group that are at or below the patterns, split into nodes. */
  async someSeries(patterns: readonly string[], limit: number, groups = this.allGroups): Promise<string[][]> {
    const fragment = plainFragment(this.#run, { patterns, range: ALL_TIMES }, { kind: "listSeries", limit });
    const paths: string[][] = [];
    for (const reply of this.#run.openAll([...new Set(groups)], fragment))
      for await (const { columns } of reply.batches())
        for (const path of columns[0] === undefined ? [] : valuesIn(columns[0])) paths.push(splitPath(String(path)));
    return paths;
  }

  /** Returns the series that a SELECT of the patterns would read. */
  series(patterns: readonly string[], lookup: SeriesLookup = {}): Promise<readonly ResolvedSeries[]> {
    const { range = ALL_TIMES, pathTags, onePerKind = false, groups } = lookup;
    const fragment = plainFragment(
      this.#run,
      { patterns, range },
      { kind: "raw", filter: "here", offset: 0, limit: 0 },
    );
    return this.#namedBy({ ...fragment, pathTags, streamsDevices: onePerKind }, groups);
  }

  /** Returns, for each pattern, one series for each measurement, type and group. Its `number` counts such series. */
  async types(
    patterns: readonly string[],
    pathTags?: PathTags,
  ): Promise<ReadonlyMap<string, readonly ResolvedSeries[]>> {
    const fragment = plainFragment(this.#run, { patterns, range: ALL_TIMES }, { kind: "countTypes" });
    const found = new Map<string, ResolvedSeries[]>(patterns.map((pattern) => [pattern, []]));
    for (const series of await this.#namedBy({ ...fragment, pathTags }))
      for (const at of series.patterns) found.get(patterns[at] as string)?.push(series);
    return found;
  }

  /** Returns up to MAX_NOTED_KEYS tag keys of each group, of the series at or below a path. */
  async tagKeys(path: string): Promise<ReadonlySet<string>> {
    const keys = new Set<string>();
    for (const reply of openTagLists(this.#run, path, { limit: MAX_NOTED_KEYS }))
      for await (const { columns } of reply.batches())
        for (const key of columns.flatMap((column) => valuesIn(column))) keys.add(String(key));
    return keys;
  }

  async #namedBy(
    request: FragmentRequest,
    groups = groupsOf(this.#run.cluster, request.patterns),
  ): Promise<readonly ResolvedSeries[]> {
    // With `byDevice`, listing the names is not charged any column memory.
    const fragment = { ...request, byDevice: true };
    const replies = await this.#run.openSelect(new Map(groups.map((group) => [group, fragment])));
    return replies.flatMap(({ series }) => series);
  }
}
