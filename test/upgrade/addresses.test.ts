import { connect } from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess, Settings } from "../robustness/support/node-process.ts";
import { caughtUp, NO_TIMEOUTS } from "../support/cluster.ts";
import { type Finished, runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const EXIT_FENCED = 78;
const DEVICES = 12;
const READY = "ready: clients on";
const WAITING = "waiting for the other members to check a fence";

/** Starts three nodes of 0.5.0, writes one row to each device, and kills nodes 2 and 3. */
async function afterPowerCut(): Promise<readonly [NodeProcess, NodeProcess, NodeProcess]> {
  const { nodes } = await releasedNodes("f7d665ff");
  const [one, two, three] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await writeAndCount(one.rpc, 1);
  await caughtUp(nodes.map(({ rpc }) => rpc));
  await Promise.all([two.kill(), three.kill()]);
  return [one, two, three];
}

/** Writes a row to each device, and returns the number of all rows. */
async function writeAndCount(address: string, time: number): Promise<number> {
  const session = await connect({ addresses: [address], ...NO_TIMEOUTS });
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

function nodetool(address: string, ...args: readonly string[]): Promise<Finished> {
  const [host, port] = address.split(":") as [string, string];
  return runScript("nodetool.sh", ["-h", host, "-p", port, ...args]);
}

it("a node that 0.5.0 has fenced at a peer's address returns once all members have answered", async () => {
  const [one, two, three] = await afterPowerCut();
  two.startWith({ version: "released", settings: addressOf(three) });
  expect(await two.ended).toMatchObject({ code: EXIT_FENCED });

  two.startWith({ settings: addressOf(three) });
  await two.prints(WAITING);
  three.startWith({ settings: addressOf(two) });
  await Promise.all([two.prints(READY), three.prints(READY)]);
  expect(await writeAndCount(one.rpc, 2)).toBe(2 * DEVICES);

  // The lifted fence leaves nothing that keeps the node from returning to 0.5.0.
  await Promise.all([two.kill(), three.kill()]);
  await two.startAs("released");
  expect(await writeAndCount(two.rpc, 3)).toBe(3 * DEVICES);
});

it("an upgraded node at a stopped peer's address serves together with a node of 0.5.0", async () => {
  const [one, two, three] = await afterPowerCut();
  two.startWith({ settings: addressOf(three) });
  await two.prints(READY);
  expect(await writeAndCount(one.rpc, 2)).toBe(2 * DEVICES);
  const { host, ports } = three.spec;
  await expect
    .poll(async () => (await nodetool(three.rpc, "doctor")).out)
    .toContain(`node 2 answers at ${host}:${ports.meta}, the address of node 3`);
  const removal = await runScript("remove-node.sh", ["-h", host, "-p", String(ports.rpc), host, String(ports.meta)]);
  expect(removal).toMatchObject({ code: 1, err: expect.stringContaining("nodes 2 and 3 were last seen at") });
  expect(await writeAndCount(three.rpc, 3)).toBe(3 * DEVICES);
});

it("nodes that force-quorum of 0.5.0 has fenced stay out after their upgrade", async () => {
  const [one, two, three] = await afterPowerCut();
  expect(await nodetool(one.rpc, "force-quorum", "--lost", "2,3", "--yes")).toMatchObject({ code: 0 });
  two.startWith({ version: "released" });
  expect(await two.ended).toMatchObject({ code: EXIT_FENCED });

  // Node 3 does not know of the fence. With node 2, it would be a majority.
  await one.kill();
  await three.startAs("today");
  two.startWith({});
  await two.prints(WAITING);
  await one.startAs("released");
  for (const node of [two, three]) expect(await node.ended).toMatchObject({ code: EXIT_FENCED });
  expect(two.output).not.toContain(READY);
});
