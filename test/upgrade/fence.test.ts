import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp, NO_TIMEOUTS } from "../support/cluster.ts";
import { type Finished, runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** With two replicas, one lost node costs two groups their majority, and leaves a survivor of each version. */
const FLAGS = ["--default_replica_num", "2"];
const DEVICES = 12;

function nodetool({ rpc }: NodeProcess, ...args: readonly string[]): Promise<Finished> {
  const [host, port] = rpc.split(":") as [string, string];
  return runScript("nodetool.sh", ["-h", host, "-p", port, ...args]);
}

it("force-quorum and remove work with a survivor of version 24583581, which is reported as lacking the fence", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [upgraded, released, lost] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released", FLAGS)));
  await upgraded.stop();
  await upgraded.startAs("today", FLAGS);
  await caughtUp(nodes.map(({ rpc }) => rpc));
  await lost.kill();

  await expect
    .poll(async () => (await nodetool(released, "force-quorum")).out)
    .toMatch(/^2 groups without a majority.*No node is fenced, because the contacted node runs an older release/s);
  expect(await nodetool(released, "force-quorum", "--lost", "3", "--yes")).toMatchObject({
    code: 1,
    err: expect.stringContaining("runs a release without --lost"),
  });
  expect(await nodetool(upgraded, "force-quorum", "--yes")).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^2 groups .*Fenced permanently: node 3.*Node 2 cannot store the fence.*older release/s),
  });

  // The released node learns of the fence from its first heartbeat, which may be before or after it is ready.
  await Promise.allSettled([lost.startAs("released", FLAGS)]);
  await expect.poll(() => lost.output).toContain("this node was removed from the cluster");

  expect(await nodetool(released, "remove", "3")).toMatchObject({ code: 0, out: expect.stringMatching(/^removed/) });
  const session = await connect({ addresses: [released.rpc], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  for (let i = 0; i < DEVICES; i++) await session.execute(`INSERT INTO root.plant.d${i}(time, v) VALUES (${i}, 1)`);
  const result = await session.execute("SELECT v FROM root.plant.*", { consistency: "strong" });
  expect(await result.toArray()).toHaveLength(DEVICES);
});
