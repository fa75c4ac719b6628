import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";

const DEVICES = Array.from({ length: 30 }, (_, i) => `d${i}`);
const LIMIT = ["--max_series", String(DEVICES.length)];

it("a full node of either version stops all tenants until the upgrade completes, and then only the large one", async () => {
  const { nodes } = await releasedNodes(PREVIOUS.commit);
  const [first, second, last] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const addresses = nodes.map(({ rpc }) => rpc);
  const restart = async (node: NodeProcess, version: "released" | "today", args: readonly string[] = []) => {
    await node.stop();
    await node.startAs(version, args);
    await caughtUp(addresses);
  };
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const session = await connect({ addresses: [second.rpc] });
  onTestFinished(() => session.close());
  const create = (device: string, measurement = "s") =>
    refusal(session.execute(`INSERT INTO ${device}(time, ${measurement}) VALUES (1, 1)`));
  for (const device of DEVICES) expect(await create(`root.big.${device}`)).toBe("no error");
  let bigSeries = DEVICES.length;
  /** Leaders learn from heartbeats that a node is full. Until then, the large tenant can still add series. */
  const leadersKnowLimit = async () => {
    for (const device of DEVICES)
      await eventually(`the leader of ${device} knows the limit`, async () => {
        const outcome = await create(`root.big.${device}`, `s${bigSeries}`);
        if (outcome === "no error") bigSeries++;
        return outcome.startsWith("SERIES_LIMIT");
      });
  };
  /** The devices are in all groups, so leaders of both versions answer. */
  const expectAllRejected = async () => {
    await leadersKnowLimit();
    for (const device of DEVICES) expect(await create(`root.small.${device}`)).toMatch(/^SERIES_LIMIT/);
  };

  await restart(first, "today", LIMIT);
  await expectAllRejected();
  await restart(first, "today");
  await restart(last, "released", LIMIT);
  await expectAllRejected();

  await restart(second, "today");
  await restart(last, "today", LIMIT);
  await leadersKnowLimit();
  await eventually("the small tenant creates a series", async () => (await create("root.small.d0")) === "no error");
  expect(await create("root.big.new")).toContain(`root.big holds ${bigSeries} series`);
});
