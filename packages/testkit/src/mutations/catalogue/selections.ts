import type { Mutation } from "../mutation.ts";

const SCHEMA = "packages/engine/src/schema";
const REPLICA = "packages/query/src/replica";

/** Bugs in the tables of devices. `selection-mutations.faults.test.ts` names the test that finds each. */
export const SELECTION_MUTATIONS: readonly Mutation[] = [
  {
    name: "scan-table-keeps-altered-devices",
    file: `${SCHEMA}/schema.ts`,
    pattern: "    this.table.update(device);\n    this.#versions.altered(device.path);\n",
    replacement: "    this.#versions.altered(device.path);\n",
    what: "a dropped or widened device keeps its entry in the table that scans use",
  },
  {
    name: "ttl-class-survives-a-new-ttl",
    file: `${SCHEMA}/device-table.ts`,
    pattern: "place < this.#usedCells; place += FIELDS) this.#cells[place] = NONE;",
    replacement: "place < 0; place += FIELDS) this.#cells[place] = NONE;",
    what: "a device keeps its TTL class when a nearer path gets a TTL",
  },
  {
    name: "dropped-device-keeps-its-row",
    file: `${REPLICA}/device-rows.ts`,
    pattern: "schema.version !== grownVersion || ",
    replacement: "",
    what: "a device that is dropped and created again is selected twice",
  },
  {
    name: "widened-device-keeps-its-kind",
    file: `${REPLICA}/device-kinds.ts`,
    pattern: "shared === undefined || tableKind !== lastTableKind || ",
    replacement: "shared === undefined || ",
    what: "a widened device is read with the types of its neighbor",
  },
  {
    name: "retagged-device-keeps-its-row",
    file: `${SCHEMA}/schema.ts`,
    pattern: "    this.#tags.removed(old?.tags);\n    this.#versions.altered(device.path);\n",
    replacement: '    this.#tags.removed(old?.tags);\n    this.#versions.altered("");\n',
    what: "a device is selected by the tags and aliases that it had before ALTER",
  },
  {
    name: "users-share-a-table-of-devices",
    file: `${REPLICA}/device-rows.ts`,
    pattern: "viewOf(context, paths.tops)",
    replacement: '""',
    what: "a user sees the devices and tags that another user's query has listed",
  },
  {
    name: "partly-visible-device-shares-a-kind",
    file: `${REPLICA}/visible-schema.ts`,
    pattern: "{ id: entry.id, kind: 0, aliasCount: 0 }",
    replacement: "entry",
    what: "a user who may read one series of a device also gets its others",
  },
  {
    name: "alias-shared-by-a-kind",
    file: `${REPLICA}/device-kinds.ts`,
    pattern: "(tableKind & HAS_ALIASES) !== 0 &&",
    replacement: "false &&",
    what: "an alias of one device selects the series of all devices with the same measurements",
  },
  {
    name: "dropped-device-stands-for-its-kind",
    file: `${REPLICA}/device-kinds.ts`,
    pattern: "!table.isCurrent(row, this.#context.reader.schema)",
    replacement: "false",
    what: "a device that is dropped during a selection hides all devices of its kind",
  },
  {
    name: "series-order-taken-for-path-order",
    file: `${REPLICA}/device-rows.ts`,
    pattern: "this.#hasTwoOrders ||= ordersDiffer(one, other);",
    replacement: "",
    what: "a new device `d1-a` comes before `d1`",
  },
];
