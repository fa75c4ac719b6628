import type { ClusterNode } from "@ringtide/cluster";
import { encodeCommand } from "@ringtide/engine";
import { amount } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { GROUP, replicaOf, writeCommand } from "../support/nodes.ts";
import { formSmall, writeLarge } from "../support/small-logs.ts";
import { simulate, VirtualNodes } from "../support/virtual-nodes.ts";

async function standings(nodes: VirtualNodes, id: number) {
  const compared = (await nodes.node(id).cluster.comparison.all((group) => group === GROUP, 30_000)).get(GROUP);
  return Array.from(compared?.replicas.values() ?? []);
}

const agrees = { is: "agrees", in: [], from: [1, 2, 3] };

function differenceAt({ cluster }: ClusterNode) {
  return cluster.localStatus().replicas.find(({ group }) => group === GROUP)?.differs;
}

it("finds that replicas agree during writes, compactions and leader changes", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, { compactionFiles: 2 });
    let isDone = false;
    const writing = (async () => {
      for (let time = 0; !isDone; time++) await writeLarge(nodes.node(1 + (time % 3)), time);
    })();
    for (let round = 0; round < amount(3, 6); round++) {
      expect(await standings(nodes, 1 + (round % 3))).toEqual([agrees, agrees, agrees]);
      const leader = [1, 2, 3].find((id) => nodes.replica(id).raft.status().role === "leader");
      if (leader !== undefined) nodes.replica(leader).raft.transferLeadership(1 + (leader % 3));
    }
    isDone = true;
    await writing;
  }));

function spoil(node: ClusterNode): void {
  const storage = node.cluster.replica(GROUP)?.storage;
  if (storage === undefined) throw new Error("it has a replica");
  const apply = storage.apply.bind(storage);
  storage.apply = (index) => {
    storage.apply = apply;
    return apply(index, encodeCommand(undefined, { kind: "deleteData", patterns: ["root.**"], from: 0n, to: 0n }));
  };
}

it("finds the replica that differs, and reports a node that is down as unknown", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    await writeLarge(nodes.node(1), 0);
    await nodes.node(1).cluster.coordinator.flush(GROUP);
    await nodes.until("node 2 has the first row in a file", () => nodes.replica(2).storage.files().length === 1);
    spoil(nodes.node(2));
    await writeLarge(nodes.node(1), 1);
    const found = await standings(nodes, 3);
    expect(found[1]).toEqual({ is: "differs", in: ["files", "deletions", "records"], from: [1, 3] });
    expect(found[0]).toMatchObject({ is: "agrees" });
    await nodes.stop(3);
    expect((await standings(nodes, 1)).map((one) => one.is)).toEqual(["differs", "differs", "unknown"]);
  }));

/** Three nodes with a series `speed`. */
async function startThree() {
  const nodes = new VirtualNodes({});
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id))));
  const node = (id: number) => nodes.running.get(id) as ClusterNode;
  const write = (time: number) => {
    const values = [{ kind: "integer", value: BigInt(time) } as const];
    const rows = [{ device: "root.a.d", time: BigInt(time), measurements: ["speed"], values }];
    return nodes.during(writeCommand(node(1), GROUP, { kind: "insertRows", rows }));
  };
  /** Returns the comparison result of node 2. */
  const compare = async () => {
    const compared = await nodes.during(node(1).cluster.comparison.all((group) => group === GROUP, 30_000));
    return compared.get(GROUP)?.replicas.get(2);
  };
  const seriesAt = (id: number) =>
    replicaOf(node(id), GROUP)
      .storage.schema.ofDevice("root.a.d")
      .map(({ measurement }) => measurement)
      .join();
  await write(1);
  expect(await compare()).toEqual(agrees);
  return { nodes, node, write, compare, seriesAt };
}

it("replaces a replica whose content differs from the majority, although it applied the same entries", async () => {
  const { nodes, write, compare, seriesAt } = await startThree();
  nodes.kill(2);
  await nodes.during(renameSeries(nodes, 2));
  await nodes.during(nodes.start(2));
  expect(seriesAt(2)).toBe("steed");
  expect(await compare()).toEqual({ is: "differs", in: ["schema"], from: [1, 3] });
  await nodes.until("it agrees with the others", () => seriesAt(2) === "speed", 120_000);
  await write(2);
  expect(await compare()).toEqual(agrees);
});

it.each([0, 5, 20, 60])("resumes its repair after kill -9, %i ms after it went out of service", async (ms) => {
  const { nodes, node, compare, seriesAt } = await startThree();
  nodes.kill(2);
  await nodes.during(renameSeries(nodes, 2));
  await nodes.during(nodes.start(2));
  expect(await compare()).toMatchObject({ is: "differs" });
  const asideAt = `${nodes.directory(2)}/aside`;
  const isNoted = () =>
    nodes
      .machine(2)
      .disk.files(asideAt)
      .some(({ path }) => path.endsWith("/marks.json"));
  await nodes.until("it is being replaced", isNoted, 120_000);
  await nodes.pass(ms);
  nodes.kill(2);
  await nodes.during(nodes.start(2));
  const isOut = () => node(1).cluster.peers.livenessOf(2)?.unfitReasons?.has(GROUP) === true;
  await nodes.until("it is in service again", () => seriesAt(2) === "speed" && !isOut(), 300_000);
  expect(await compare()).toEqual(agrees);
});

