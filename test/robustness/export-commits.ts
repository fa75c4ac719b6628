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

Makes many small commits in one month of an exported table, and tidies it as a SyncTool does. Then counts its files, and has DuckDB, pandas
and Spark read it. Exit code 1 when it has more than 50 small files or a reader finds other rows, 2 when it could not be run.`;

const FOLDER = "root.plant";
const DEVICE = `${FOLDER}.d`;
const ROWS = 20;
const MAX_FILES = 50;

async function commitMany(directory: string, commits: number): Promise<void> {
  const store = await openStore(directory, { ...STORE_PORTS, environment: {} });
  const owner = { cluster: "none", path: FOLDER, storageGroup: FOLDER };
  const options = { ...STORE_PORTS, store, folder: FOLDER, owner, workDirectory: `${directory}/work` };
  mkdirSync(options.workDirectory);
  // A week has 2,000 commits. Here they take moments, so files that were replaced go sooner.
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
  const args = readArguments(USAGE, { commits: { value: "N", help: "10,000 when left out" } });
  if (args === undefined) return;
  const commits = numberOf(args.values["commits"], 10_000, "commits");
  const directory = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  atExit(() => rmSync(directory, { recursive: true, force: true }));
  await mustHold(() => commitMany(directory, commits));
});
