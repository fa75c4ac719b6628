import type { Session } from "@ringtide/client";
import { asRingtideError, sleep } from "@ringtide/common";
import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { untilNewestVersion } from "../src/sim/plain-cluster.ts";
import { clientAddress } from "../src/sim/sim-config.ts";
import type { SimNode } from "../src/sim/sim-node.ts";

const DEVICE = "root.plant.d";
const COUNT = `SELECT count(tablet), count(buffered), count(statement) FROM ${DEVICE}`;
const LIMIT_MS = 120_000;
const FAULT_MS = 20_000;
const PAUSE_MS = 100;
const USUAL_MS = 200;
const LARGE_ROWS = 400_000;
const TABLET_ROWS = 5000;

const CALLERS = {
  tablet: (session, time) =>
    session.insert({ device: DEVICE, times: [time], columns: [{ name: "tablet", type: "DOUBLE", values: [1] }] }),
  async buffered(session, time) {
    const errors: unknown[] = [];
    const writer = session.writer({ onFailure: ({ error }) => void errors.push(error) });
    await writer.write(DEVICE, time, { buffered: 1 });
    await writer.close();
    if (errors.length > 0) throw errors[0];
  },
  statement: (session, time) => session.execute(`INSERT INTO ${DEVICE}(time, statement) VALUES (${time}, 1)`),
  strong: async (session) => (await session.execute(COUNT, { consistency: "strong" })).toArray(),
  mid: async (session) => (await session.execute(COUNT, { consistency: "mid" })).toArray(),
} satisfies Record<string, (session: Session, time: number) => Promise<unknown>>;

/** A cluster, and a session for each kind of caller at the leader of the device's group. */
async function setUp() {
  const cluster = new SimCluster({ seed: 11, nodes: 3 });
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  const { session } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  for (const call of Object.values(CALLERS)) await cluster.runFor<unknown>(call(session, 0), LIMIT_MS);
  await cluster.run(2000);
  const leader = cluster.nodes.find(
    ({ node }) => node?.cluster.replica(node.cluster.data.placeOf(DEVICE).group)?.raft.status().role === "leader",
  );
  if (leader === undefined) throw new Error("the device's group has no leader");
  const process = cluster.addClientProcess();
  const callers = [];
  for (const [name, call] of Object.entries(CALLERS)) {
    const client = await cluster.runFor(
      cluster.connect({ addresses: [clientAddress(leader.name)] }, process),
      LIMIT_MS,
    );
    callers.push({ name, call: (time: number): Promise<unknown> => call(client.session, time) });
  }
  const peers = cluster.nodes.filter((node) => node !== leader).map(({ name }) => name);
  return { cluster, session, leader, peers, process, callers, network: cluster.world.network };
}

type Fault = (leader: SimNode, scene: Awaited<ReturnType<typeof setUp>>) => void;

it.each<[string, number, Fault]>([
  ["loses power", 3500, (node) => node.losePower()],
  ["is paused", 3500, (node) => node.pause()],
  ["is cut off from the other nodes", 3500, ({ name }, { network, peers }) => network.partition([name], peers)],
  [
    "cannot send",
    3500,
    ({ name }, { network, peers, process }) => {
      for (const to of [...peers, process.owner.name]) network.cut(name, to);
    },
  ],
  [
    "cannot receive",
    3500,
    ({ name }, { network, peers, process }) => {
      for (const from of [...peers, process.owner.name]) network.cut(from, name);
    },
  ],
  ["has a hung disk", 5500, (node) => node.machine.disk.device.stall()],
])("if their node %s, callers stall for at most %i ms, and only once", async (_, stallMs, fault) => {
  const scene = await setUp();
  const { cluster, session, leader, process, callers } = scene;
  const { world } = cluster;
  const faultAtMs = world.nowMs + 1000;
  const running = callers.map(async ({ name, call }) => {
    const stallsMs: number[] = [];
    let time = 1;
    for (; world.nowMs < faultAtMs + FAULT_MS; time++) {
      const sinceMs = world.nowMs;
      await call(time);
      if (world.nowMs - sinceMs > USUAL_MS) stallsMs.push(world.nowMs - sinceMs);
      await sleep(process.clock, PAUSE_MS);
    }
    return { name, stallsMs, calls: BigInt(time) };
  });
  await cluster.run(1000);
  fault(leader, scene);
  const results = await cluster.runFor(Promise.all(running), LIMIT_MS);
  for (const { name, stallsMs } of results) {
    expect(stallsMs.length, name).toBeLessThanOrEqual(1);
    expect(Math.max(...stallsMs) + PAUSE_MS, name).toBeLessThanOrEqual(stallMs);
  }
  const [row] = await cluster.runFor(CALLERS.strong(session), LIMIT_MS);
  expect(row?.values).toEqual(results.slice(0, 3).map(({ calls }) => calls));
});

