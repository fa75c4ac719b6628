import * as today from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess, Settings } from "../robustness/support/node-process.ts";
import { caughtUp, NO_TIMEOUTS } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import type { Client } from "./support/released-programs.ts";

const EXIT_FENCED = 78;
const DEVICES = 12;
const READY = "ready: clients on";
const WAITING = "waiting for the other members to check a fence";

/** Starts three nodes of 0.5.0, writes one row to each device, and kills nodes 2 and 3. */
async function afterPowerCut(): Promise<readonly [NodeProcess, NodeProcess, NodeProcess, Client]> {
  const { programs, nodes } = await releasedNodes("f7d665ff");
  const [one, two, three] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const released = await programs.client();
  await writeAndCount(released, one.rpc, 1);
  await caughtUp(nodes.map(({ rpc }) => rpc));
  await Promise.all([two.kill(), three.kill()]);
  return [one, two, three, released];
}

/** Writes a row to each device, and returns the number of all rows. */
async function writeAndCount(client: Client, address: string, time: number): Promise<number> {
  const session = await client.connect({ addresses: [address], ...NO_TIMEOUTS });
  try {
    for (let i = 0; i < DEVICES; i++)
      await session.execute(`INSERT INTO root.plant.d${i}(time, v) VALUES (${time}, 1)`);
    const result = await session.execute("SELECT v FROM root.plant.* ALIGN BY DEVICE", { consistency: "strong" });
    return (await result.toArray()).length;
  } finally {
    await session.close();
  }
}

function addressOf({ spec: { ports } }: NodeProcess): Settings {
  return {
    internal_meta_port: String(ports.meta),
    internal_data_port: String(ports.data),
    cluster_rpc_port: String(ports.rpc),
  };
}

it("a node that 0.5.0 has fenced at a peer's address returns once all members have answered", async () => {
  const [one, two, three] = await afterPowerCut();
  two.startWith({ version: "released", settings: addressOf(three) });
  expect(await two.ended).toMatchObject({ code: EXIT_FENCED });

  await one.stop();
  one.startWith({});
  two.startWith({ settings: addressOf(three) });
  await two.prints(WAITING);
  three.startWith({ settings: addressOf(two) });
  await Promise.all([two.prints(READY), three.prints(READY)]);
  expect(await writeAndCount(today, one.rpc, 2)).toBe(2 * DEVICES);
});

it("nodes that force-quorum of 0.5.0 has fenced stay out after their upgrade", async () => {
  const [one, two, three, released] = await afterPowerCut();
  const forceQuorum = () =>
    released.operate(today.parseAddress(one.rpc), { do: "forceQuorum", isTrial: false, lost: [2, 3] });
  await expect.poll(forceQuorum).toBeDefined();
  two.startWith({ version: "released" });
  expect(await two.ended).toMatchObject({ code: EXIT_FENCED });

  // Node 3 does not know of the fence. With node 2, it would be a majority.
  await one.kill();
  three.startWith({});
  two.startWith({});
  await two.prints(WAITING);
  // At version 7, the survivor closes its ports to former members, which can then no longer learn of the fence.
  one.startWith({ settings: { hold_upgrade_at: "0.6.0" } });
  await one.prints(READY);
  for (const node of [two, three]) expect(await node.ended).toMatchObject({ code: EXIT_FENCED });
  expect(two.output).not.toContain(READY);
});
