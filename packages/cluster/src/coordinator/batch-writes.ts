import { asRingtideError, type Deadline, type GroupNumber, type RequestId } from "@ringtide/common";
import { batchInsertBytes, batchOfRows, LAST_TICKS, type OwnSchema } from "@ringtide/engine";
import type { RowBatch } from "@ringtide/tsfile";
import type { MetaState } from "../meta/state.ts";
import { unresolved } from "./coordinator.ts";
import type { DeviceWrite, Written } from "./device-write.ts";
import type { Missed, SharedEntries } from "./shared-entries.ts";
import { sumOf } from "./sum-of-writes.ts";

type RowsWrite = Extract<DeviceWrite, { readonly kind: "batch" | "rows" }>;

interface BatchWritesParts {
  readonly metaState: MetaState;
  readonly entries: SharedEntries;
  /** Returns the schema of this node's replica, which may lag, or undefined if it has no replica of the group. */
  readonly localSchemaOf: (device: string) => OwnSchema | undefined;
  readonly redirectFor: (group: GroupNumber) => Written["redirect"];
  /** Writes in an entry of its own, with retries, and reports the reason for a refusal. */
  readonly writeAlone: (what: RowsWrite, request: RequestId, deadline: Deadline) => Promise<Written>;
}

/** The rows of a write that belong to one group. */
interface Part {
  readonly group: GroupNumber;
  /** Their positions in the write, or undefined for all. */
  readonly rows: readonly number[] | undefined;
}

/**
 * Divides rows among their groups, and makes the first attempt in entries that they share with other requests. What
 * that attempt does not write is sent alone, under the same request id.
 */
export class BatchWrites {
  readonly #parts: BatchWritesParts;

  constructor(parts: BatchWritesParts) {
    this.#parts = parts;
  }

  /** Returns undefined, without any effect, if the write cannot share entries. */
  write(what: DeviceWrite, request: RequestId | undefined): Promise<Written> | undefined {
    const { metaState, entries, localSchemaOf, redirectFor } = this.#parts;
    if ((what.kind !== "batch" && what.kind !== "rows") || request === undefined || request.retry) return undefined;
    if (metaState.isReadOnly) return undefined;
    const all = what.kind === "batch" ? what.batch : batchOfRows(what.rows, localSchemaOf, what.numbers);
    if (all === undefined || all.rows === 0 || all.timeRange.to > LAST_TICKS[metaState.formation.precision])
      return undefined;
    if (!all.coversDevices((path) => metaState.storageGroupOf(path) !== undefined)) return undefined;
    const parts = this.#byGroup(all).map(({ group, rows }) => {
      const insert = {
        request,
        batch: rows === undefined ? all : all.select(rows),
        isAligned: what.isAligned === true,
        isInferred: what.isInferred === true,
        isConverted: what.kind === "rows",
      };
      return { group, rows, insert, sizeBytes: batchInsertBytes(insert) };
    });
    if (parts.some(({ sizeBytes }) => sizeBytes > entries.maxInsertBytes)) return undefined;
    const writes = parts.map(({ group, rows, insert, sizeBytes }) => {
      return new Promise<Written>((resolve) => {
        entries.add(group, insert, sizeBytes, (missed) => {
          if (missed === undefined) resolve({ affected: insert.batch.rows, redirect: redirectFor(group) });
          else resolve(this.#again(someOf(what, rows), request, missed));
        });
      });
    });
    if (what.kind === "batch" && what.hasWaited === true) entries.sendSoon();
    if (writes.length === 1) return writes[0];
    const counts = writes.map(async (write) => (await write).affected);
    return sumOf(counts).then((affected) => ({ affected, redirect: undefined }));
  }

  #byGroup(batch: RowBatch): readonly Part[] {
    const { table, formation } = this.#parts.metaState;
    const { salt, slotCount } = formation.slotStrategy;
    const groupOf = (row: number): GroupNumber => table.groupOfSlot(batch.hashAt(row, salt) % slotCount);
    if (batch.rows === 1 || table.groups.length === 1) return [{ group: groupOf(0), rows: undefined }];
    return Array.from(Map.groupBy(batch.starts.keys(), groupOf), ([group, rows]) => ({ group, rows }));
  }

  async #again(what: RowsWrite, request: RequestId, { error, deadline }: Missed): Promise<Written> {
    const retry = error?.spec.outcomeKnown === false;
    if (retry && deadline.isOver) throw error;
    try {
      return await this.#parts.writeAlone(what, { ...request, retry }, deadline);
    } catch (last) {
      throw unresolved(asRingtideError(last), retry);
    }
  }
}

function someOf(what: RowsWrite, rows: readonly number[] | undefined): RowsWrite {
  if (rows === undefined) return what;
  if (what.kind === "batch") return { ...what, batch: what.batch.select(rows) };
  return { ...what, rows: rows.flatMap((row) => what.rows[row] ?? []) };
}
