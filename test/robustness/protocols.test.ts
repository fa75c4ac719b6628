import { amount, checksSpeed, SEED } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { ProtocolCluster } from "./support/protocol-cluster.ts";
import { protocolRun } from "./support/protocol-run.ts";

it("line protocol and MQTT lose nothing while nodes are killed, groups split and disks are full", async () => {
  const nodes = await ProtocolCluster.start({});
  onTestFinished(() => nodes.cluster.end());
  const options = { runMs: amount(15_000, 300_000), rowsPerSecond: 50, seed: SEED, note: console.log };
  const result = await protocolRun(nodes, options);
  console.log(JSON.stringify(result));
  const { line, mqtt, kills, splitGroups, foundPoints, problems } = result;
  expect(problems, `SEED=${SEED}`).toEqual([]);
  expect(Math.min(line.acknowledgedPoints, mqtt.acknowledgedPoints, kills, splitGroups)).toBeGreaterThan(0);
  expect(foundPoints).toEqual(Array(4).fill(line.acknowledgedPoints + mqtt.acknowledgedPoints));
  if (checksSpeed) expect(line.slowestMs).toBeLessThan(4000);
});
