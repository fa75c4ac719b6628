import type { RunningCluster } from "@ringtide/cluster";
import { dataGroup } from "@ringtide/common";
import { expect, it } from "vitest";
import { orderOf } from "../src/operator/job-order.ts";
import { type Changes, soundCluster } from "./support/cluster-facts.ts";

/** Only a request with a storage group uses the cluster. */
const cluster = {} as RunningCluster;
/** Nodes 1, 2 and 3 have the group. */
const FROM_3 = { kind: "full", node: 2, from: 3, group: "data(1,0)" } as const;
const order = (changed: Readonly<Record<number, Changes | undefined>>) =>
  orderOf(cluster, soundCluster(changed), FROM_3);
const has = (digest: string) => ({ stateDigests: [{ index: 4000, digest }] });
const [a, b, c] = [{ replicas: has("a") }, { replicas: has("b") }, { replicas: has("c") }];

it.each([
  ["is down", { 3: undefined }, "node 3 does not respond"],
  ["is damaged", { 3: { replicas: { damagedFiles: 1 } } }, "data(1,0) on node 3 is itself damaged"],
  ["has another state than the majority", { 1: a, 2: a, 3: b }, "data(1,0) on node 3 diverged from the majority"],
  [
    "needs a snapshot",
    { 1: { replicas: { role: "leader", firstIndex: 3000 } }, 3: { replicas: { lastIndex: 2000 } } },
    "data(1,0) on node 3 is so far behind",
  ],
  ["is out of service", { 3: { replicas: { differs: "out" } } }, "data(1,0) on node 3 diverged from the majority"],
] as const)("rejects a source node that %s", async (_, changed, text) => {
  await expect(order(changed)).rejects.toMatchObject({
    code: "REPLICA_UNFIT",
    message: expect.stringContaining(text) as string,
  });
});

it.each([
  ["all agree", { 1: a, 2: a, 3: a }],
  ["it is one of the majority", { 1: a, 2: b, 3: a }],
  ["there is no majority", { 1: a, 2: b, 3: c }],
  ["there is no majority any more", { 1: a, 2: b, 3: { replicas: { ...has("c"), differs: "out" } } }],
] as const)("accepts a source node when %s", async (_, changed) => {
  expect(await order(changed)).toEqual({ kind: "full", nodes: [2], groups: [dataGroup(1, 0)], from: 3 });
});
