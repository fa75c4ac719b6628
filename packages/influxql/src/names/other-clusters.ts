/* Marks what a measurement has from other clusters, as far as that can make an answer wrong. See `select/ambiguity.ts`. */

import { isPrefixPath, pathAtSource, policyOfPath, type SourceTree, siteOf } from "@ringtide/common";
import { NOWHERE } from "@ringtide/sql";
import type { Measurement } from "../context.ts";
import type { PolicyScope } from "./databases.ts";
import type { Query } from "./summary.ts";

const BELOW = ".**";

/** Sets `undecided` and `mergedTrees`. */
export async function withOtherClusters(
  measurement: Measurement,
  { undecidedSites = [], sourceTrees = [] }: PolicyScope,
  query: Query,
): Promise<Measurement> {
  const { devices = [], undecided } = Object.groupBy(measurement.devices, (pattern) =>
    undecidedSites.includes(siteOf(pattern)?.path ?? "") ? "undecided" : "devices",
  );
  const mergedTrees: string[] = [];
  for (const path of devices.filter((one) => one.endsWith(BELOW)).map((one) => one.slice(0, -BELOW.length)))
    for (const tree of sourceTrees) if (await hasInfluxDatabase(path, tree, query)) mergedTrees.push(tree.path);
  return { ...measurement, devices, ...(undecided && { undecided }), ...(mergedTrees.length > 0 && { mergedTrees }) };
}

/** True if the measurement at `path` holds one of the source's databases whose next names are measurements. */
async function hasInfluxDatabase(path: string, tree: SourceTree, query: Query): Promise<boolean> {
  if (isPrefixPath(path, tree.path)) return tree.influxDatabases.length > 0 || hasPathTags(`${tree.path}.*`, query);
  if (!isPrefixPath(tree.path, path)) return false;
  const { database } = policyOfPath(pathAtSource(path, tree.path));
  return tree.influxDatabases.includes(database) || hasPathTags(path, query);
}

/** True if a tag follows the name of a measurement, as line protocol writes it. */
async function hasPathTags(databasePattern: string, query: Query): Promise<boolean> {
  const path = { text: `${databasePattern}.*.*:*`, place: NOWHERE };
  const { batches } = await query({ kind: "showDevices", path, limit: 1, offset: 0 });
  return (await Array.fromAsync(batches)).some(({ rows }) => rows > 0);
}
