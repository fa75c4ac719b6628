import { ByteCache, RingtideError } from "@ringtide/common";
import type { ExecuteHeader, ExecuteResponse } from "@ringtide/proto";
import {
  type Column,
  type ColumnBatch,
  DataType,
  decodedBytesOf,
  type LastNames,
  lastNamesOf,
  lastRowsByDevice,
  lastRowsOf,
  openBlock,
  withTimesOf,
} from "@ringtide/tsfile";

const MAX_BYTES = 8 << 20;
/** Memory overhead of a cache entry. */
const NAMES_BYTES = 1024;
const LAST = /^\s*select\s+last\s/i;
const WHERE = /\swhere\s/i;

/** The SELECT LAST fields of a request, and the lookup of the series names for its response. */
export interface LastAsked {
  readonly request: { readonly takesLastPoints?: boolean; readonly lastNamesDigest?: string };
  /** Returns undefined if the response has ordinary rows. */
  namesOf(header: ExecuteHeader): LastNames | undefined;
}

const NOT_LAST: LastAsked = { request: {}, namesOf: () => undefined };

/**
 * Caches the paths and types of a session's SELECT LAST results. The node evaluates every query in full, and omits the
 * names only if their digest equals the one in the request. So a stale entry never causes a wrong result.
 */
export class KeptLastNames {
  readonly #cache = new ByteCache<LastNames>(MAX_BYTES);

  ask(sql: string): LastAsked {
    if (!LAST.test(sql)) return NOT_LAST;
    // The WHERE clause often changes between calls while the series stay the same.
    const [key = sql] = sql.split(WHERE, 1);
    const kept = this.#cache.get(key);
    const lastNamesDigest = kept === undefined ? "" : String(kept.digest);
    const namesOf = ({ lastNames: sent }: ExecuteHeader) => {
      if (sent === null) return undefined;
      if (kept !== undefined && sent.digest === lastNamesDigest) return kept;
      if (!/^-?\d+$/.test(sent.digest) || sent.block.length === 0)
        throw new RingtideError("FRAME_MALFORMED", "a SELECT LAST result is missing its series names");
      const names = lastNamesOf(BigInt(sent.digest), withOwnMemory(openBlock(sent.block).batch()));
      // The key may be a slice of the statement, which keeps the whole string in memory.
      this.#cache.put(key, names, NAMES_BYTES + 2 * sql.length + decodedBytesOf(names.batch) + names.types.length);
      return names;
    };
    return { request: { takesLastPoints: true, lastNamesDigest }, namesOf };
  }
}

/** Builds the rows of SELECT LAST. Cached columns are copied, because the application may modify them. */
export function lastBatches(names: LastNames, points: ColumnBatch): ColumnBatch[] {
  const [paths, values, types, times] = lastRowsOf(names, points).columns as [Column, Column, Column, Column];
  return withTimesOf(times.values as BigInt64Array, [copyOf(paths), values, copyOf(types)]);
}

/** Builds the rows of SELECT LAST from a message with `last_measurements`. */
export function lastBatchesByDevice(
  { deviceRuns, lastMeasurements }: Pick<ExecuteResponse, "deviceRuns" | "lastMeasurements">,
  points: ColumnBatch,
): ColumnBatch[] {
  const [devices, measurements] = [openBlock(deviceRuns).batch(), openBlock(lastMeasurements).batch()];
  const { columns } = lastRowsByDevice({ devices, measurements, points });
  return withTimesOf((columns.at(-1) as Column).values as BigInt64Array, columns.slice(0, -1));
}

function withOwnMemory({ rows, times, columns }: ColumnBatch): ColumnBatch {
  return { rows, times, columns: columns.map(copyOf) };
}

function copyOf(column: Column): Column {
  if (column.type !== DataType.TEXT) return column;
  const { offsets, bytes } = column.values;
  return { ...column, values: { offsets: offsets.slice(), bytes: new Uint8Array(bytes) } };
}