it("keeps it out of service without a majority to compare with, and compares it again once there is one", async () => {
  const { nodes, node, compare, seriesAt } = await startThree();
  nodes.kill(2);
  await nodes.during(renameSeries(nodes, 2));
  await nodes.during(nodes.start(2));
  expect(await compare()).toMatchObject({ is: "differs" });
  const marks = `${nodes.directory(2)}/aside/marks.json`;
  const { disk } = nodes.machine(2);
  await nodes.until("it is being replaced", () => disk.files(nodes.directory(2)).some(({ path }) => path === marks));
  nodes.kill(2);
  nodes.kill(3);
  await nodes.during(nodes.start(2));
  await nodes.pass(30_000);
  expect([seriesAt(2), differenceAt(node(2))]).toEqual(["steed", "mending"]);
  // The restart loses the digests of the last comparison.
  nodes.kill(1);
  await nodes.during(Promise.all([nodes.start(1), nodes.start(3)]));
  await nodes.until(
    "it is in service again",
    () => seriesAt(2) === "speed" && differenceAt(node(2)) === undefined,
    300_000,
  );
});

it("keeps a replaced replica out of service when its content differs again", async () => {
  const { nodes, node, compare, seriesAt } = await startThree();
  for (const outcome of [undefined, "out"]) {
    nodes.kill(2);
    await nodes.during(renameSeries(nodes, 2));
    await nodes.during(nodes.start(2));
    await compare();
    await nodes.pass(20_000);
    expect([seriesAt(2), differenceAt(node(2))]).toEqual([outcome === "out" ? "steed" : "speed", outcome]);
  }
});

it("replaces a replica that 0.4.0 has marked for wrong content, although its state digest agrees", async () => {
  const { nodes, node, seriesAt } = await startThree();
  nodes.kill(2);
  await nodes.during(renameSeries(nodes, 2));
  nodes.files(2).write("aside/marks.json", JSON.stringify([[GROUP, { is: "begun", sinceMs: 0 }]]));
  await nodes.during(nodes.start(2));
  await nodes.until("it is in service again", () => differenceAt(node(2)) === undefined);
  expect(seriesAt(2)).toBe("speed");
});

it("ends a repair only when the replica that differs is in service again", async () => {
  const { nodes, node, compare, seriesAt } = await startThree();
  nodes.kill(2);
  await nodes.during(renameSeries(nodes, 2));
  await nodes.during(nodes.start(2));
  await compare();
  await nodes.until("it is out of service", () => differenceAt(node(2)) === "mending");
  const { jobs } = node(2).cluster;
  await nodes.during(jobs.begin({ kind: "partial", nodes: [2], groups: [GROUP] }));
  const state = async () => (await nodes.during(jobs.answer({ ask: "part" })))?.state;
  for (let look = 0; look < 600 && (await state()) === "runs"; look++) await nodes.pass(100);
  expect([await state(), seriesAt(2), differenceAt(node(2))]).toEqual(["done", "speed", undefined]);
});

/** Changes a letter in the key-value store of a node that is down. */
async function renameSeries(nodes: VirtualNodes, id: number): Promise<void> {
  const kv = await nodes
    .machine(id)
    .start()
    .openKv(`${nodes.directory(id)}/kv`);
  for await (const [key, value] of kv.entries({})) {
    const at = Buffer.from(value).indexOf("speed");
    if (at < 0) continue;
    const changed = value.slice();
    changed[at + 1] = 0x74;
    await kv.write([{ op: "put", key, value: changed }], { sync: true });
  }
  await kv.close();
  nodes.machine(id).kill();
}

it("does not force repeated early flushes to compare a busy group", async () => {
  const memtableCloseBytes = 3_000_000;
  const nodes = new VirtualNodes({ memtableCloseBytes, logCloseBytes: 100_000_000, compactionFiles: 1000 });
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id))));
  const node = nodes.running.get(1) as ClusterNode;
  const compare = async () => (await node.cluster.comparison.all((group) => group === GROUP, 30_000)).get(GROUP);
  await nodes.during(compare());
  let time = 0;
  const write = async () => {
    // The first rows of two devices take 1.1 MB: too much for an early flush. Three such writes fill the memtable.
    const values = [{ kind: "text", value: String(time).padEnd(560_000, "x") } as const];
    const row = { time: BigInt(time++), measurements: ["note"], values };
    const rows = ["d", "e"].map((name) => ({ device: `root.a.${name}${time}`, ...row }));
    await nodes.during(writeCommand(node, GROUP, { kind: "insertRows", rows }));
    await nodes.pass(2000);
  };
  for (let round = 1; round <= amount(2, 4); round++) {
    await write();
    const compared = compare();
    for (let row = 1; row < 3; row++) await write();
    const { index, replicas } = (await nodes.during(compared, 1000)) ?? {};
    expect(Array.from(replicas?.values() ?? [])).toEqual([agrees, agrees, agrees]);
    expect(replicaOf(node, GROUP).storage.files()[round - 1]).toMatchObject({ index, points: 6 });
  }
});
