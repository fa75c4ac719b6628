/* Keeps a coordinator's copy of a table of devices up to date, so that messages can refer to devices by their rows. */

import { type ReadMessage, randomId } from "@ringtide/common";
import type { ColumnBatch } from "@ringtide/tsfile";
import { COPIED_PATH_BYTES } from "../../messages.ts";
import type { SetsMessage, SetsOperation } from "../../model.ts";
import { UnencodedSets } from "../../wire/sets.ts";
import type { Members } from "../members.ts";
import type { ReplicaContext } from "../resolve.ts";
import { rowsAt } from "../row-lists.ts";

/** A response brings at most this many paths for each device that it has selected. */
const MAX_PATHS_PER_MEMBER = 4;
const NO_TAGS: ColumnBatch = { rows: 0, times: undefined, columns: [] };
const NO_SETS: SetsMessage = {
  kind: "sets",
  sets: [],
  ends: [],
  devices: [],
  deviceOfRow: new Uint32Array(0),
  batch: { rows: 0, times: { base: 0n, offsets: new Float64Array(0) }, columns: [] },
};

/** See `CopiedTable.id`. */
const TABLE_IDS = new WeakMap<Members["table"], number>();

export class CopiedRows {
  readonly #members: Members;
  readonly #tableId: number;
  /** The rows of the table when the response began, which include all members. */
  readonly #count: number;
  #copiedCount: number;

  /** Returns undefined if a copy would not pay, or would lack the tags. */
  static of(members: Members, { table: copy }: SetsOperation, { random }: ReplicaContext): CopiedRows | undefined {
    const { table, rows } = members;
    if (copy === undefined || random === undefined || table.key === undefined || table.hasStoredTags) return undefined;
    if (table.count * (table.maxPathLength + COPIED_PATH_BYTES) > copy.roomBytes) return undefined;
    const tableId = TABLE_IDS.get(table) ?? randomId(random);
    TABLE_IDS.set(table, tableId);
    const copiedCount = copy.id === tableId ? copy.count : 0;
    const pays = table.count - copiedCount <= MAX_PATHS_PER_MEMBER * rows.length;
    return pays ? new CopiedRows(members, tableId, copiedCount) : undefined;
  }

  private constructor(members: Members, tableId: number, copiedCount: number) {
    this.#members = members;
    this.#tableId = tableId;
    this.#count = members.table.count;
    this.#copiedCount = copiedCount;
  }

  /** Yields the paths that the copy still lacks. A coordinator on this node gets empty messages. */
  *missingPaths(maxBytes: number): Generator<ReadMessage> {
    const { paths, maxPathLength } = this.#members.table;
    const maxPaths = Math.ceil(maxBytes / (maxPathLength + COPIED_PATH_BYTES));
    while (this.#copiedCount < this.#count) {
      const known = this.#copiedCount;
      this.#copiedCount = Math.min(this.#count, known + maxPaths);
      const devices = paths.slice(known, this.#copiedCount);
      const numbering = { known, tags: NO_TAGS, tableId: this.#tableId };
      yield new UnencodedSets(NO_SETS, devices.length * COPIED_PATH_BYTES, () => ({ ...NO_SETS, devices, numbering }));
    }
  }

  /** Replaces the numbers of the selection by the rows of the table. The message must lack its tag columns. */
  withRows(message: SetsMessage): SetsMessage {
    const numbering = { known: this.#count, tags: NO_TAGS, tableId: this.#tableId };
    return { ...message, devices: [], deviceOfRow: rowsAt(this.#members.rows, message.deviceOfRow), numbering };
  }
}
