/* Nodes of 0.5.0 cannot run beside this release, but their data opens once they have stopped. */

import { connect, fetchStatus, parseAddress } from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import type { Client } from "./support/released-programs.ts";

const TOO_OLD = "f7d665ff";
const PREVIOUS = "baef76a0c";
const WAY_FORWARD =
  /UNSUPPORTED.* runs a release before 0\.6\.0.* Stop all nodes .* upgrade all nodes to 0\.6\.0 first/;
const DEVICES = ["a", "b", "c", "d", "e", "f"];

type Library = Pick<Client, "connect">;
type Three = [NodeProcess, NodeProcess, NodeProcess];

async function write(library: Library, { rpc }: NodeProcess, time: number): Promise<void> {
  const session = await library.connect({ addresses: [rpc] });
  for (const device of DEVICES) await session.execute(`INSERT INTO root.site.${device}(time, s) VALUES (${time}, 1.5)`);
  await session.close();
}

/** The number of rows of each device. */
async function counts(library: Library, { rpc }: NodeProcess): Promise<number[]> {
  const session = await library.connect({ addresses: [rpc] });
  const [row] = await (await session.execute("SELECT count(s) FROM root.site.*", { consistency: "strong" })).toArray();
  await session.close();
  return Array.from(row?.values ?? [], Number);
}

const each = (rows: number): number[] => DEVICES.map(() => rows);

async function expectRefused(node: NodeProcess, message: RegExp, args: readonly string[] = []): Promise<void> {
  node.startWith({ version: "today", args });
  expect((await node.ended).code).toBe(1);
  expect(node.output).toMatch(message);
}

it("a node refuses to start or join beside running nodes of 0.5.0, which continue with all their data", async () => {
  const { programs, nodes } = await releasedNodes(TOO_OLD, 4);
  const [first, second, third, added] = nodes as [...Three, NodeProcess];
  const released = await programs.client();
  await Promise.all([first, second, third].map((node) => node.startAs("released")));
  await write(released, first, 1);

  await expectRefused(added, WAY_FORWARD);
  await first.stop();
  await expectRefused(first, WAY_FORWARD);
  await write(released, second, 2);

  // This node finds no member at its start, and meets the old one only afterward.
  await Promise.all([second.stop(), third.stop()]);
  first.startWith({ version: "today" });
  await first.prints("there is no response from node 2, 3");
  await second.startAs("released");
  expect((await first.ended).code).toBe(1);
  expect(first.output).toMatch(WAY_FORWARD);

  await first.startAs("released");
  await write(released, first, 3);
  expect(await counts(released, first)).toEqual(each(3));
  expect((await fetchStatus(parseAddress(first.rpc))).nodes).toHaveLength(3);
  for (const node of nodes) expect(node.log).not.toMatch(/FORMAT_UNKNOWN|replicas differ/);
});

it("a majority of a stopped 0.5.0 cluster upgrades, and a member that returns with 0.5.0 gets no entries", async () => {
  const { programs, nodes } = await releasedNodes(TOO_OLD);
  const [first, second, late] = nodes as Three;
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await write(await programs.client(), first, 1);
  await Promise.all(nodes.map((node) => node.kill()));

  await Promise.all([first.startAs("today"), second.startAs("today")]);
  await write({ connect }, first, 2);
  await late.startAs("released");
  await first.prints("node 3 runs a release before 0.6.0");
  await write({ connect }, second, 3);
  await late.stop();
  expect(late.log).not.toContain("FORMAT_UNKNOWN");

  await late.startAs("today");
  await caughtUp(nodes.map(({ rpc }) => rpc));
  await first.stop();
  expect(await counts({ connect }, late)).toEqual(each(3));
});

it("a hold at 0.5.0 keeps a node from starting while it is in effect, and the cluster can still return", async () => {
  const { programs, nodes } = await releasedNodes(PREVIOUS);
  const [first, holder, third] = nodes as Three;
  const released = await programs.client();
  const hold = ["--hold_upgrade_at", "0.5.0"];
  await Promise.all(nodes.map((node) => node.startAs("released", node === holder ? hold : [])));
  await write(released, first, 1);

  await first.stop();
  await expectRefused(first, /CONFIG_CONFLICT: node 2 has hold_upgrade_at .* Remove that key/);
  await first.startAs("released");
  await holder.stop();
  await expectRefused(holder, /CONFIG_CONFLICT: this node has hold_upgrade_at .* Remove that key/, hold);
  await holder.startAs("released", hold);
  await write(released, third, 2);
  const versions = nodes.flatMap(({ log }) =>
    Array.from(log.matchAll(/"version":(\d+).*newer version of the cluster/g)),
  );
  expect(Math.max(...versions.map(([, version]) => Number(version)))).toBe(5);

  await holder.stop();
  await holder.startAs("today");
  expect(await counts({ connect }, holder)).toEqual(each(2));
  // The key has no effect after the switch.
  await holder.stop();
  await holder.startAs("today", hold);
});
