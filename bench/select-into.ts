/** SELECT INTO in turns with a program that reads the same rows and writes them as tablets; and the memory of its node. */
import { parseArgs } from "node:util";
import { destroyCluster, killNode, type LocalClusterState, restartNode, startCluster } from "@ringtide/cli";
import { connect, type Session, Tablet, tabletFromArrays } from "@ringtide/client";
import { printTable, range, short } from "./support/figures.ts";
import { printHeader } from "./support/header.ts";
import { inRunDirectory } from "./support/run-directory.ts";
import { type Pair, runBoth } from "./support/turns.ts";
import { loadAverage, rssMb } from "./support/usage.ts";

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
/** Memtables grow with whatever is written. Small ones leave the memory of the statement to be seen. */
const FLAGS = { memtable_close_bytes: String(8 * 1024 * 1024) };

async function writeSource(session: Session): Promise<void> {
  for (let first = 0; first < ROWS; first += TABLET_ROWS) {
    const times = Array.from({ length: TABLET_ROWS }, (_, i) => first + i);
    const columns = NAMES.map((name, i) => {
      return { name, type: "DOUBLE" as const, values: times.map((row) => ((row * (i + 7) * 31) % 100_000) / 100) };
    });
    await session.insert(tabletFromArrays({ device: "root.source.d", times, columns }));
  }
  await session.execute("FLUSH");
}

async function selectInto(session: Session, rows: number): Promise<void> {
  const sql = `${SELECT} INTO root.copy.d(::) FROM root.source.d WHERE time < ${rows}`;
  const targets = await (await session.execute(sql, { timeoutMs: 3_600_000 })).toArray();
  if (targets.some(({ values }) => Number(values[2]) !== rows)) throw new Error("INTO has not written all rows");
}

async function copyTablets(session: Session): Promise<void> {
  const sent: Promise<unknown>[] = [];
  const result = await session.execute(`${SELECT} FROM root.source.d`, { timeoutMs: 3_600_000 });
  for await (const batch of result.batches()) {
    sent.push(session.insert(new Tablet("root.copy.d", NAMES, [batch])));
    if (sent.length >= IN_FLIGHT) await sent.shift();
  }
  await Promise.all(sent);
}

/** The most memory of the first node, newly started, while it runs the statement. */
async function mostMb({ directory }: LocalClusterState, rows: number): Promise<number> {
  await killNode(directory, 1);
  const [{ rpc = "", pid = 0 } = {}] = (await restartNode(directory, 1)).nodes;
  const session = await connect({ addresses: [rpc] });
  let most = 0;
  const watch = setInterval(() => {
    most = Math.max(most, rssMb(pid));
  }, 20);
  await selectInto(session, rows).finally(() => clearInterval(watch));
  await session.execute("DELETE DATABASE root.copy");
  await session.execute("FLUSH");
  await session.close();
  return most;
}

let running: string | undefined;

async function measure(directory: string): Promise<void> {
  const how = { nodes: 3, replicas: 3, basePort: undefined, flags: FLAGS };
  const state = await startCluster({ directory: `${directory}/nodes`, ...how });
  running = state.directory;
  const session = await connect({ addresses: state.nodes.map(({ rpc }) => rpc) });
  await writeSource(session);
  const ways = { ours: () => selectInto(session, ROWS), theirs: () => copyTablets(session) };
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
  const [tenthMb, allMb] = [await mostMb(state, ROWS / 10), await mostMb(state, ROWS)];
  const text = (values: readonly number[]) => Object.values(range(values)).map(short).join(" / ");
  printTable([
    [`${ROWS} rows of ${NAMES.length} values`, "smallest / median / largest"],
    ["SELECT INTO, rows/s", text(turns.map(({ ours }) => ROWS / ours))],
    ["time, to that of reading and writing tablets", text(turns.map(({ ours, theirs }) => ours / theirs))],
    ["most memory of its node, MB: a tenth of the rows, all", `${tenthMb}, ${allMb}`],
    ["machine load at the end", loadAverage()],
  ]);
}

printHeader();
await inRunDirectory(args.dir, measure, async () => {
  if (running !== undefined) await destroyCluster(running);
});
