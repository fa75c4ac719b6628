import type { ClusterNode, ClusterOptions } from "@ringtide/cluster";
import { wrapDisk } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { afterEach, expect, it } from "vitest";
import {
  chooseAddresses,
  eventually,
  nodeOptions,
  replicaOf,
  startNode,
  temporaryDirectory,
  writeCommand,
} from "../support/nodes.ts";
import { GROUP, read, readLast, write } from "../support/reads.ts";

let nodes: ClusterNode[] = [];
let directory: { readonly path: string; remove(): void } | undefined;
let release = (): void => undefined;
afterEach(async () => {
  release();
  for (const node of nodes.splice(0)) await node.close();
  directory?.remove();
});

/** Number of data groups of which a node has replicas. */
const GROUPS = 3;
const CLOSE_BYTES = 20_000;
const LIMIT_BYTES = 60_000;
const MAX_ENTRY_BYTES = 4096;
const TEXT_BYTES = 1000;
const WRITES = 200;

async function writeText(node: ClusterNode, time: number): Promise<void> {
  const values = [{ kind: "text", value: "x".repeat(TEXT_BYTES) }] as const;
  const rows = [{ device: "root.a.large", time: BigInt(time), measurements: ["s"], values }];
  await writeCommand(node, GROUP, { kind: "insertRows", rows });
}

/**
 * Starts three nodes. The third cannot write the files of its replica, and has accepted all the entries that it accepts
 * in that state.
 */
async function fillFollower() {
  directory = temporaryDirectory();
  const { path } = directory;
  const seeds = await chooseAddresses(3);
  const held = new Promise<void>((done) => {
    release = done;
  });
  const inner = createDisk();
  const disk = wrapDisk(inner, {
    open: async (file, mode) => {
      if (file.includes(`/groups/${GROUP}/`)) await held;
      return inner.open(file, mode);
    },
  });
  const optionsOf = (index: number, changes: Partial<ClusterOptions> = {}) => {
    const small = { memtableCloseBytes: CLOSE_BYTES, maxEntryBytes: MAX_ENTRY_BYTES };
    return nodeOptions(path, seeds, index, { runFragment: readLast, ...small, ...changes });
  };
  const slow = optionsOf(2, { memtableBudgetBytes: LIMIT_BYTES * GROUPS });
  const options = [optionsOf(0), optionsOf(1), { ...slow, ports: { ...slow.ports, disk } }];
  nodes = await Promise.all(options.map((one) => startNode(one)));
  const [one, , three] = nodes as [ClusterNode, ClusterNode, ClusterNode];
  await eventually("node 1 leads its group", () => replicaOf(one, GROUP).raft.status().leaderReady, 15_000);

  for (let time = 1; time <= WRITES; time++) await writeText(one, time);
  const { raft, storage } = replicaOf(three, GROUP);
  // A node that was behind gets them all at once, and can refuse only what comes after them.
  const { lastIndex } = replicaOf(one, GROUP).raft.status();
  const hasAll = () => raft.status().lastIndex >= lastIndex || raft.status().ignored.overloaded > 0;
  await eventually("node 3 has filled its memory", () => storage.memtableBytes > LIMIT_BYTES && hasAll());
  await write(one, WRITES);
  await eventually("node 3 takes no more entries", () => raft.status().ignored.overloaded > 0);
  expect(storage.memtableBytes).toBeLessThan(LIMIT_BYTES + 2 * TEXT_BYTES);
  return { one, three, optionsOf };
}

async function expectCaughtUp(node: ClusterNode, leader: ClusterNode): Promise<void> {
  const { commit } = replicaOf(leader, GROUP).raft.status();
  await eventually("node 3 has caught up", () => replicaOf(node, GROUP).raft.status().applied >= commit, 20_000);
  expect(await read(node, "weak")).toEqual({ value: String(WRITES), served: "local" });
}

it("a follower stops applying while it closes files too slowly for its memory, and continues by itself", async () => {
  const { one, three } = await fillFollower();
  expect(await read(three, "strong")).toEqual({ value: String(WRITES), served: "leader" });
  expect(await read(three, "weak")).toEqual({ value: "", served: "local" });
  release();
  await expectCaughtUp(three, one);
});

it("restarts with more entries after its checkpoint than its memory is meant for", async () => {
  const { one, three, optionsOf } = await fillFollower();
  nodes.pop();
  const closed = three.close();
  release();
  await closed;
  const again = await startNode(optionsOf(2, { memtableBudgetBytes: (LIMIT_BYTES / 10) * GROUPS }));
  nodes.push(again);
  await expectCaughtUp(again, one);
});
