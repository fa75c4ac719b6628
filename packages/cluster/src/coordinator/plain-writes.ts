import { asRingtideError, type Deadline, type GroupNumber, knows, type RequestId, slotOf } from "@ringtide/common";
import { asPlainRow, hasSeriesOf, LAST_TICKS, type OwnSchema } from "@ringtide/engine";
import { fitsPlain, MAX_PLAIN_ROWS, type PlainRow } from "@ringtide/tsfile";
import type { MetaState } from "../meta/state.ts";
import { unresolved } from "./coordinator.ts";
import type { DeviceWrite, Written } from "./device-write.ts";
import type { Missed, PlainBatches } from "./plain-batches.ts";
import { sumOf } from "./sum-of-writes.ts";

/** A write whose rows may be sent unencoded. */
type RowsWrite = Extract<DeviceWrite, { readonly kind: "plain" | "rows" }>;

interface PlainWritesParts {
  readonly metaState: MetaState;
  readonly options: { readonly maxEntryBytes: number };
  readonly batches: PlainBatches;
  /** Returns the schema of this node's replica, which may lag, or undefined if it has no replica of the group. */
  readonly schemaOf: (group: GroupNumber) => OwnSchema | undefined;
  readonly redirectFor: (group: GroupNumber) => Written["redirect"];
  /** The normal write path, which handles all cases and retries. */
  readonly longWay: (what: RowsWrite, request: RequestId, deadline: Deadline) => Promise<Written>;
}

/** The rows of a write that belong to one group. */
interface Part {
  readonly group: GroupNumber;
  readonly schema: OwnSchema | undefined;
  readonly rows: PlainRow[];
  /** The positions of the rows in the write. */
  readonly places: number[];
}

/**
 * The fast path for single rows of existing series: they share a log entry with the rows of other requests. It makes
 * one attempt. Rows that it does not write take the normal path under the same request id, and that path handles new
 * series, errors and retries.
 */
export class PlainWrites {
  readonly #parts: PlainWritesParts;

  constructor(parts: PlainWritesParts) {
    this.#parts = parts;
  }

  /** Returns undefined, without any effect, if the write does not qualify for the fast path. */
  write(what: DeviceWrite, request: RequestId | undefined): Promise<Written> | undefined {
    const { metaState, options } = this.#parts;
    if ((what.kind !== "plain" && what.kind !== "rows") || request === undefined || request.retry) return undefined;
    if (!knows(metaState, "plainRows") || metaState.isReadOnly || what.rows.length > MAX_PLAIN_ROWS) return undefined;
    const parts = this.#byGroup(what);
    if (parts === undefined || parts.some(({ rows }) => !fitsPlain(rows, options.maxEntryBytes))) return undefined;
    const [only] = parts;
    if (only === undefined) return undefined;
    if (parts.length === 1) return this.#send(only, what, request);
    const writes = parts.map(async (part) => (await this.#send(part, what, request)).affected);
    return sumOf(writes).then((affected) => ({ affected, redirect: undefined }));
  }

  #byGroup(what: RowsWrite): readonly Part[] | undefined {
    const { metaState } = this.#parts;
    const { table, formation } = metaState;
    const parts: Part[] = [];
    const lastTime = LAST_TICKS[formation.precision];
    // Consecutive rows are usually in the same storage group. A dot follows its path.
    let prefix: string | undefined;
    for (let place = 0; place < what.rows.length; place++) {
      const { device } = what.rows[place] as RowsWrite["rows"][number];
      if (prefix === undefined || !device.startsWith(prefix)) {
        const storageGroup = metaState.storageGroupOf(device);
        if (storageGroup === undefined) return undefined;
        prefix = `${storageGroup}.`;
      }
      const group = table.groupOfSlot(slotOf(device, formation.slotStrategy));
      let part = parts.find((one) => one.group === group);
      if (part === undefined) {
        part = { group, schema: this.#parts.schemaOf(group), rows: [], places: [] };
        parts.push(part);
      }
      const row = plainRowAt(what, place, part.schema);
      if (row === undefined || row.time > lastTime) return undefined;
      part.rows.push(row);
      part.places.push(place);
    }
    return parts;
  }

  #send(part: Part, what: RowsWrite, request: RequestId): Promise<Written> {
    const { batches, redirectFor } = this.#parts;
    const { group, rows } = part;
    return new Promise((resolve) => {
      batches.add(group, { request, rows }, (missed) => {
        if (missed === undefined) resolve({ affected: rows.length, redirect: redirectFor(group) });
        else resolve(this.#again(someOf(what, part.places), request, missed));
      });
    });
  }

  async #again(what: RowsWrite, request: RequestId, { error, deadline }: Missed): Promise<Written> {
    const retry = error?.spec.outcomeKnown === false;
    if (retry && deadline.isOver) throw error;
    try {
      return await this.#parts.longWay(what, { ...request, retry }, deadline);
    } catch (last) {
      throw unresolved(asRingtideError(last), retry);
    }
  }
}

/** Returns undefined if this node knows that the group would decline the row, or cannot determine its types. */
function plainRowAt(what: RowsWrite, place: number, schema: OwnSchema | undefined): PlainRow | undefined {
  if (what.kind === "rows") {
    const written = what.rows[place];
    return written && schema && asPlainRow(written, schema, what.numbers);
  }
  const row = what.rows[place];
  return row && (schema === undefined || hasSeriesOf(schema, row)) ? row : undefined;
}

function someOf<What extends RowsWrite>(what: What, places: readonly number[]): What {
  return { ...what, rows: places.map((place) => what.rows[place]) };
}
