import { Deadline, RingtideError } from "@ringtide/common";
import { executeQuery, type QueryStatement } from "@ringtide/query";
import { valuesIn } from "@ringtide/tsfile";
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
 * The paths that a SHOW finds at the leaders, whoever asks, some at a time. The time that the caller takes for them
 * does not count against the query.
 */
export async function* pathsFound(
  { cluster, clock, precision, queryMemoryBytes: maxMemoryBytes, queryTimeoutMs }: SearchOptions,
  statement: QueryStatement,
): AsyncGenerator<readonly string[]> {
  const deadline = new Deadline(clock, queryTimeoutMs);
  const abort = new AbortController();
  const { signal } = abort;
  const how = { consistency: "strong", deadline, signal, onServed: () => undefined, visible: undefined } as const;
  const options = { now: cluster.time.nowTicks(), maxMemoryBytes, deadline, signal, precision, zone: "UTC" };
  try {
    const { batches } = await cluster.data.read(how, (view) => executeQuery(statement, view, options));
    for await (const { columns } of batches) {
      deadline.rest();
      yield columns[0] === undefined ? [] : valuesIn(columns[0]).map(String);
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
