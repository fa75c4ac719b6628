import type { ClusterNode, ClusterOptions } from "@ringtide/cluster";
import { asRingtideError, type RequestId, splitPath } from "@ringtide/common";
import { type Command, decodeCommand, encodeCommand, type WrittenRow } from "@ringtide/engine";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import {
  DataType,
  MAX_TIME,
  MIN_TIME,
  type PlainRow,
  plainRow,
  RowBuilder,
  SeriesType,
  timeAt,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import { RequestKind } from "../../src/base/request.ts";
import { GROUP, replicaOf } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";
import { insertRow, leaderOf, startNodes } from "../support/written-rows.ts";

let lastSequence = 0;
const nextRequest = (): RequestId => ({ session: 2 ** 40, sequence: ++lastSequence, acknowledged: 0, retry: false });

function rowOf(device: string, time: number | bigint, value: Value, type: DataType = DataType.DOUBLE): PlainRow {
  return plainRow({ device, measurements: ["s"], types: [type] }, BigInt(time), [value]) as PlainRow;
}

/** The rows that were written, or the code of the error. */
function write({ cluster }: ClusterNode, ...rows: readonly PlainRow[]): Promise<number | string> {
  return cluster.data.write({ kind: "batch", batch: RowBuilder.batchOf(rows) }, nextRequest()).then(
    ({ affected }) => affected,
    (error: unknown) => asRingtideError(error).code,
  );
}

function devicesOf(
  { cluster }: ClusterNode,
  isWanted = (group: number): boolean => group === GROUP,
): readonly string[] {
  const all = Array.from({ length: 60 }, (_, i) => `root.sg.d${i}`);
  return all.filter((device) => isWanted(cluster.data.placeOf(device).group));
}

async function pointsOf(nodes: VirtualNodes, device: string): Promise<readonly (readonly [bigint, unknown])[]> {
  const { storage } = replicaOf(leaderOf(nodes), leaderOf(nodes).cluster.data.placeOf(device).group);
  const request = { device, measurements: ["s"], range: { from: MIN_TIME, to: MAX_TIME }, descending: false };
  const batches = await nodes.during(
    Array.fromAsync(scanDevice(storage, { ...request, signal: new AbortController().signal })),
  );
  return batches.flatMap(({ rows, times, columns: [column] }) =>
    Array.from(
      { length: rows },
      (_, row) => [times ? timeAt(times, row) : 0n, column && valueAt(column, row)] as const,
    ),
  );
}

/** A cluster in which three devices of the group have a DOUBLE `s`, with a point at 0. */
async function prepared(changes: Partial<ClusterOptions> = {}) {
  const nodes = await startNodes(changes);
  const leader = leaderOf(nodes);
  const follower = [...nodes.running.values()].find((node) => node !== leader) as ClusterNode;
  const [a = "", b = "", c = "", fresh = ""] = devicesOf(leader);
  expect(await nodes.during(write(leader, ...[a, b, c].map((device) => rowOf(device, 0, 0))))).toBe(3);
  await nodes.pass(500);
  return { nodes, leader, follower, a, b, c, fresh, lastIndex: () => replicaOf(leader, GROUP).raft.status().lastIndex };
}

it.each(["leader", "follower"] as const)("rows that reach the %s together share one log entry", async (role) => {
  const { nodes, a, b, lastIndex, ...roles } = await prepared();
  const before = lastIndex();
  const typed: WrittenRow = { device: b, time: 1n, measurements: ["s"], values: [{ kind: "integer", value: 7n }] };
  const statement = roles[role].cluster.data.write({ kind: "rows", rows: [typed] }, nextRequest());
  const writes = Array.from({ length: 50 }, (_, i) => write(roles[role], rowOf(a, i + 1, i)));
  expect(await nodes.during(Promise.all(writes))).toEqual(writes.map(() => 1));
  expect(await statement).toEqual({ affected: 1, redirect: role === "leader" ? undefined : roles.leader.cluster.self });
  expect(lastIndex()).toBe(before + 1);
  expect(await pointsOf(nodes, a)).toHaveLength(51);
  expect(await pointsOf(nodes, b)).toEqual([
    [0n, 0],
    [1n, 7],
  ]);
});

it("inserts wait for commit_delay_ms in one entry, and are acknowledged only when that is applied", async () => {
  const { nodes, leader, a, b, lastIndex } = await prepared({ commitDelayMs: 1000 });
  await nodes.pass(1000);
  const startMs = nodes.world.nowMs;
  await nodes.during(write(leader, rowOf(a, 1, 1)));
  expect(nodes.world.nowMs - startMs, "an insert after a pause does not wait").toBeLessThan(100);
  const before = lastIndex();
  const appliedAtResponse: number[] = [];
  const writes: Promise<unknown>[] = [];
  for (let time = 1; time <= 8; time++) {
    const { storage } = replicaOf(leader, GROUP);
    writes.push(write(leader, rowOf(b, time, 1)).then(() => appliedAtResponse.push(storage.appliedIndex)));
    await nodes.pass(100);
  }
  expect(lastIndex()).toBe(before);
  expect(leader.cluster.data.delayedInserts).toBe(8);
  await nodes.during(Promise.all(writes));
  expect(leader.cluster.data.delayedInserts).toBe(0);
  expect(appliedAtResponse).toEqual(writes.map(() => before + 1));
  expect(nodes.world.nowMs - startMs).toBeLessThan(1100);
});

it("the log names a known device by its id, and rows with new series share entries too", async () => {
  const { nodes, leader, follower, a, fresh } = await prepared();
  const { storage } = replicaOf(leader, GROUP);
  const apply = storage.apply.bind(storage);
  const logged: unknown[] = [];
  storage.apply = (index, payload) => {
    const { command } = decodeCommand(payload);
    logged.push(command.kind === "insertBatches" ? command.inserts.flatMap(({ batch }) => batch.devices) : command);
    return apply(index, payload);
  };
  await nodes.during(Promise.all([a, fresh].map((device) => write(follower, rowOf(device, 1, 1)))));
  expect(logged).toEqual([[1, fresh]]);
});

/** Records for each request that the node serves for the group: its numbered paths, or undefined. */
function numberedAt(node: ClusterNode): readonly (readonly string[] | undefined)[] {
  const seen: (readonly string[] | undefined)[] = [];
  const { coordinator } = node.cluster;
  const serve = coordinator.serve.bind(coordinator);
  coordinator.serve = (request, timeoutMs) => {
    if (request.group === GROUP) seen.push(request.numbered?.map(({ text }) => text));
    return serve(request, timeoutMs);
  };
  return seen;
}

it("a stream numbers each path once, and a new stream begins again", async () => {
  const { nodes, leader, follower, a, b, c } = await prepared();
  const seen = numberedAt(leader);
  const send = (time: number, ...devices: readonly string[]) =>
    nodes.during(write(follower, ...devices.map((device) => rowOf(device, time, device.length + time))));
  expect([await send(1, a, b), await send(2, b, c)]).toEqual([2, 2]);
  follower.cluster.transport.forwarder(leader.cluster.self, GROUP).renew();
  expect(await send(3, c)).toBe(1);
  follower.cluster.transport.forwarder(leader.cluster.self, GROUP).close();
  await nodes.pass(100);
  expect(await send(4, b)).toBe(1);
  expect(seen).toEqual([[a, b], [a, b, c], [c], [b]]);
  const timesOf = async (device: string) => (await pointsOf(nodes, device)).map(([time]) => Number(time));
  expect([await timesOf(a), await timesOf(b), await timesOf(c)]).toEqual([
    [0, 1],
    [0, 1, 2, 4],
    [0, 2, 3],
  ]);
});

it("a path keeps its number if its request is refused, or its device is dropped", async () => {
  const { nodes, leader, follower, a, b, fresh } = await prepared();
  expect(await nodes.during(write(follower, rowOf(a, 1, "text", DataType.TEXT)))).toBe("TYPE_MISMATCH");
  expect(await nodes.during(write(follower, rowOf(b, 1, 1), rowOf(a, 1, 1)))).toBe(2);
  const deletion = encodeCommand(undefined, { kind: "deleteSeries", patterns: [a] });
  await nodes.during(leader.cluster.coordinator.write(GROUP, undefined, () => deletion));
  const seen = numberedAt(leader);
  for (const time of [2, 3])
    expect(await nodes.during(write(follower, rowOf(fresh, time, 5), rowOf(a, time, 7)))).toBe(2);
  expect(seen, "no insert is sent again").toEqual([
    [a, b, fresh],
    [a, b, fresh],
  ]);
  expect(await pointsOf(nodes, a)).toEqual([
    [2n, 7],
    [3n, 7],
  ]);
});

it("the id that a path remembers is only a guess", async () => {
  const { leader, a, b } = await prepared();
  const { rowTargets } = replicaOf(leader, GROUP).storage.schema;
  const { layout } = rowOf(a, 1, 1);
  const id = rowTargets.deviceIdOf(a, layout);
  for (const deviceId of [0, rowTargets.deviceIdOf(b, layout) as number, 2 ** 30]) {
    const known = { text: a, slotHash: undefined, deviceId };
    expect([rowTargets.deviceIdOf(a, layout, known), known.deviceId]).toEqual([id, id]);
    expect(rowTargets.deviceIdOf("root.sg.missing", layout, known)).toBeUndefined();
  }
});

it("paths are not numbered before cluster version 7", async () => {
  const { nodes, leader, follower, a } = await prepared({ clusterVersion: 6 });
  expect(follower.cluster.metaState.clusterVersion).toBe(6);
  const seen = numberedAt(leader);
  expect(await nodes.during(write(follower, rowOf(a, 1, 1)))).toBe(1);
  expect(seen).toEqual([undefined]);
});

it(`mutated batches neither stop a replica nor reach the log malformed (seed ${SEED})`, async () => {
  const nodes = new VirtualNodes();
  await nodes.during(nodes.form(1, { replicas: 1 }));
  const node = nodes.running.get(1) as ClusterNode;
  const { raft, storage } = replicaOf(node, GROUP);
  await nodes.until("the group has a leader", () => raft.status().leaderReady);
  const random = new SeededRandom(SEED);
  const types = [SeriesType.DOUBLE, SeriesType.INT64, SeriesType.TEXT, SeriesType.BOOLEAN, SeriesType.DATE];
  const batches = [1, 3, 33].map((count) => {
    const rows = Array.from({ length: count }, (_, i) => {
      const names = { device: `root.sg.d${i % 2}`, measurements: ["a", "b", "c", "d", "e"], types };
      return plainRow(names, BigInt(i), [i / 10, BigInt(i), i === 0 ? "ä" : "", true, 2026_01_01]) as PlainRow;
    });
    return RowBuilder.batchOf(rows);
  });
  const outcomes = new Map<string, number>();
  const send = async (): Promise<void> => {
    const batch = random.pick(batches);
    const payload = random.chance(0.7)
      ? encodeCommand(undefined, { kind: "insertBatches", inserts: [{ request: nextRequest(), batch }] })
      : encodeCommand(undefined, { kind: "insertBatch", batch });
    // The first three bytes would make it another command.
    for (let edits = 1 + random.below(3); edits > 0; edits--) {
      const at = 3 + random.below(Math.min(payload.length - 3, random.pick([60, 160, 10_000])));
      payload[at] = random.pick([0, 1, 2, 0xff, random.below(256), (payload[at] as number) ^ (1 << random.below(8))]);
    }
    const sent = { group: GROUP, kind: RequestKind.WRITE, session: 0, sequence: 0, payload };
    const outcome = await node.cluster.coordinator.serve(sent, 10_000).then(
      ({ affected }) => (affected > 0 ? "written" : "declined"),
      (error: unknown) => asRingtideError(error).code,
    );
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  };
  const count = amount(5000, 1_000_000);
  for (let sent = 0; sent < count; sent += 250) await nodes.during(Promise.all(Array.from({ length: 250 }, send)));
  await nodes.during(node.cluster.coordinator.flush(GROUP));
  expect(raft.stopped).toBeUndefined();
  // A value is out of range if its column has become INT32, and it is no date for the DATE series.
  const refusals = ["FRAME_MALFORMED", "PATH_INVALID", "TIME_OUT_OF_RANGE", "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE"];
  const expected = [...refusals, "declined", "written"];
  expect([...outcomes.keys()].filter((outcome) => !expected.includes(outcome))).toEqual([]);
  for (const outcome of ["FRAME_MALFORMED", "written"]) expect(outcomes.get(outcome)).toBeGreaterThan(count / 20);
  for (const device of storage.schema.devicePaths()) expect(splitPath(device).length).toBeGreaterThan(1);
});

it("each row has its own outcome", async () => {
  const { nodes, follower, a, b, c, fresh } = await prepared();
  const rows = [
    rowOf(a, 1, 1),
    rowOf(b, 1, "text", DataType.TEXT),
    rowOf(fresh, 1, 1),
    rowOf(c, 2n ** 60n, 1),
    rowOf("no path", 1, 1),
    rowOf(c, 1, 1),
  ];
  const outcomes = await nodes.during(Promise.all(rows.map((row) => write(follower, row))));
  expect(outcomes).toEqual([1, "TYPE_MISMATCH", 1, "TIME_OUT_OF_RANGE", "PATH_INVALID", 1]);
});

it("the rows of one request reach all their groups", async () => {
  const { nodes, follower } = await prepared();
  const devices = devicesOf(follower, () => true);
  for (const time of [1, 2]) {
    expect(await nodes.during(write(follower, ...devices.map((device) => rowOf(device, time, time))))).toBe(60);
    await nodes.pass(500);
    for (const device of devices) expect((await pointsOf(nodes, device)).at(-1)).toEqual([BigInt(time), time]);
  }
});

it.each([0, 1, 2, 4, 8])(
  "a row sees its series in log order, %i ms after it was deleted and recreated with another type",
  async (afterMs) => {
    const { nodes, leader, follower, a, b, c, lastIndex } = await prepared();
    const series = [{ path: `${b}.s`, type: DataType.INT32, encoding: "", compression: "" }];
    const send = (command: Command) =>
      leader.cluster.coordinator.write(GROUP, undefined, () => encodeCommand(undefined, command));
    const before = lastIndex();
    const deleted = send({ kind: "deleteSeries", patterns: [a, b] });
    // The leader examines a deletion first, so a concurrent write could overtake it.
    await nodes.until("the deletion is in the log", () => lastIndex() > before);
    const changed = Promise.all([deleted, send({ kind: "createSeries", series })]);
    await nodes.pass(afterMs);
    const writes = [a, c, b].map((device) => write(follower, rowOf(device, 1, 1.5)));
    expect(await nodes.during(Promise.all(writes))).toEqual([1, 1, "TYPE_MISMATCH"]);
    await nodes.during(changed);
    expect([await pointsOf(nodes, a), await pointsOf(nodes, b)]).toEqual([[[1n, 1.5]], []]);
    expect(await pointsOf(nodes, c)).toHaveLength(2);
  },
);

async function setTemplate({ cluster: { coordinator } }: ClusterNode, path: string): Promise<void> {
  const series = [{ measurement: "t", type: DataType.INT32, encoding: "", compression: "" }];
  await coordinator.writeMeta(undefined, { kind: "createTemplate", name: "n", isAligned: false, series });
  await coordinator.writeMeta(undefined, { kind: "setTemplate", name: "n", path });
}

it("a row makes its device use a template that was set later", async () => {
  const { nodes, leader, a, c } = await prepared();
  await nodes.during(setTemplate(leader, a));
  expect(await nodes.during(Promise.all([a, c].map((device) => write(leader, rowOf(device, 1, 1)))))).toEqual([1, 1]);
  expect(replicaOf(leader, GROUP).storage.schema.find(a, "t")).toMatchObject({ template: "n" });
  expect([await pointsOf(nodes, a), await pointsOf(nodes, c)].map(({ length }) => length)).toEqual([2, 2]);
});

it("a row behind a pending deletion makes its device use the template again", async () => {
  const { nodes, leader, a, lastIndex } = await prepared();
  await nodes.during(setTemplate(leader, a));
  await nodes.during(write(leader, rowOf(a, 1, 1)));
  const before = lastIndex();
  const deletion = encodeCommand(undefined, { kind: "deleteSeries", patterns: [a] });
  const deleted = leader.cluster.coordinator.write(GROUP, undefined, () => deletion);
  await nodes.until("the deletion is in the log", () => lastIndex() > before);
  await nodes.during(Promise.all([write(leader, rowOf(a, 2, 1)), deleted]));
  expect(replicaOf(leader, GROUP).storage.schema.find(a, "t")).toMatchObject({ template: "n" });
});

it("a statement does not recreate a deleted series with the type that a lagging replica still has", async () => {
  const { nodes, leader, follower, fresh } = await prepared();
  await nodes.during(write(leader, rowOf(fresh, 1, "text", DataType.TEXT)));
  await nodes.pass(500);
  const deletion = encodeCommand(undefined, { kind: "deleteSeries", patterns: [fresh] });
  const row: WrittenRow = { device: fresh, time: 2n, measurements: ["s"], values: [{ kind: "integer", value: 5n }] };
  const deleteAndInsert = async () => {
    await leader.cluster.coordinator.write(GROUP, undefined, () => deletion);
    expect(replicaOf(follower, GROUP).storage.schema.find(fresh, "s"), "the follower lags").toBeDefined();
    await follower.cluster.data.write({ kind: "rows", rows: [row] }, nextRequest());
  };
  await nodes.during(deleteAndInsert());
  expect(await pointsOf(nodes, fresh)).toEqual([[2n, 5]]);
});

it("a declined row is not overtaken by more rows than its group remembers", async () => {
  const { nodes, leader, a, c, lastIndex } = await prepared();
  const before = lastIndex();
  const deletion = encodeCommand(undefined, { kind: "deleteSeries", patterns: [a] });
  const deleted = leader.cluster.coordinator.write(GROUP, undefined, () => deletion);
  let time = 0;
  // As a client with a window of 1,024 inserts.
  const lane = async () => [await write(leader, rowOf(c, ++time, 1)), await write(leader, rowOf(c, ++time, 1))];
  await nodes.until("the deletion is in the log", () => lastIndex() > before);
  const outcomes = Promise.all([write(leader, rowOf(a, 1, 1)), ...Array.from({ length: 1023 }, lane)]);
  expect(new Set((await nodes.during(outcomes)).flat())).toEqual(new Set([1]));
  await deleted;
  expect(await pointsOf(nodes, a)).toEqual([[1n, 1]]);
});

it("a read-only cluster accepts no row", async () => {
  const { nodes, follower, a } = await prepared();
  await nodes.during(follower.cluster.coordinator.writeMeta(undefined, { kind: "setMode", isReadOnly: true }));
  expect(await nodes.during(write(follower, rowOf(a, 1, 1)))).toBe("READ_ONLY");
  expect(await pointsOf(nodes, a)).toHaveLength(1);
});

it("no row is lost or refused while the groups split", async () => {
  const { nodes, follower } = await prepared();
  const { coordinator, metaState } = follower.cluster;
  const devices = devicesOf(follower, () => true);
  const groupCount = metaState.table.groups.length;
  let rounds = 0;
  const round = async () => {
    const writes = devices.map((device) => write(follower, rowOf(device, rounds, 1)));
    expect(await nodes.during(Promise.all(writes))).toEqual(devices.map(() => 1));
    rounds++;
  };
  await round();
  await nodes.during(coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }));
  while (metaState.table.groups.length < 2 * groupCount) await round();
  await round();
  await nodes.pass(1000);
  for (const device of devices) expect(await pointsOf(nodes, device)).toHaveLength(rounds);
});

