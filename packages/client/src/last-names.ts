import { ByteCache, RingtideError } from "@ringtide/common";
import type { ExecuteHeader } from "@ringtide/proto";
import {
  type Column,
  type ColumnBatch,
  DataType,
  decodedBytesOf,
  type LastNames,
  lastNamesOf,
  lastRowsOf,
  openBlock,
  withTimesOf,
} from "@ringtide/tsfile";

const MAX_BYTES = 8 << 20;
/** Memory of kept names besides their rows. */
const NAMES_BYTES = 1024;
const LAST = /^\s*select\s+last\s/i;
const WHERE = /\swhere\s/i;

/** What a statement says of last points in its request, and the names for its answer. */
export interface LastAsked {
  readonly request: { readonly takesLastPoints?: boolean; readonly lastNamesDigest?: string };
  /** Undefined: the answer has rows. */
  namesOf(header: ExecuteHeader): LastNames | undefined;
}

const NOT_LAST: LastAsked = { request: {}, namesOf: () => undefined };

/**
 * The paths and types of a session's results of SELECT LAST. The node finds the rows anew each time, and leaves out the
 * names only if they have the digest that the request has named. So what is kept here can be outdated, but not wrong.
 */
export class KeptLastNames {
  readonly #cache = new ByteCache<LastNames>(MAX_BYTES);

  ask(sql: string): LastAsked {
    if (!LAST.test(sql)) return NOT_LAST;
    // Conditions often differ from one time to the next, and leave the same series.
    const [key = sql] = sql.split(WHERE, 1);
    const kept = this.#cache.get(key);
    const lastNamesDigest = kept === undefined ? "" : String(kept.digest);
    const namesOf = ({ lastNames: sent }: ExecuteHeader) => {
      if (sent === null) return undefined;
      if (kept !== undefined && sent.digest === lastNamesDigest) return kept;
      if (!/^-?\d+$/.test(sent.digest) || sent.block.length === 0)
        throw new RingtideError("FRAME_MALFORMED", "a result has last points without their names");
      const names = lastNamesOf(BigInt(sent.digest), withOwnMemory(openBlock(sent.block).batch()));
      // The key may be a part of the statement's text, and then holds all of it.
      this.#cache.put(key, names, NAMES_BYTES + 2 * sql.length + decodedBytesOf(names.batch) + names.types.length);
      return names;
    };
    return { request: { takesLastPoints: true, lastNamesDigest }, namesOf };
  }
}

/** The rows of SELECT LAST. Programs may change what they get, so that is not what is kept. */
export function lastBatches(names: LastNames, points: ColumnBatch): ColumnBatch[] {
  const [paths, values, types, times] = lastRowsOf(names, points).columns as [Column, Column, Column, Column];
  return withTimesOf(times.values as BigInt64Array, [copyOf(paths), values, copyOf(types)]);
}

function withOwnMemory({ rows, times, columns }: ColumnBatch): ColumnBatch {
  return { rows, times, columns: columns.map(copyOf) };
}

function copyOf(column: Column): Column {
  if (column.type !== DataType.TEXT) return column;
  const { offsets, bytes } = column.values;
  return { ...column, values: { offsets: offsets.slice(), bytes: new Uint8Array(bytes) } };
}
