/* Says in words what a statement without a result set has done. The unit of `affected` depends on the statement. */

import { counted } from "@ringtide/common";
import type { Statement } from "@ringtide/sql";
import type { StatementResult } from "./requests.ts";

export function countedSeries(count: number): string {
  return `${count.toLocaleString("en-US")} series`;
}

/** Statements on one named object have no count that tells a reader anything. */
const SUMMARIES: { readonly [Kind in Statement["kind"]]?: (affected: number) => string } = {
  insert: (rows) => `wrote ${counted(rows, "row")}`,
  createTimeseries: (series) => `created ${countedSeries(series)}`,
  createAlignedTimeseries: (series) => `created ${countedSeries(series)}`,
  activateTemplate: (series) => `created ${countedSeries(series)}`,
  // These two also count the series that needed no change.
  widenTimeseries: (series) => `set the type of ${countedSeries(series)}`,
  alterDevice: (series) => `applied to ${countedSeries(series)}`,
  deleteTimeseries: (series) => `deleted ${countedSeries(series)}`,
  deactivateTemplate: (devices) => `deleted the template's series of ${counted(devices, "device")}`,
  deleteStorageGroup: (databases) => `dropped ${counted(databases, "database")}`,
  purgeDeletions: (deletions) => `purged ${counted(deletions, "listed deletion")}`,
  exportSchema: (series) => `exported ${countedSeries(series)}`,
  grantPrivileges: (privileges) => `granted ${counted(privileges, "privilege")}`,
  revokePrivileges: (privileges) => `revoked ${counted(privileges, "privilege")}`,
  killQuery: killed,
  killQueries: killed,
};

function killed(queries: number): string {
  return `killed ${queries} ${queries === 1 ? "query" : "queries"}`;
}

/** Returns undefined for a statement that has rows, or nothing to count. */
export function summaryOfStatement({ kind }: Statement, result: StatementResult): string | undefined {
  return result.kind === "done" ? (result.summary ?? SUMMARIES[kind]?.(result.affected)) : undefined;
}
