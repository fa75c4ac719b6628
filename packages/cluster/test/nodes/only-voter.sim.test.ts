import { expect, it } from "vitest";
import { simulate } from "../support/virtual-nodes.ts";
import { insertRow } from "../support/written-rows.ts";

const VALUES = { s: { kind: "integer", value: 1n } } as const;

it.each([
  ["disk", 1],
  ["disk", 3],
  ["process", 1],
  ["process", 3],
])("the only voter of a group keeps leading while its %s stalls, in a cluster of %i", (what, count) =>
  simulate(async (nodes) => {
    await nodes.form(count, { replicas: 1, diskStallLimitMs: 3000, loopStallLimitMs: 3000 });
    await nodes.untilNode1Leads();
    await insertRow(nodes.node(1), "root.a.d", 1n, VALUES);
    const { term } = nodes.replica(1).raft.status();
    const { disk, process } = nodes.machine(1);

    if (what === "disk") disk.device.stall();
    else process?.pause();
    const write = insertRow(nodes.node(count), "root.a.d", 2n, VALUES);
    const stall = nodes.pass(3500).then(() => {
      disk.device.release();
      process?.resume();
    });
    await Promise.all([write, stall]);

    await nodes.pass(100);
    expect(nodes.replica(1).raft.status()).toMatchObject({ role: "leader", term });
  }),
);

it("a leader that has followers steps down after its process stalls", () =>
  simulate(async (nodes) => {
    // The followers wait longer than the stall, so only the leader itself can end its leadership.
    await nodes.form(3, { loopStallLimitMs: 1000, electionMinMs: 5000, electionMaxMs: 6000 });
    await nodes.untilNode1Leads();
    await insertRow(nodes.node(1), "root.a.d", 1n, VALUES);
    const { process } = nodes.machine(1);

    process?.pause();
    await nodes.pass(1500);
    process?.resume();
    await nodes.pass(100);
    expect(nodes.replica(1).raft.status().role).toBe("follower");
  }));
