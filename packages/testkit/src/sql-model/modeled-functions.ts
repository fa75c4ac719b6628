import { supports } from "@ringtide/common";
import { entryOf, type FunctionName, OF_ROWS } from "@ringtide/sql";

/**
 * The general model covers the functions of release 0.4.0, because test/upgrade/same-results also sends its queries to
 * that release. Later functions have their own tests.
 */
export function isModeled(name: FunctionName): boolean {
  const { since } = entryOf(name);
  return since === undefined || supports({ clusterVersion: 4 }, since);
}

export const MODELED_OF_ROWS: readonly FunctionName[] = OF_ROWS.filter(isModeled);
