import type { Mutation } from "../mutation.ts";

const BATCH = "packages/tsfile/src/row-batch";
const ENGINE = "packages/engine/src";
const DATA = "packages/cluster/src/data";

const ALL: readonly Mutation[] = [
  {
    name: "batch-grouped-by-layout",
    file: `${BATCH}/builder.ts`,
    pattern: "for (const row of rows) builder.#addPlainRow(row);",
    replacement:
      "for (const row of [...Map.groupBy(rows, (one) => one.layout).values()].flat()) builder.#addPlainRow(row);",
    what: "a batch groups its rows by layout, so two writes of one point change their order",
  },
  {
    name: "range-too-wide-for-one-byte",
    file: `${BATCH}/narrowing.ts`,
    pattern: "range < 0x100 ?",
    replacement: "range <= 0x100 ?",
    what: "a column whose values span 256 gets one byte",
  },
  {
    name: "batch-memory-reused",
    file: `${BATCH}/builder.ts`,
    pattern: "pooledValues(DataType.BOOLEAN, maxBytes).values as Uint8Array;",
    replacement: "(this.reused ??= new Uint8Array(2 ** 20));",
    what: "a builder writes each batch to the same memory, although the previous one is not in the log yet",
  },
  {
    name: "row-read-with-another-base",
    file: `${ENGINE}/memory/row-formats.ts`,
    pattern: "this.#numbers.get(format)",
    replacement:
      "this.#numbers.get(this.list.find((one) => one.typesKey === format.typesKey && one.fixedBytes === format.fixedBytes) ?? format)",
    what: "the memtable reads a narrow row with the bases of an earlier batch",
  },
  {
    name: "leader-predicts-an-id",
    file: `${DATA}/shared-inserts.ts`,
    pattern: "return id ?? path;",
    replacement: "return id ?? rules.schema.nextIds.device;",
    what: "the leader gives a new device the id that it expects it to get",
  },
  {
    name: "ids-despite-a-pending-deletion",
    file: `${DATA}/leader-writes.ts`,
    pattern: "if (this.#changes.hasDeletion(appliedIndex)) return noneTaken();",
    replacement: "",
    what: "the leader uses the id of a device that an entry in its log deletes",
  },
  {
    name: "ids-despite-a-pending-expiry",
    file: `${DATA}/leader-writes.ts`,
    pattern: "const deletes = devices.map((device) => new PathPattern(device));",
    replacement: "const deletes = [];",
    what: "the leader uses the id of a device that is about to expire",
  },
  {
    name: "ids-before-the-leader-is-ready",
    file: `${DATA}/data-group.ts`,
    pattern: "(isImport(request.payload) || sharesEntry)",
    replacement: "isImport(request.payload)",
    what: "a new leader uses the id of a device that an entry of the previous term deletes",
  },
  {
    name: "ids-applied-after-a-split",
    file: `${ENGINE}/engine.ts`,
    pattern: "if (epoch !== this.epoch)",
    replacement: 'if (epoch !== this.epoch && command.kind !== "insertBatches")',
    what: "an entry with ids is applied after a split has moved its devices",
  },
  {
    name: "ids-not-restored",
    file: `${ENGINE}/schema/schema.ts`,
    pattern: "    for (const one of series) this.#append(device, one.id, one);\n",
    replacement:
      "    for (const one of series) this.#append(device, one.id, one);\n    this.table.update(new Device(id, path, 0, false));\n",
    what: "a replica does not know the ids of the devices in its checkpoint or snapshot",
  },
  {
    name: "series-ids-survive-a-drop",
    file: `${ENGINE}/schema/device.ts`,
    pattern: "    this.rowIds = 0;\n    this.rowLayout = NO_ROW_LAYOUT;\n",
    replacement: "",
    what: "a device keeps the cached ids of a dropped series, so its next rows go to that series",
  },
];

/** Bugs in row batches and device ids. */
export const BATCH_MUTATIONS: readonly Mutation[] = ALL.map((mutation) => ({ ...mutation, scenario: "batches" }));
