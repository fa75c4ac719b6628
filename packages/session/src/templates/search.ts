import type { ClusterFront } from "@ringtide/cluster";
import { Deadline, isPrefixPath, RingtideError } from "@ringtide/common";
import { executeQuery, type QueryStatement } from "@ringtide/query";
import { type ColumnBatch, valuesIn } from "@ringtide/tsfile";
import type { SessionServiceOptions } from "../options.ts";

export type SearchOptions = Pick<
  SessionServiceOptions,
  "cluster" | "clock" | "precision" | "queryMemoryBytes" | "queryTimeoutMs"
>;

const NOWHERE = { offset: 0, length: 0 };

/** The devices of a pattern, or all, that use the template. Without a template: any. */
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
 * Returns a function that replaces the devices of nested series by their owners, and names each owner once. It has to get
 * the devices in the order of SHOW DEVICES, some at a time.
 */
export function ownersIn(templates: ClusterFront["metaState"]["templates"]): (devices: readonly string[]) => string[] {
  // The devices below a path follow each other, so only owners above the present device can come again.
  let above: readonly string[] = [];
  return (devices) =>
    devices.flatMap((device) => {
      const owner = templates.setOn(device)?.owner ?? device;
      if (above.includes(owner)) return [];
      above = [...above.filter((path) => isPrefixPath(path, device)), owner];
      return [owner];
    });
}

/** The first column of `rowsFound`. */
export async function* pathsFound(
  options: SearchOptions,
  statement: QueryStatement,
): AsyncGenerator<readonly string[]> {
  for await (const { columns } of rowsFound(options, statement))
    yield columns[0] === undefined ? [] : valuesIn(columns[0]).map(String);
}

/**
 * The rows that a SHOW finds at the leaders, whoever asks, some at a time. The time that the caller takes for them
 * does not count against the query.
 */
export async function* rowsFound(
  { cluster, clock, precision, queryMemoryBytes: maxMemoryBytes, queryTimeoutMs }: SearchOptions,
  statement: QueryStatement,
): AsyncGenerator<ColumnBatch> {
  const deadline = new Deadline(clock, queryTimeoutMs);
  const abort = new AbortController();
  const { signal } = abort;
  const how = { consistency: "strong", deadline, signal, onServed: () => undefined, visible: undefined } as const;
  const options = { now: cluster.time.nowTicks(), maxMemoryBytes, deadline, signal, precision, zone: "UTC" };
  try {
    const { batches } = await cluster.data.read(how, (view) => executeQuery(statement, view, options));
    for await (const batch of batches) {
      deadline.rest();
      yield batch;
      deadline.goOn();
    }
  } finally {
    abort.abort(new RingtideError("QUERY_CANCELLED", "the search is over"));
  }
}

/** The first path of `pathsFound` that passes the test. */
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
