import { killNode, restartNode } from "@ringtide/cli";
import { expect, it, onTestFinished } from "vitest";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { CountingQuery } from "../../support/counting-query.ts";

it("a continuous query misses no window when its node is killed", async () => {
  const cluster = await startTestCluster();
  onTestFinished(() => endTestCluster(cluster));
  await caughtUp(rpcAddresses(cluster));
  const query = await CountingQuery.create(rpcAddresses(cluster));
  const killed = await query.node();
  await killNode(cluster.directory, killed);
  await query.catchesUp();
  const heir = await query.node();
  expect(heir).not.toBe(killed);
  await restartNode(cluster.directory, killed);
  // A node that restarts quickly keeps the query, and must not reuse the sequence numbers of its writes.
  await killNode(cluster.directory, heir);
  await restartNode(cluster.directory, heir);
  await query.catchesUp();
  await query.drop();
});
