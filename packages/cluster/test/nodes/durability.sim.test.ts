import type { ClusterNode } from "@ringtide/cluster";
import { encodeCommand } from "@ringtide/engine";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { SyncGate } from "../support/sync-gate.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

async function startGated(nodes: VirtualNodes) {
  const gates = [new SyncGate(), new SyncGate(), new SyncGate()] as const;
  await nodes.form(3, { electionMinMs: 1500, electionMaxMs: 2000 }, (id) => ({ disk: gates[id - 1]?.wrap }));
  await nodes.untilNode1Leads();
  return { gates, write: () => writeRow(nodes.node(1)) };
}

function writeRow(node: ClusterNode): Promise<unknown> {
  const payload = encodeCommand(undefined, {
    kind: "insertRows",
    rows: [{ device: "root.a.d", time: 1n, measurements: ["s"], values: [{ kind: "integer", value: 1n }] }],
  });
  return node.cluster.coordinator.write(GROUP, undefined, () => payload);
}

/** True when the promise has not settled after a short wait. */
async function isOpen(nodes: VirtualNodes, promise: Promise<unknown>): Promise<boolean> {
  const open = Symbol("open");
  const first = await Promise.race([promise, nodes.pass(400).then(() => open)]);
  return first === open;
}

it("acknowledges a write only after fdatasync on the leader and one follower: both followers held", () =>
  simulate(async (nodes) => {
    const { gates, write } = await startGated(nodes);
    gates[1].hold();
    gates[2].hold();
    const acknowledged = write();
    expect(await isOpen(nodes, acknowledged)).toBe(true);
    gates[1].release();
    await acknowledged;
  }));

it("acknowledges a write only after fdatasync of a quorum: the leader and one follower held", () =>
  simulate(async (nodes) => {
    const { gates, write } = await startGated(nodes);
    gates[0].hold();
    gates[1].hold();
    const acknowledged = write();
    expect(await isOpen(nodes, acknowledged)).toBe(true);
    gates[0].release();
    await acknowledged;
  }));

it("acknowledges a write without waiting for the disk of a third node", () =>
  simulate(async (nodes) => {
    const { gates, write } = await startGated(nodes);
    gates[2].hold();
    await write();
  }));