it("a row without a timestamp is not assigned one that a single row has", async () => {
  const { nodes, leader, a } = await prepared();
  const untimed = () => nodes.during(insertRow(leader, a, undefined, { s: { kind: "decimal", value: -1 } }));
  await untimed();
  const soon = leader.cluster.time.nowTicks() + 1n;
  await nodes.during(write(leader, ...Array.from({ length: 500 }, (_, i) => rowOf(a, soon + BigInt(i), 1))));
  await untimed();
  expect(await pointsOf(nodes, a)).toHaveLength(503);
});

it("a row whose leader dies before it responds takes effect once", async () => {
  const { nodes, leader, follower, a } = await prepared();
  const grew: boolean[] = [];
  const { storage } = replicaOf(follower, GROUP);
  const apply = storage.apply.bind(storage);
  storage.apply = (index, payload) => {
    const before = storage.memtableBytes;
    const outcome = apply(index, payload);
    grew.push(storage.memtableBytes > before);
    return outcome;
  };
  replicaOf(leader, GROUP).storage.apply = () => {
    nodes.kill(leader.cluster.self);
    return { ok: true, affected: 0 };
  };
  expect(await nodes.during(write(follower, rowOf(a, 1, 1)))).toBe(1);
  await nodes.pass(500);
  expect(grew, "the row and its repeat").toEqual([true, false]);
});

it("without a majority, a write ends within the write timeout, and its outcome is unknown", async () => {
  const { nodes, leader, a } = await prepared();
  for (const node of [...nodes.running.values()]) if (node !== leader) nodes.kill(node.cluster.self);
  expect(await nodes.during(write(leader, rowOf(a, 1, 1)), 10_100)).toBe("WRITE_TIMEOUT");
});

it("counts the writes that wait for a leader until they end", async () => {
  const { nodes, follower, a, b } = await prepared();
  const others = [...nodes.running.keys()].filter((id) => nodes.node(id) !== follower);
  for (const id of others) nodes.kill(id);
  await nodes.pass(3000);
  const { coordinator } = follower.cluster;
  const writes = Promise.all([a, b].map((device) => write(follower, rowOf(device, 1, 1))));
  await nodes.pass(500);
  expect(coordinator.writesWithoutLeader).toBe(2);
  await nodes.during(writes);
  expect(coordinator.writesWithoutLeader).toBe(0);
});
