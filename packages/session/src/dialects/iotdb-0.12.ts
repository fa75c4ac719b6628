import { DataType } from "@ringtide/tsfile";
import type { Dialect } from "./dialect.ts";
import { FUNCTIONS_0_12 } from "./functions.ts";
import { IOTDB_LISTS, IOTDB_RULES, IOTDB_SYNTAX, IOTDB_WRITES } from "./iotdb.ts";
import { inOrderOfNames } from "./name-order.ts";
import { showAs } from "./shows.ts";

export const IOTDB_0_12: Dialect = {
  name: "iotdb-0.12",
  release: "0.12.6",
  syntax: {
    ...IOTDB_SYNTAX,
    keepsBackslashes: true,
    hasBackQuotes: false,
    selectsTexts: true,
    allowsTwins: true,
    yearsHaveDays: true,
    hasDisableAlign: true,
  },
  writes: IOTDB_WRITES,
  rules: {
    ...IOTDB_RULES,
    partialNamesInSelectOnly: true,
    selectsBelow: true,
    findsDeepDevices: true,
    hasConstantColumns: true,
    ranksAnyType: true,
    fillsFromOutside: "last points",
    order: inOrderOfNames,
    ordersByFrom: true,
    requiresTagKey: true,
    lastHasEnd: true,
    show: showAs({
      showTimeseries: { names: [] },
      countDevices: { names: ["devices"] },
      countStorageGroups: { names: ["storage group"] },
      countByLevel: { names: ["column", "count"], counts: DataType.INT32 },
    }),
  },
  // The spaces are part of the column name.
  lists: { ...IOTDB_LISTS, functions: FUNCTIONS_0_12, version: "        version" },
};
