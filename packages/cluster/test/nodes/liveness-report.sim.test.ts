import type { ClusterNode } from "@ringtide/cluster";
import { encodeCommand } from "@ringtide/engine";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { SyncGate } from "../support/sync-gate.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

function write(node: ClusterNode, time: number): Promise<unknown> {
  const payload = encodeCommand(undefined, {
    kind: "insertRows",
    rows: [{ device: "root.a.d", time: BigInt(time), measurements: ["s"], values: [{ kind: "integer", value: 1n }] }],
  });
  return node.cluster.coordinator.write(GROUP, undefined, () => payload);
}

async function startThree(nodes: VirtualNodes, heldDirectory?: string) {
  const gate = new SyncGate(heldDirectory);
  await nodes.form(3, { diskStallLimitMs: 500 }, (id) => (id === 1 ? { disk: gate.wrap } : {}));
  await nodes.untilNode1Leads();
  return { gate, first: nodes.node(1), second: nodes.node(2), third: nodes.node(3) };
}

const statusOf = (node: ClusterNode) => node.cluster.replica(GROUP)?.raft.status();

it("another node takes over from a leader whose disk hangs while its event loop keeps running", () =>
  simulate(async (nodes) => {
    const { gate, first, second, third } = await startThree(nodes);
    const term = statusOf(first)?.term ?? 0;

    gate.hold();
    // A leader acknowledges only what its own disk has, so it never learns the outcome of this write.
    await expect(write(first, 1)).rejects.toMatchObject({ code: "LEADERSHIP_LOST" });
    expect(first.cluster.localStatus().oldestPendingSyncMs).toBeGreaterThan(500);
    await nodes.until(
      "another node leads",
      () => [second, third].some((node) => statusOf(node)?.leaderReady === true),
      30_000,
    );
    expect(statusOf(first)?.role).not.toBe("leader");
    expect(Math.max(...[second, third].map((node) => statusOf(node)?.term ?? 0))).toBeGreaterThan(term);
    await write(second, 2);
    expect(statusOf(first)?.role).not.toBe("leader");

    const toldAgeMs = (node: ClusterNode) =>
      node.cluster.peers.livenessOf(first.cluster.self)?.oldestPendingSyncMs ?? 0;
    await nodes.until("the others know well how long it hangs", () =>
      [second, third].every((n) => toldAgeMs(n) > 2500),
    );
    const releasedMs = nodes.world.nowMs;
    const commit = Math.max(...[second, third].map((node) => statusOf(node)?.commit ?? 0));
    gate.release();
    await nodes.until("node 1 has applied what it missed", () => (statusOf(first)?.applied ?? 0) >= commit);
    // A disk that hung may hang again. Balancing, which runs every 3 s, must not return leadership yet.
    await nodes.pass(3500);
    const movesBack = () =>
      nodes.logged("transferring leadership").filter(({ atMs, fields }) => atMs >= releasedMs && fields["to"] === 1);
    expect(movesBack()).toEqual([]);
    await nodes.until("leadership moves back later", () => movesBack().length > 0, 120_000);
  }));

it("another node takes over from a leader whose data disk hangs while its log disk works", () =>
  simulate(async (nodes) => {
    const { gate, first, second, third } = await startThree(nodes, "/groups/");
    await write(first, 1);
    gate.hold();
    const flush = first.cluster.coordinator.flush(GROUP).catch((error: unknown) => error);
    await nodes.until("another node leads", () => [second, third].some((node) => statusOf(node)?.leaderReady === true));
    expect(first.cluster.localStatus().oldestPendingSyncMs).toBeGreaterThan(500);
    await write(second, 2);
    expect(statusOf(first)?.role).not.toBe("leader");
    gate.release();
    await flush;
  }));

it.each([
  ["FLUSH", (node: ClusterNode) => node.cluster.data.flush()],
  ["MERGE", (node: ClusterNode) => node.cluster.data.compactFiles(false)],
  ["FULL MERGE", (node: ClusterNode) => node.cluster.data.compactFiles(true)],
])("%s succeeds although the leader changes while it waits", (_, run) =>
  simulate(async (nodes) => {
    const { gate, first, second } = await startThree(nodes);
    await write(first, 1);
    gate.hold();
    await run(second);
    expect(statusOf(first)?.role).not.toBe("leader");
    gate.release();
  }),
);
