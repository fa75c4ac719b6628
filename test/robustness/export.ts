import { addNode, killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import type { ExportsReport } from "@ringtide/proto";
import { SeededRandom } from "@ringtide/testkit";
import { eventually } from "@ringtide/testkit/testing";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../support/cluster.ts";
import { ExportPrograms } from "../support/export/programs.ts";
import type { Script } from "../support/scripts.ts";
import { endNow } from "./changing-cluster.ts";
import { mustHold, numberOf, readArguments, runCommand, wordOf } from "./support/arguments.ts";
import { atExit } from "./support/at-exit.ts";
import { type Destination, download, STORES, startDestination } from "./support/destinations.ts";
import { pause } from "./support/load.ts";
import { COLUMNS, SyncWriter } from "./support/sync-writer.ts";
import { factsOf, readersPython, readTable, requireSeries, type SeriesFacts } from "./support/table-readers.ts";

const USAGE = `Usage: npm run robustness -- export [--store disk|s3|hdfs] [--faults N]

Exports new, late, overwritten and deleted rows. Meanwhile collectors, SyncTools, nodes and the destination are
killed, a node joins, and files are compacted. Then DuckDB, pandas and Spark read the table.
Exit code 1 if a row is missing, wrong or duplicated; 2 if the test could not run.`;

const TABLE = "root.plant";
const DEVICES = Array.from({ length: 6 }, (_, i) => `${TABLE}.d${i}`);
const DOWN_MS = 1000;
const WRITE_EVERY_MS = 1500;
/** Above this row count, a device gets only late rows, overwrites and deletions. */
const ROWS_A_DEVICE = 30_000;
const PATIENCE_MS = 10 * 60_000;
/** The positions of the two SyncTools. A collector's position is the number of its node. */
const TOOLS = [6, 7];
const FAULTS = [
  "collector",
  "collector",
  "collector",
  "SyncTool",
  "SyncTool",
  "SyncTool",
  "node",
  "node",
  "node",
  "destination",
] as const;

/** A cluster with its export programs and their destination. */
class Site {
  state: LocalClusterState;
  readonly programs: ExportPrograms;
  readonly #destination: Destination;
  readonly #running = new Map<number, Script>();

  constructor(state: LocalClusterState, programs: ExportPrograms, destination: Destination) {
    this.state = state;
    this.programs = programs;
    this.#destination = destination;
  }

  /** Starts the program at this position, after killing the previous one. */
  async restart(position: number): Promise<void> {
    const { url, environment: env } = this.#destination;
    const old = this.#running.get(position);
    if (old !== undefined && old.child.exitCode !== null) throw new Error(`a program has ended by itself: ${old.err}`);
    await old?.end();
    const data = this.state.nodes.find(({ number }) => number === position)?.dataDirectory;
    this.#running.set(
      position,
      data === undefined
        ? this.programs.tool(position, { destinations: url, commit_interval_ms: "1000" }, { env })
        : this.programs.collector(position, "--data_dirs", data),
    );
  }

  /** The SyncTool that runs the task. Often there is none, because it takes a while to detect a killed one. */
  get workingTool(): number | undefined {
    return TOOLS.find((position) => this.#running.get(position)?.out.includes("task started"));
  }

  /** Injects the fault. Returns false if there is nothing to kill. */
  async suffer(fault: (typeof FAULTS)[number], random: SeededRandom): Promise<boolean> {
    const { number } = random.pick(this.state.nodes);
    const { server } = this.#destination;
    if (fault === "collector") await this.restart(number);
    else if (fault === "node") {
      await killNode(this.state.directory, number);
      await pause(random.below(DOWN_MS));
      await restartNode(this.state.directory, number);
    } else if (fault === "SyncTool" && this.workingTool !== undefined) await this.restart(this.workingTool);
    else if (fault === "destination" && server !== undefined) await server.restart(random.below(DOWN_MS));
    else return false;
    return true;
  }

  async status(): Promise<ExportsReport["tasks"][number] | undefined> {
    const { out } = await this.programs.helper("status", "--json");
    const [task] = out === "" ? [] : (JSON.parse(out) as ExportsReport).tasks;
    if (task?.state === "FAILED") throw new Error(`the task has failed: ${JSON.stringify(task.failure)}`);
    return task;
  }
}

async function writeUnderFaults(site: Site, faults: number, session: Session, random: SeededRandom): Promise<void> {
  const addresses = rpcAddresses(site.state);
  const writers = await Promise.all(DEVICES.map((device) => SyncWriter.open(device, addresses, random.fork())));
  const counts: Record<string, number> = {};
  let happened = 0;
  const writing = writers.map(async (writer) => {
    for (; happened < faults; await pause(WRITE_EVERY_MS))
      await writer.step(writer.rows <= (ROWS_A_DEVICE * happened) / faults);
    await writer.close();
  });
  const failing = (async () => {
    while (happened < faults) {
      await pause(random.below(2 * DOWN_MS));
      const fault = random.pick(FAULTS);
      if (!(await site.suffer(fault, random))) continue;
      counts[fault] = (counts[fault] ?? 0) + 1;
      if (++happened === Math.ceil(faults / 2)) {
        site.state = await addNode(site.state.directory);
        await site.restart(site.state.nodes.length);
        console.log(`a node has joined: ${(await site.status())?.subtasks.length} subtasks`);
      }
      if (happened % 10 !== 0) continue;
      await session.execute("FULL MERGE").catch((error: Error) => console.log(`FULL MERGE: ${error.message}`));
      console.log(`${happened} kills: ${JSON.stringify(counts)}`);
    }
  })();
  await Promise.all([...writing, failing]);
}

async function seriesOf(session: Session): Promise<Record<string, SeriesFacts>> {
  const series: Record<string, SeriesFacts> = {};
  for (const device of DEVICES)
    for (let column = 0; column < COLUMNS; column++) {
      const rows = await (await session.execute(`SELECT s${column} FROM ${device}`)).toArray();
      series[`${device}.s${column}`] = factsOf(
        rows.map(({ time }) => Number(time)),
        rows.map(({ values }) => Number(values[0])),
      );
    }
  return series;
}

async function run(site: Site, destination: Destination, faults: number, random: SeededRandom): Promise<void> {
  const session = await connect({ addresses: rpcAddresses(site.state), retryTimeoutMs: 120_000 });
  for (const position of [...TOOLS, ...site.state.nodes.map(({ number }) => number)]) await site.restart(position);
  const created = await site.programs.helper("create", "-t", TABLE, "-m", "2", "-d", destination.url);
  if (created.code !== 0) throw new Error(created.err);
  await writeUnderFaults(site, faults, session, random);
  await caughtUp(rpcAddresses(site.state));
  const writtenMs = performance.now();
  await eventually(
    "the table has everything",
    async () => {
      const quietSeconds = (performance.now() - writtenMs) / 1000;
      const subtasks = (await site.status())?.subtasks ?? [];
      // The status may be several seconds old.
      return subtasks.length > 0 && subtasks.every(({ lagSeconds = quietSeconds }) => lagSeconds < quietSeconds - 20);
    },
    { limitMs: PATIENCE_MS },
  );
  await site.programs.end();
  const table = await readTable(await download(destination, TABLE, `${site.state.directory}/copy`), "--versions");
  requireSeries(table, await seriesOf(session));
  console.log(`${table.versions} versions have ${table.doubles} devices and times twice`);
  if (table.doubles !== 0) throw new Error("a reader could see a row twice");
}

runCommand(async () => {
  const args = readArguments(USAGE, {
    store: { value: "KIND", help: `one of ${STORES.join(", ")} (default: disk)` },
    faults: { value: "N", help: "number of faults (default: 100)" },
    seed: { value: "N", help: "random seed (default: random)" },
  });
  if (args === undefined) return;
  const store = wordOf(args.values["store"], STORES, "disk", "store");
  const faults = numberOf(args.values["faults"], 100, "faults");
  const seed = numberOf(args.values["seed"], 1 + Math.floor(Math.random() * 1e6), "seed");
  console.log(`seed ${seed}, ${store}`);
  readersPython();
  const state = await startTestCluster({ flags: args.settings });
  const settled = atExit(() => endNow(state.directory));
  const destination = await startDestination(store, state.directory);
  const programs = await ExportPrograms.of(state);
  atExit(() => {
    programs.kill();
    destination.server?.kill();
  });
  await mustHold(() => run(new Site(state, programs, destination), destination, faults, new SeededRandom(seed)));
  await programs.end();
  await destination.server?.end();
  await endTestCluster(state);
  settled();
});
