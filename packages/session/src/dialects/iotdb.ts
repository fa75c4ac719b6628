import { type DialectRules, OWN_RULES } from "@ringtide/query";
import { OWN_SYNTAX, type Syntax } from "@ringtide/sql";
import type { ListStyle, WriteStyle } from "./dialect.ts";

/** What all releases of IoTDB have in common. */

export const IOTDB_SYNTAX: Syntax = {
  ...OWN_SYNTAX,
  groupsByValues: false,
  hasAlerts: false,
  hasSubscriptions: false,
  refusesAmbiguity: false,
  takesAnySetting: true,
  followsCalendar: false,
  allowsDay31: true,
  checksNumericTimes: false,
  ttlReach: "storage groups",
  limitsInto: true,
  hasLocalTime: false,
  hasSubqueries: false,
  alwaysCountsRuns: true,
  mixesSetDevices: true,
  deletesRows: false,
  schedules: "earlier",
};

export const IOTDB_WRITES: WriteStyle = {
  repeatsRequests: false,
  takesParts: true,
  newNumbers: "float",
  castsNumbers: false,
  deletionNeeds: { series: "all paths", data: "none" },
  separatesQueries: true,
  templatesAreStrict: false,
};

export const IOTDB_RULES: DialectRules = {
  ...OWN_RULES,
  joinsDevices: true,
  requiresSeries: false,
  hasNotes: false,
  ignoresNeedlessQuotes: false,
  mixesTypes: false,
  mixedNumbers: "exactByDevice",
  keepsColumns: true,
  namesAsTyped: true,
  countsMeasurementsTogether: true,
  endsWithData: false,
  weightsLocf: false,
  fillsPastLast: true,
  fillsOtherTypes: true,
  cutsBackwards: true,
};

export const IOTDB_LISTS: ListStyle = {
  isLater: false,
  version: "version",
  ttl: "ttl",
  hasReloadedKeys: false,
  hasAllNodes: false,
};
