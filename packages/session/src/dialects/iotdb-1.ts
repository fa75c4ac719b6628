import { DataType } from "@ringtide/tsfile";
import type { Dialect } from "./dialect.ts";
import { FUNCTIONS_1 } from "./functions.ts";
import { IOTDB_LISTS, IOTDB_RULES, IOTDB_SYNTAX, IOTDB_WRITES } from "./iotdb.ts";
import { inOrderOfNames, inOrderOfTags } from "./name-order.ts";
import { showAs, TTL } from "./shows.ts";

const { INT64 } = DataType;

/** All releases from 1.0 on. */
export const IOTDB_1: Dialect = {
  name: "iotdb-1",
  release: "2.0.5",
  syntax: {
    ...IOTDB_SYNTAX,
    keepsBackslashes: true,
    escapesQuotes: false,
    quotesSigns: true,
    signsEndNames: true,
    tracesRows: true,
    ttlReach: "device",
    schedules: "later",
  },
  writes: {
    ...IOTDB_WRITES,
    newNumbers: "double",
    castsNumbers: true,
    separatesQueries: false,
    templatesAreStrict: true,
  },
  rules: {
    ...IOTDB_RULES,
    fixesDepth: true,
    namesInShort: true,
    order: inOrderOfNames,
    ordersLevelsByName: true,
    mixesDevices: true,
    fillsFromOutside: "never",
    lastColumns: ["Timeseries", "Value", "DataType"],
    lastShowsAliases: false,
    restrictsTags: true,
    tagOrder: inOrderOfTags,
    showsDetails: true,
    hasChildTypes: true,
    show: showAs({
      showStorageGroup: { names: ["Database"] },
      showTimeseries: {
        names: ["Timeseries", "Alias", "Database", "DataType", "Encoding", "Compression", "Tags", "Attributes"],
        renamed: { deadband: "Deadband", "deadband parameters": "DeadbandParameters", "max point number": null },
        added: [["ViewType", "BASE"]],
      },
      showDevices: {
        names: ["Device"],
        renamed: { "storage group": "Database", isAligned: "IsAligned", template: "Template" },
        added: [["TTL(ms)", TTL]],
      },
      showChildPaths: { names: ["ChildPaths", "NodeTypes"] },
      showChildNodes: { names: ["ChildNodes"] },
      countTimeseries: { names: ["count(timeseries)"], counts: INT64 },
      countDevices: { names: ["count(devices)"], counts: INT64 },
      countNodes: { names: ["count(nodes)"], counts: INT64 },
      countStorageGroups: { names: ["count"] },
      countByLevel: { names: ["Column", "count(timeseries)"], counts: INT64 },
    }),
  },
  lists: { ...IOTDB_LISTS, functions: FUNCTIONS_1, isLater: true, version: "Version", ttl: "TTL(ms)" },
};
