import { type ClusterNode, NEWEST_CLUSTER_VERSION, type RaftGroup } from "@ringtide/cluster";
import type { RequestId } from "@ringtide/common";
import { encodeCommand, encodeWrittenRows, type LooseValue, type WrittenRow } from "@ringtide/engine";
import { DataType, MAX_TIME, MIN_TIME, timeAt, valueAt } from "@ringtide/tsfile";
import { beforeAll, expect, it } from "vitest";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

/** Tests rows without a timestamp, on simulated nodes whose clocks jump and whose leaders change. */
const GROUP = 16;
const HOUR_MS = 3_600_000;

let nodes: VirtualNodes;
let lastSession = 0;

beforeAll(async () => {
  nodes = new VirtualNodes({});
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id))));
  await nodes.until("all know what is new", () =>
    all().every((node) => node.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION),
  );
  await nodes.until("the group has a leader", () => leader() !== undefined);
});

const all = (): ClusterNode[] => [...nodes.running.values()];

function raftOf(node: ClusterNode): RaftGroup {
  const raft = node.cluster.replica(GROUP)?.raft;
  if (raft === undefined) throw new Error(`node ${node.cluster.self} has no replica of ${GROUP}`);
  return raft;
}

const leader = (): ClusterNode | undefined => all().find((node) => raftOf(node).status().leaderReady);

function row(device: string, value: number, time?: bigint): WrittenRow {
  return { device, time, measurements: ["s"], values: [{ kind: "integer", value: BigInt(value) }] };
}

/** Inserts rows through one node, which retries the write when the leader changes. */
async function insert(node: ClusterNode, rows: readonly WrittenRow[], request?: RequestId): Promise<void> {
  const id = request ?? { session: ++lastSession, sequence: 1, acknowledged: 0, retry: false };
  await node.cluster.coordinator.write(GROUP, id, (retry) => encodeWrittenRows({ ...id, retry }, rows));
}

async function insertMany(device: string, from: number, count: number): Promise<void> {
  const inserts = Array.from({ length: count }, (_, i) =>
    insert(all()[i % all().length] as ClusterNode, [row(device, from + i)]),
  );
  await Promise.all(inserts);
}

async function rowsOf(device: string): Promise<(readonly [time: bigint, value: unknown])[]> {
  const storage = (leader() as ClusterNode).cluster.replica(GROUP)?.storage;
  const range = { from: MIN_TIME, to: MAX_TIME };
  const { signal } = new AbortController();
  const found: (readonly [bigint, unknown])[] = [];
  if (storage === undefined) return found;
  for await (const { rows, times, columns } of scanDevice(storage, {
    device,
    measurements: ["s"],
    range,
    descending: false,
    signal,
  }))
    for (let i = 0; i < rows; i++)
      found.push([timeAt(times, i), columns[0] === undefined ? null : valueAt(columns[0], i)]);
  return found;
}

async function expectValues(device: string, count: number): Promise<void> {
  const values = (await nodes.during(rowsOf(device))).map(([, value]) => Number(value));
  expect(values.sort((a, b) => a - b)).toEqual(Array.from({ length: count }, (_, i) => i));
}

it("gives each row its own time, through all nodes, while clocks step back and leaders change", async () => {
  const device = "root.times.many";
  // Faster than the clock runs, so the last rows have times in the future.
  await nodes.during(insertMany(device, 0, 1000));
  const first = leader() as ClusterNode;
  const other = all().find((node) => node !== first) as ClusterNode;
  raftOf(first).transferLeadership(other.cluster.self);
  await nodes.during(insertMany(device, 1000, 200));
  expect(raftOf(first).status().role).not.toBe("leader");
  for (const back of [500, HOUR_MS]) {
    for (const id of nodes.running.keys()) nodes.machine(id).jumpWall(-back);
    await nodes.during(insertMany(device, 1200 + (back === HOUR_MS ? 200 : 0), 200));
  }
  await expectValues(device, 1600);
});

it("gives the rows of one statement consecutive times that no other row has", async () => {
  const device = "root.times.taken";
  const through = all()[0] as ClusterNode;
  await nodes.during(insert(through, [row(device, 0)]));
  const [[given] = [0n]] = await nodes.during(rowsOf(device));
  // These rows have times just after the present.
  const taken = Array.from({ length: 50 }, (_, i) => row(device, i + 1, given + 1n + BigInt(4 * i)));
  await nodes.during(insert(through, taken));
  const statements = Array.from({ length: 20 }, (_, i) =>
    insert(
      through,
      [0, 1, 2, 3, 4].map((k) => row(device, 51 + 5 * i + k)),
    ),
  );
  await nodes.during(Promise.all(statements));
  await expectValues(device, 151);
});

it("writes no second row for a retry", async () => {
  const device = "root.times.repeat";
  const request = { session: ++lastSession, sequence: 1, acknowledged: 0, retry: false };
  const [one, two] = all() as [ClusterNode, ClusterNode];
  await nodes.during(insert(one, [row(device, 0)], request));
  await nodes.during(
    Promise.all([one, two].map((node) => insert(node, [row(device, 0)], { ...request, retry: true }))),
  );
  const late = { ...request, sequence: 2 };
  await nodes.during(
    Promise.all([one, two].map((node) => insert(node, [row(device, 1)], { ...late, retry: node === two }))),
  );
  await expectValues(device, 2);
});

it("gives a number the type of its series, even while that series is being created", async () => {
  const node = leader() as ClusterNode;
  const { coordinator } = node.cluster;
  const value: LooseValue = { kind: "integer", value: 16_777_217n };
  const outcomes = await nodes.during(
    Promise.all(
      Array.from({ length: 20 }, async (_, i) => {
        const device = `root.times.race${i}`;
        const series = [{ path: `${device}.s`, type: DataType.FLOAT, encoding: "", compression: "" }];
        const create = encodeCommand(undefined, { kind: "createSeries", series });
        const created = coordinator.write(GROUP, undefined, () => create);
        const rows = [{ device, time: 1n, measurements: ["s"], values: [value] }];
        const inserted = insert(node, rows).then(
          () => "written",
          ({ code }: { readonly code: string }) => code,
        );
        await created;
        return inserted;
      }),
    ),
  );
  expect(outcomes).toEqual(outcomes.map(() => "VALUE_OUT_OF_RANGE"));
});
