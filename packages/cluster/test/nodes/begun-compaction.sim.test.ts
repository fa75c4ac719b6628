import { encodeCompaction } from "@ringtide/engine";
import { EntryKind } from "@ringtide/raft";
import { expect, it } from "vitest";
import { replicaOf, writeCommand } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const GROUP = 16;

it("finishes a compaction whose leader died before the flush for it, although rows wait in memory", async () => {
  const nodes = new VirtualNodes({});
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id))));
  const leader = () =>
    Array.from(nodes.running.values()).find((node) => replicaOf(node, GROUP).raft.status().leaderReady) ??
    expect.fail();
  await nodes.until("the group has a leader", () =>
    Array.from(nodes.running.values()).some((node) => replicaOf(node, GROUP).raft.status().leaderReady),
  );
  const write = (time: bigint) => {
    const values = [{ kind: "integer", value: 1n } as const];
    const row = { device: "root.a.d", time, measurements: ["s"], values };
    return writeCommand(leader(), GROUP, { kind: "insertRows", rows: [row] });
  };
  for (const time of [1n, 2n]) {
    await nodes.during(write(time));
    await nodes.during(leader().cluster.coordinator.flush(GROUP));
  }
  const { raft, storage } = replicaOf(leader(), GROUP);
  const payload = encodeCompaction({
    inputs: storage.files().map(({ index }) => index),
    encoderVersion: 1,
    feedPosition: 0,
  });
  await nodes.during(raft.propose({ kind: EntryKind.COMPACT, session: 0, sequence: 0, payload }, 5000));
  await nodes.during(write(3n));
  await nodes.until("the files are one", () => replicaOf(leader(), GROUP).storage.pendingCompactions === 0, 120_000);
});
