import { parseAddress } from "@ringtide/client";
import { valueAt } from "@ringtide/tsfile";
import { HttpClient } from "./peers/http.ts";
import { PATIENCE_MS, type WatchedCluster } from "./watched-cluster.ts";

/** Returns the port of a listener of the first node. */
export function portOf(cluster: WatchedCluster, listener: "http" | "mqtt"): number {
  const address = cluster.nodes[0]?.[listener];
  if (address === undefined) throw new Error(`the first node has no ${listener} listener`);
  return parseAddress(address).port;
}

/** Starts the cluster, and returns an HTTP client for its first node. Fails unless that node reports that it is ready. */
export async function startWithHttp(cluster: WatchedCluster): Promise<HttpClient> {
  await cluster.start();
  const http = new HttpClient(portOf(cluster, "http"));
  await http.call("GET", "/ready");
  return http;
}

/** Counts the points of all series below `root.DATABASE`. */
export async function countPointsIn(cluster: WatchedCluster, database: string): Promise<number> {
  const result = await cluster.session.execute(`SELECT count(*) FROM root.${database}.** GROUP BY LEVEL = 1`, {
    timeoutMs: PATIENCE_MS,
  });
  let points = 0;
  for await (const { columns } of result.batches()) for (const column of columns) points += Number(valueAt(column, 0));
  return points;
}
