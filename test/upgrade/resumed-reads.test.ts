import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp, ledAtHome } from "../support/cluster.ts";
import { digestOfResult, groupOfDevice, writeRandomRows } from "../support/long-results.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const DEVICE = "root.long.d0";
const SQL = `SELECT * FROM ${DEVICE}`;
const SIZE = { rows: 700_000, columns: 4 };

it("a query that loses its replica fails while version 7e4ced9c is a member, and continues after the upgrade", async () => {
  const { nodes } = await releasedNodes("7e4ced9c");
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const addresses = nodes.map(({ rpc }) => rpc);
  await writeRandomRows(addresses, [DEVICE], SIZE);
  await ledAtHome(addresses);
  const group = await groupOfDevice(addresses[0] as string, DEVICE);
  const leader = nodes.find(({ rpc }) => rpc === group.leader) as NodeProcess;
  const [asked, third] = nodes.filter((node) => node !== leader) as [NodeProcess, NodeProcess];
  const upgrade = async (node: NodeProcess) => {
    await node.stop();
    await node.startAs("today");
    await caughtUp(addresses);
    await ledAtHome(addresses);
  };
  const killingLeader = () => digestOfResult(asked.rpc, SQL, () => leader.kill());

  await upgrade(asked);
  const undisturbed = await digestOfResult(asked.rpc, SQL);
  expect(undisturbed.rows).toBe(SIZE.rows);
  await expect(killingLeader()).rejects.toMatchObject({ code: "NET_CLOSED" });
  expect(asked.output).not.toContain("read resumed");

  await upgrade(leader);
  await upgrade(third);
  // This report needs cluster version 4.
  const usage = () => fetch(`http://${asked.http}/console/usage`, { headers: { "ringtide-console": "1" } });
  await expect.poll(async () => (await usage()).json()).not.toHaveProperty("error");
  expect(await killingLeader()).toEqual(undisturbed);
  expect(asked.output).toContain("read resumed after its replica failed");
});