/** A query whose node is paused after the first rows. The result is too large for the connection's buffers. */
async function interruptedQuery() {
  const scene = await setUp();
  const { cluster, session, leader } = scene;
  const times = Array.from({ length: LARGE_ROWS }, (_, time) => time);
  for (let first = 0; first < LARGE_ROWS; first += TABLET_ROWS) {
    const part = times.slice(first, first + TABLET_ROWS);
    const columns = [{ name: "v", type: "DOUBLE", values: part.map(Math.sin) }] as const;
    await cluster.runFor(session.insert({ device: "root.plant.large", times: part, columns }), LIMIT_MS);
  }
  const client = await cluster.runFor(cluster.connect({ addresses: [clientAddress(leader.name)] }), LIMIT_MS);
  const executing = client.session.execute("SELECT * FROM root.plant.large WHERE time >= ?", { parameters: [0] });
  const result = await cluster.runFor(
    executing.finally(() => leader.pause()),
    LIMIT_MS,
  );
  return { ...scene, result, times };
}

it.each(["rows", "objects"])("toArray of %s repeats a query whose node goes silent within the result", async (form) => {
  const { cluster, result, times } = await interruptedQuery();
  const sinceMs = cluster.world.nowMs;
  const reading = (form === "rows" ? result : result.objects()).toArray();
  const rows = await cluster.runFor<readonly { time: unknown }[]>(reading, LIMIT_MS);
  expect(rows.map(({ time }) => time)).toEqual(times);
  expect(result.served).toBe("leader");
  expect(cluster.world.nowMs - sinceMs).toBeGreaterThan(USUAL_MS);
  expect(cluster.world.nowMs - sinceMs).toBeLessThan(3500);
});

it("toArray waits for a paused node if the repeated query has other columns", async () => {
  const { cluster, session, leader, result } = await interruptedQuery();
  await cluster.runFor(session.execute("INSERT INTO root.plant.large(time, a) VALUES (-1, 1)"), LIMIT_MS);
  const reading = result.toArray();
  await cluster.run(2500);
  leader.resume();
  const rows = await cluster.runFor(reading, LIMIT_MS);
  expect(rows).toHaveLength(LARGE_ROWS);
  expect(rows[1]).toEqual({ time: 1, values: [Math.sin(1)] });
});

it.each<[string, Fault]>([
  [
    "no node reaches another",
    (_, { cluster, network }) => {
      for (const a of cluster.nodes) for (const b of cluster.nodes) if (a !== b) network.cut(a.name, b.name);
    },
  ],
  [
    "the other nodes lose power",
    (leader, { cluster }) => {
      for (const node of cluster.nodes) if (node !== leader) node.losePower();
    },
  ],
])("if %s, only reads at mid succeed", async (_, fault) => {
  const scene = await setUp();
  const { cluster, leader, callers, session, network } = scene;
  const refused: number[] = [];
  fault(leader, scene);
  for (const time of [1, 2]) {
    const outcomes = callers.map(({ name, call }) =>
      call(time).then(
        () => [name, "success"],
        (error: unknown) => [name, asRingtideError(error).code],
      ),
    );
    const found = Object.fromEntries(await cluster.runFor(Promise.all(outcomes), LIMIT_MS));
    expect(found).toEqual({
      tablet: "OUTCOME_UNKNOWN",
      buffered: "OUTCOME_UNKNOWN",
      // The node knows the outcome if it could not forward the write at all.
      statement: expect.stringMatching(/^(OUTCOME_UNKNOWN|NET_UNREACHABLE)$/) as string,
      strong: "CONSISTENCY_UNAVAILABLE",
      mid: "success",
    });
    if (found.statement === "NET_UNREACHABLE") refused.push(time);
  }
  network.healAll();
  for (const node of cluster.nodes) if (node.state !== "runs") node.start();
  await cluster.run(FAULT_MS);
  const stored = session.execute(`SELECT statement FROM ${DEVICE}`, { consistency: "strong" });
  const rows = await cluster.runFor(
    stored.then((result) => result.toArray()),
    LIMIT_MS,
  );
  expect(rows.filter(({ time }) => refused.includes(Number(time)))).toEqual([]);
});
