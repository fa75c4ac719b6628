/** Compares SELECT INTO with a client that reads and rewrites the same rows, and measures the coordinator's memory. */
import { parseArgs } from "node:util";
import { addressOf, destroyCluster, killNode, type LocalClusterState, restartNode, startCluster } from "@ringtide/cli";
import {
  connect,
  fetchRing,
  type HoldersReport,
  operate,
  type Session,
  Tablet,
  tabletFromArrays,
} from "@ringtide/client";
import { slotOf } from "@ringtide/common";
import { printTable, rangeText } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { type Pair, runBoth } from "../support/turns.ts";
import { loadAverage, rssMb } from "../support/usage.ts";

const { values: args } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    turns: { type: "string", default: "3" },
    rows: { type: "string", default: "20000000" },
  },
});
const ROWS = Number(args.rows);
const TABLET_ROWS = 10_000;
const IN_FLIGHT = 4;
const NAMES = Array.from({ length: 10 }, (_, i) => `s${i}`);
const SELECT = `SELECT ${NAMES.join(", ")}`;
const SOURCE = "root.source.d";

async function writeSource(session: Session): Promise<void> {
  for (let first = 0; first < ROWS; first += TABLET_ROWS) {
    const times = Array.from({ length: TABLET_ROWS }, (_, i) => first + i);
    const columns = NAMES.map((name, i) => {
      return { name, type: "DOUBLE" as const, values: times.map((row) => ((row * (i + 7) * 31) % 100_000) / 100) };
    });
    await session.insert(tabletFromArrays({ device: SOURCE, times, columns }));
  }
  await session.execute("FLUSH");
}

/**
 * Finds a target device in the source's slot, and the node that has no replica of that slot. The statement's own memory
 * usage is visible only on that node: on the others, memtables and caches fill with the rows.
 */
async function placesIn({ nodes }: LocalClusterState): Promise<{ readonly target: string; readonly node: number }> {
  const address = addressOf(nodes[0]?.rpc ?? "");
  const ring = await fetchRing(address);
  const { slot, groups } = await operate<HoldersReport>(address, { do: "holders", path: SOURCE });
  const port = ring.nodes.find(({ node }) => groups[0]?.members.includes(node) === false)?.clientPort;
  const node = nodes.find(({ rpc }) => addressOf(rpc).port === port)?.number;
  if (node === undefined) throw new Error("every node has a replica of the source");
  let number = 0;
  while (slotOf(`root.copy.d${number}`, { ...ring.slotStrategy, name: "device-hash" }) !== slot) number++;
  return { target: `root.copy.d${number}`, node };
}

async function selectInto(session: Session, target: string, rows: number): Promise<void> {
  const sql = `${SELECT} INTO ${target}(::) FROM ${SOURCE} WHERE time < ${rows}`;
  const targets = await (await session.execute(sql, { timeoutMs: 3_600_000 })).toArray();
  if (targets.some(({ values }) => Number(values[2]) !== rows)) throw new Error("SELECT INTO did not write all rows");
}

async function copyTablets(session: Session, target: string): Promise<void> {
  const sent: Promise<unknown>[] = [];
  const result = await session.execute(`${SELECT} FROM ${SOURCE}`, { timeoutMs: 3_600_000 });
  for await (const batch of result.batches()) {
    sent.push(session.insert(new Tablet(target, NAMES, [batch])));
    if (sent.length >= IN_FLIGHT) await sent.shift();
  }
  await Promise.all(sent);
}

/** Restarts a node, runs the statement on it `runs` times, and returns its peak memory after each run. */
async function mostMb(directory: string, node: number, target: string, runs: number): Promise<readonly number[]> {
  await killNode(directory, node);
  const { rpc = "", pid = 0 } = (await restartNode(directory, node)).nodes[node - 1] ?? {};
  const session = await connect({ addresses: [rpc] });
  let most = 0;
  const watch = setInterval(() => {
    most = Math.max(most, rssMb(pid));
  }, 20);
  const after: number[] = [];
  try {
    while (after.length < runs) {
      await selectInto(session, target, ROWS / runs);
      after.push(most);
    }
  } finally {
    clearInterval(watch);
  }
  await session.execute("DELETE DATABASE root.copy");
  await session.execute("FLUSH");
  await session.close();
  return after;
}

let running: string | undefined;

async function measure(directory: string): Promise<void> {
  const how = { nodes: 4, replicas: 3, basePort: undefined, flags: {} };
  const state = await startCluster({ directory: `${directory}/nodes`, ...how });
  running = state.directory;
  const session = await connect({ addresses: state.nodes.map(({ rpc }) => rpc) });
  await writeSource(session);
  const { target, node } = await placesIn(state);
  const ways = { ours: () => selectInto(session, target, ROWS), theirs: () => copyTablets(session, target) };
  const turns: Pair<number>[] = [];
  for (let turn = 0; turn < Number(args.turns); turn++) {
    const seconds = await runBoth(turn, ways, async (copy) => {
      const sinceMs = performance.now();
      await copy();
      const tookMs = performance.now() - sinceMs;
      await session.execute("DELETE DATABASE root.copy");
      await session.execute("FLUSH");
      return tookMs / 1000;
    });
    turns.push(seconds);
  }
  await session.close();
  // A new process's heap grows with the total work done, even by small statements, so compare with ten small runs.
  const tenthsMb = await mostMb(state.directory, node, target, 10);
  const [allMb] = await mostMb(state.directory, node, target, 1);
  printTable([
    [`${ROWS} rows of ${NAMES.length} values`, "min / median / max"],
    ["SELECT INTO, rows/s", rangeText(turns.map(({ ours }) => ROWS / ours))],
    ["time, relative to reading and writing tablets", rangeText(turns.map(({ ours, theirs }) => ours / theirs))],
    ["peak memory of a coordinator without replicas, MiB", String(allMb)],
    ["the same with 1/10 of the rows, after 1 and 10 runs", `${tenthsMb[0]}, ${tenthsMb.at(-1)}`],
    ["machine load at the end", loadAverage()],
  ]);
}

printHeader();
await inRunDirectory(args.dir, measure, async () => {
  if (running !== undefined) await destroyCluster(running);
});
