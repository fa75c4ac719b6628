import { DataType } from "@ringtide/tsfile";
import type { Dialect } from "./dialect.ts";
import { FUNCTIONS_0_13 } from "./functions.ts";
import { IOTDB_LISTS, IOTDB_RULES, IOTDB_SYNTAX, IOTDB_WRITES } from "./iotdb.ts";
import { inOrderOfNames } from "./name-order.ts";
import { showAs } from "./shows.ts";

export const IOTDB_0_13: Dialect = {
  name: "iotdb-0.13",
  release: "0.13.4",
  syntax: {
    ...IOTDB_SYNTAX,
    namesKeepQuotes: true,
    signsEndNames: true,
    yearsHaveDays: true,
    hasDisableAlign: true,
    tracesRows: true,
  },
  writes: IOTDB_WRITES,
  rules: {
    ...IOTDB_RULES,
    fixesDepth: true,
    order: inOrderOfNames,
    ordersLevelsByName: true,
    ordersByFrom: true,
    requiresTagKey: true,
    fillsFromOutside: "within a distance",
    showsDetails: true,
    show: showAs({
      showTimeseries: { names: [], renamed: { "max point number": null } },
      showDevices: { names: [], renamed: { template: null } },
      countDevices: { names: ["devices"] },
      countStorageGroups: { names: ["storage group"] },
      countByLevel: { names: ["column", "count"], counts: DataType.INT32 },
    }),
  },
  lists: { ...IOTDB_LISTS, functions: FUNCTIONS_0_13, ttl: "ttl(ms)" },
};
