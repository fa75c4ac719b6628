import type { ClusterApi } from "@ringtide/cluster";
import { Deadline, isPrefixPath, RingtideError } from "@ringtide/common";
import {
  executeQuery,
  findMeasurements,
  findNamedSeries,
  OWN_RULES,
  type QueryCluster,
  type QueryOptions,
  type QueryStatement,
} from "@ringtide/query";
import { NOWHERE } from "@ringtide/sql";
import { type ColumnBatch, type Typed, valuesIn } from "@ringtide/tsfile";
import type { View } from "../access/view.ts";
import type { SessionServiceOptions } from "../options.ts";

export type SearchOptions = Pick<
  SessionServiceOptions,
  "cluster" | "clock" | "precision" | "queryMemoryBytes" | "queryTimeoutMs"
>;

/** Nobody reads the notes of a search. The one on an empty result lists hundreds of series from every group. */
const RULES = { ...OWN_RULES, hasNotes: false };

/** Builds a query for the devices that use the template (default: any) and match the pattern (default: all). */
export function devicesUsing(
  template: string | undefined,
  pattern: string | undefined,
  limit?: number,
): QueryStatement {
  const path = pattern === undefined ? undefined : { text: pattern, place: NOWHERE };
  const where = { kind: "template", name: template, negated: template === undefined } as const;
  return { kind: "showDevices", path, limit, offset: 0, where };
}

export function seriesBelow(path: string): QueryStatement {
  return { kind: "showTimeseries", path: { text: `${path}.**`, place: NOWHERE }, limit: undefined, offset: 0 };
}

/**
 * Returns a function that replaces the devices of nested series with their owners, listing each owner once. It must
 * receive the devices in the order of SHOW DEVICES, in any number of batches.
 */
export function ownersIn(templates: ClusterApi["metaState"]["templates"]): (devices: readonly string[]) => string[] {
  // The devices below a path are contiguous, so only owners above the current device can recur.
  let above: readonly string[] = [];
  return (devices) =>
    devices.flatMap((device) => {
      const owner = templates.setOn(device)?.owner ?? device;
      if (above.includes(owner)) return [];
      above = [...above.filter((path) => isPrefixPath(path, device)), owner];
      return [owner];
    });
}

/** Yields the first column of `rowsFound`. */
export async function* pathsFound(
  options: SearchOptions,
  statement: QueryStatement,
): AsyncGenerator<readonly string[]> {
  for await (const { columns } of rowsFound(options, statement))
    yield columns[0] === undefined ? [] : valuesIn(columns[0]).map(String);
}

/** Runs a query at the leaders, by default ignoring privileges. Time spent in the caller does not count against its deadline. */
export async function* rowsFound(
  settings: SearchOptions,
  statement: QueryStatement,
  visible?: View,
): AsyncGenerator<ColumnBatch> {
  const { deadline, ask, end } = startSearch(settings, visible);
  try {
    const { batches } = await ask((view, options) => executeQuery(statement, view, { ...options, rules: RULES }));
    for await (const batch of batches) {
      deadline.pause();
      yield batch;
      deadline.resume();
    }
  } finally {
    end();
  }
}

/** Returns the types of the exact paths that name a series or an alias. Asks the leaders, ignoring privileges. */
export function existingSeries(search: SearchOptions, paths: readonly string[]): Promise<ReadonlyMap<string, Typed>> {
  return askReplicas(search, undefined, (cluster, options) => findNamedSeries(paths, cluster, options));
}

/** Returns the attributes of the series of one device, by path. Asks the leader, ignoring privileges. */
export async function attributesIn(
  search: SearchOptions,
  device: string,
): Promise<ReadonlyMap<string, Readonly<Record<string, string>>>> {
  const path = { text: `${device}.*`, place: NOWHERE };
  const found = new Map<string, Readonly<Record<string, string>>>();
  for await (const { columns } of rowsFound(search, { kind: "showTimeseries", path, limit: undefined, offset: 0 })) {
    const [paths = [], _alias, _group, _type, _encoding, _compression, _tags, attributes] = columns.map((column) =>
      valuesIn(column),
    );
    for (const [row, one] of paths.entries()) found.set(String(one), JSON.parse(String(attributes?.[row] ?? "{}")));
  }
  return found;
}

/** True if one of the patterns matches a visible series. */
export async function hasSeries(
  search: SearchOptions,
  patterns: readonly string[],
  visible: View | undefined,
): Promise<boolean> {
  const found = await askReplicas(search, visible, (cluster, options) => findMeasurements(patterns, cluster, options));
  return found.size > 0;
}

async function askReplicas<T>(settings: SearchOptions, visible: View | undefined, question: Question<T>): Promise<T> {
  const { ask, end } = startSearch(settings, visible);
  try {
    return await ask(question);
  } finally {
    end();
  }
}

type Question<T> = (cluster: QueryCluster, options: QueryOptions) => Promise<T>;

interface Search {
  readonly deadline: Deadline;
  readonly ask: <T>(question: Question<T>) => Promise<T>;
  /** Cancels the reads that are still open. */
  readonly end: () => void;
}

function startSearch(settings: SearchOptions, visible: View | undefined): Search {
  const { cluster, clock, precision, queryMemoryBytes: maxMemoryBytes, queryTimeoutMs } = settings;
  const deadline = new Deadline(clock, queryTimeoutMs);
  const abort = new AbortController();
  const { signal } = abort;
  const how = { consistency: "strong", deadline, signal, onServed: () => undefined, visible } as const;
  const options = { now: cluster.time.nowTicks(), maxMemoryBytes, deadline, signal, precision, zone: "UTC" };
  return {
    deadline,
    ask: (question) => cluster.data.read(how, (view) => question(view, options)),
    end: () => abort.abort(new RingtideError("QUERY_CANCELLED", "the search has ended")),
  };
}

/** Returns the first path of `pathsFound` that passes the test. */
export async function firstFound(
  options: SearchOptions,
  statement: QueryStatement,
  test: (path: string) => boolean = () => true,
): Promise<string | undefined> {
  for await (const paths of pathsFound(options, statement)) {
    const found = paths.find(test);
    if (found !== undefined) return found;
  }
  return undefined;
}
