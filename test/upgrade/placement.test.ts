import { addressOf } from "@ringtide/cli";
import { connect, fetchRing, fetchStatus, type MovesReport, operate } from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp, NO_TIMEOUTS } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const SITES = ["east", "east", "west"];

it("a cluster that version 24583581 has placed well moves no data, and weights wait for the upgrade", async () => {
  const { nodes } = await releasedNodes("24583581");
  const addresses = nodes.map(({ rpc }) => rpc);
  const flagsOf = (node: NodeProcess) => ["--default_replica_num", "2", "--location", `${SITES[nodes.indexOf(node)]}`];
  await Promise.all(nodes.map((node) => node.startAs("released", flagsOf(node))));
  const address = addressOf(addresses[0] as string);
  const members = async () => (await fetchRing(address)).groups.map((group) => group.members);
  const moves = () => operate<MovesReport>(address, { do: "moves" });
  const weights = async () => (await fetchStatus(address)).nodes.map(({ weight = 1 }) => weight);
  await expect.poll(members).toEqual(Array(3).fill(expect.arrayContaining([3])));
  await expect.poll(moves).toMatchObject({ moves: [], waiting: [] });
  // One device makes the sizes of the groups as uneven as possible.
  const session = await connect({ addresses, ...NO_TIMEOUTS });
  await session.execute("INSERT INTO root.plant.d(time, s) VALUES (1, 1.5)");
  await session.execute("FLUSH");
  await session.close();
  const placed = await members();

  for (const node of nodes) {
    expect(await weights()).toEqual([1, 1, 1]);
    await node.stop();
    // The nodes record their weights at different times, so the weight must be too close to 1 to cause a move.
    await node.startAs("today", [...flagsOf(node), "--weight", "1.01"]);
    await caughtUp(addresses);
    expect(await moves()).toMatchObject({ moves: [], waiting: [] });
  }
  await expect.poll(weights).toEqual([1.01, 1.01, 1.01]);
  expect(await moves()).toMatchObject({ moves: [], waiting: [] });
  expect(await members()).toEqual(placed);
  expect((await fetchStatus(address)).sites?.map(({ site }) => site)).toEqual(["east", "west"]);
});
