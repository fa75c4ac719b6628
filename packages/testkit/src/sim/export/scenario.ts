import type { Session } from "@ringtide/client";
import { type Clock, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { type BesidesOptions, besides } from "../besides.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { RECOVERY_LIMIT_MS, settle, splitGroups } from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import { drawBlockRows } from "../sim-config.ts";
import { drawFlags, drawSizes } from "../simulation.ts";
import { ExportFaults } from "./export-faults.ts";
import { ExportSite, LAKE, rowsOfCluster } from "./export-site.ts";
import { actionsIn, TableReader } from "./table-reader.ts";

const FAULTS_MS = 90_000;
/** Long enough for a SyncTool that is still paused to resume. */
const QUIET_MS = 45_000;
const EQUAL_LIMIT_MS = 180_000;
const REQUEST_TIMEOUT_MS = 10_000;
/** Nodes join and leave in every n-th seed, starting with seed 1. */
const ELASTIC_EVERY = 3;
/** Every n-th seed exports a table per measurement, which here is a device. */
const SPLIT_EVERY = 4;
const MAX_DEVICES = 8;
/** The rows of the last table are written once and never changed. */
const TABLES = ["root.plant0", "root.plant1", "root.log"];
/** The interval between rows, which spreads them over three months. */
const STEP_MS = 6 * 3_600_000;
const TIMES = 300;

/**
 * Runs a cluster, its collectors, two SyncTools and a store, and injects faults into all of them. No commit may have
 * two rows for one device and time, and in the end the tables must match the cluster exactly.
 */
export async function runExport({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const site = new ExportSite({
    seed,
    world,
    flags: drawFlags(random),
    changes: drawSizes(random),
    blockRows: drawBlockRows(seed),
  });
  // With small commits, a change range arrives in several slot batches.
  site.settings = {
    commitIntervalMs: random.pick([1000, 4000]),
    commitBytes: random.pick([100, 1024 * 1024]),
    tablePerMeasurement: seed % SPLIT_EVERY === 0,
  };
  const faults = new ExportFaults(site, random.fork(), { coverage, say, isElastic: seed % ELASTIC_EVERY === 1 });
  site.store.onCreated = (url, bytes) => {
    const [table, commit] = url.split("/_delta_log/");
    if (commit === undefined) return;
    coverage.add("commit");
    const missing = actionsIn(bytes).find(({ add }) => add && !site.store.objects.has(`${table}/${add.path}`));
    if (missing !== undefined)
      site.cluster.checks.report(
        new Violation("a commit names only files that are there", `${url}: ${missing.add?.path}`),
      );
  };
  await story(site, random, faults, coverage);
  coverage.add("answer of the store lost", site.store.lostAnswers);
  coverage.add("group that has split", splitGroups(site.cluster));
  return coverage.get("commit");
}

async function story(site: ExportSite, random: SeededRandom, faults: ExportFaults, coverage: Coverage): Promise<void> {
  const { cluster } = site;
  await cluster.form();
  const stop = new AbortController();
  const client = async (statement: (random: SeededRandom, count: number) => string) => {
    const own = random.fork();
    const { session, process } = await cluster.connect();
    await write(
      { session, random: own, clock: process.clock, stop: stop.signal, timeoutMs: REQUEST_TIMEOUT_MS },
      statement,
    );
  };
  const work = Promise.all([client(anyChange), client(anyChange), client(newRow)]);
  work.catch(() => undefined); // its errors are handled below
  await cluster.run(random.between(1000, 5000));
  const order = { do: "createExport", path: "root.**", mode: "FULL_AND_CONTINUOUS", destination: LAKE } as const;
  await cluster.runFor(site.ask(order), 60_000);
  site.startCollectors();
  for (const position of [0, 1]) site.startTool(position);
  faults.start();
  await cluster.run(FAULTS_MS);
  faults.stop();
  stop.abort();
  await cluster.runFor(work, RECOVERY_LIMIT_MS);
  await settle(cluster);
  site.startCollectors();
  await cluster.run(QUIET_MS);
  const { session, process } = await cluster.runFor(cluster.connect(), 60_000);
  const isSplit = site.settings.tablePerMeasurement === true;
  const suffixes = isSplit ? Array.from({ length: MAX_DEVICES }, (_, i) => `.d${i}`) : [""];
  const readers = TABLES.map((name) =>
    suffixes.map((suffix) => new TableReader(site.store, `${LAKE}/${name}${suffix}`)),
  );
  await cluster.runFor(becomeEqual(readers, session, process.clock), 2 * EQUAL_LIMIT_MS);
  coverage.add("file replaced", readers[0]?.[0]?.replacedFiles);
  const { replacedFiles = 0 } = readers.at(-1)?.[0] ?? {};
  // With a table per measurement, a crash between two commits repeats rows.
  if (replacedFiles > 0 && !isSplit)
    throw new Violation(
      "each row is exported once",
      `${replacedFiles} files were replaced whose rows have not changed`,
    );
  for (const machine of site.toolMachines) machine.kill();
  await requireEqualReplicas(cluster, session);
}

async function write(options: BesidesOptions, statement: (random: SeededRandom, count: number) => string) {
  const { clock, random, stop } = options;
  for (let count = 0; !stop.aborted; count++) {
    await besides(options, statement(random, count));
    await sleep(clock, random.between(0, 600), stop).catch(() => undefined);
  }
}

function newRow(random: SeededRandom, count: number): string {
  return `INSERT INTO root.log.d${random.below(MAX_DEVICES)}(time, a) VALUES (${count}, ${random.below(1000)})`;
}

/** Returns a statement that inserts, overwrites or deletes rows, or that flushes or compacts. */
function anyChange(random: SeededRandom): string {
  const device = `root.plant${random.below(2)}.d${random.below(6)}`;
  const measurement = random.pick(["a", "b", "c"]);
  const from = random.below(TIMES);
  const kind = random.unit();
  if (kind < 0.12) {
    const path = random.pick([`${device}.${measurement}`, `${device}.*`, "root.plant0.**"]);
    return `DELETE FROM ${path} WHERE time >= +${from * STEP_MS} AND time <= +${(from + random.below(60)) * STEP_MS}`;
  }
  if (kind < 0.16) return random.pick(["FLUSH", "FLUSH", "FULL MERGE"]);
  const rows = Array.from(
    { length: 1 + random.below(8) },
    (_, i) => `(+${(from + i) * STEP_MS}, ${random.below(1000)})`,
  );
  return `INSERT INTO ${device}(time, ${measurement}) VALUES ${rows.join(", ")}`;
}

async function becomeEqual(readers: readonly TableReader[][], session: Session, clock: Clock): Promise<void> {
  const untilMs = clock.monotonicMs() + EQUAL_LIMIT_MS;
  for (const [i, tables] of readers.entries())
    for (;;) {
      const here = await rowsOfCluster(session, TABLES[i] ?? "");
      const there = new Map<string, string>();
      for (const table of tables) for (const [key, row] of await table.rows()) there.set(key, row);
      const key = [...here.keys(), ...there.keys()].find((one) => here.get(one) !== there.get(one));
      if (key === undefined) break;
      if (clock.monotonicMs() > untilMs)
        throw new Violation(
          "the tables get what the cluster has",
          `${key} is ${here.get(key)} in the cluster and ${there.get(key)} in the table`,
        );
      await sleep(clock, 5000);
    }
}
