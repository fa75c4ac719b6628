import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createLogger } from "@ringtide/common/node";
import { DeltaTable } from "@ringtide/delta";
import { TableExport } from "@ringtide/export";
import { openStore } from "@ringtide/object-store";
import { columnFromValues, DataType, encodeBlock, NEWEST_ENCODER_VERSION, timesFromBigints } from "@ringtide/tsfile";
import { STORE_PORTS } from "../support/export/programs.ts";
import { mustHold, numberOf, readArguments, runCommand } from "./support/arguments.ts";
import { atExit } from "./support/at-exit.ts";
import { factsOf, readTable, requireSeries } from "./support/table-readers.ts";

const USAGE = `Usage: npm run robustness -- commits [--commits N]

Writes many small commits to one month of an exported table, and maintains the table as a SyncTool does. Then counts
its files, and reads it with DuckDB, pandas and Spark.
Exit code 1 if it has more than 50 small files or a reader returns wrong rows; 2 if the test could not run.`;

const FOLDER = "root.plant";
const DEVICE = `${FOLDER}.d`;
const ROWS = 20;
const MAX_FILES = 50;

async function commitMany(directory: string, commits: number): Promise<void> {
  const store = await openStore(directory, { ...STORE_PORTS, environment: {} });
  const owner = { cluster: "none", path: FOLDER, storageGroup: FOLDER };
  const options = { ...STORE_PORTS, store, folder: FOLDER, owner, workDirectory: `${directory}/work` };
  mkdirSync(options.workDirectory);
  // In production, the week of retention spans 2,000 commits. Commits are much faster here, so retention is shorter.
  const logger = createLogger({ level: "warn", destination: "stdout", sync: true });
  const table = await TableExport.open({ ...options, logger, precision: "ms", keepRemovedMs: 10_000 });
  const times = Array.from({ length: commits * ROWS }, (_, i) => i * 1000);
  const values = times.map(() => Math.random());
  for (let i = 0; i < commits; i++) {
    const part = <T>(all: readonly T[]) => all.slice(i * ROWS, (i + 1) * ROWS);
    const columns = [columnFromValues(DataType.DOUBLE, part(values))];
    const batch = { rows: ROWS, times: timesFromBigints(part(times).map(BigInt)), columns };
    const changes = await table.begin();
    await changes.addRows(DEVICE, ["s"], encodeBlock(batch, NEWEST_ENCODER_VERSION));
    await table.commit(changes, [{ appId: "ringtide:1:0-9999:name", version: Number.MAX_SAFE_INTEGER - i }]);
    await changes.close();
    while (await table.tidy());
  }
  const { state, version } = await DeltaTable.open(options);
  console.log(`after ${commits} commits of rows, and ${version + 1} in all, the month has ${state.files.size} files`);
  if (state.files.size > MAX_FILES) throw new Error(`that is more than ${MAX_FILES}`);
  requireSeries(await readTable(join(directory, FOLDER)), { [`${DEVICE}.s`]: factsOf(times, values) });
}

runCommand(async () => {
  const args = readArguments(USAGE, { commits: { value: "N", help: "number of commits (default: 10,000)" } });
  if (args === undefined) return;
  const commits = numberOf(args.values["commits"], 10_000, "commits");
  const directory = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  atExit(() => rmSync(directory, { recursive: true, force: true }));
  await mustHold(() => commitMany(directory, commits));
});
