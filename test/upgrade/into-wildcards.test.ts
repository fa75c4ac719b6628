import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** Enough devices that every group has some. */
const DEVICES = 12;
const MEANS = "SELECT avg(*) INTO root.means.::(::) FROM root.raw.** GROUP BY ([0, 10), 10ms)";

it("SELECT avg(*) INTO fails on a text series as before, and skips it after the last upgrade", async () => {
  const { nodes } = await releasedNodes("7e4ced9c");
  const [first, ...others] = nodes as [NodeProcess, ...NodeProcess[]];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const upgrade = async (node: NodeProcess) => {
    await node.stop();
    await node.startAs("today");
    await caughtUp(nodes.map(({ rpc }) => rpc));
  };
  await upgrade(first);
  const session = await connectPinned(first.rpc, HANG_LIMIT_MS);
  for (let i = 0; i < DEVICES; i++)
    await session.execute(`INSERT INTO root.raw.d${i}(time, heat, state) VALUES (1, 1.5, 'on')`);
  expect(await refusal(session.execute(MEANS))).toMatch(/^SQL_SEMANTIC: .*avg needs numbers/);

  for (const node of others) await upgrade(node);
  await expect.poll(() => refusal(session.execute(MEANS))).toBe("no error");
  const [count] = await (await session.execute("COUNT TIMESERIES root.means")).toArray();
  expect(Number(count?.values[0])).toBe(DEVICES);
  await session.close();
});
