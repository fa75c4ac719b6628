import { mkdirSync, realpathSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { bytesText, counted, RingtideError } from "@ringtide/common";
import {
  absolutePath,
  asDiskError,
  explainRefusal,
  pathOfFileUrl,
  readCredentials,
  retrySync,
  shellQuoted,
} from "@ringtide/common/node";
import type { SingleResult } from "@ringtide/export";
import { abortOnInterrupt, EXIT_INTERRUPTED, giveWay, Progress, print, runProgram, takeLock } from "@ringtide/program";
import { destinationUrl, withStore } from "@ringtide/proto";
import { type Cluster, localDirectories, logIn } from "./cluster.ts";
import { type Flags, parseFlags } from "./flags.ts";
import { ExportRun } from "./run.ts";
import { requireNoSyncTool } from "./task.ts";

/* Entry point of export-parquet.sh. */

const DAY_MS = 24 * 3_600_000;
/** Long enough to delete the task. */
const STOP_GRACE_MS = 25_000;
/** For the lock and the staged rows. Parquet readers skip names that start with a dot. */
const OWN_DIRECTORY = ".export-parquet";

const [stop, progress] = [new AbortController(), new Progress()];
const urlOf = (directory: string): string => destinationUrl(withStore(directory, "file://"));

/** Creates the directory, and returns its real path, by which the cluster recognizes a later run. */
function createDirectory(given: string): string {
  // Rejects a name that no task can have, before anything is created.
  pathOfFileUrl(urlOf(absolutePath(given)));
  if (statSync(given, { throwIfNoEntry: false })?.isDirectory() === false)
    throw new RingtideError("DISK_EXISTS", `${given} is a file: specify a directory`);
  mkdirSync(given, { recursive: true });
  return absolutePath(realpathSync(given));
}

async function exportRows(flags: Flags, cluster: Cluster): Promise<SingleResult> {
  const report = await cluster.ask({ do: "exports" });
  requireNoSyncTool(report, flags);
  const directories = await localDirectories(cluster, report);
  const directory = createDirectory(flags.directory);
  const workDirectory = `${directory}/${OWN_DIRECTORY}/work`;
  takeLock(
    join(directory, OWN_DIRECTORY, "lock"),
    `is already exporting to ${directory}`,
    "Wait until it has finished",
  );
  abortOnInterrupt(stop, { graceMs: STOP_GRACE_MS });
  giveWay();
  const run = new ExportRun({
    ...{ cluster, directories, workDirectory, progress, signal: stop.signal },
    order: { path: flags.path, destination: urlOf(directory), ...(flags.archive && { isArchive: true }) },
    keepRemovedMs: flags.keepRemovedDays * DAY_MS,
    tablePerMeasurement: flags.tablePerMeasurement,
    retryTimeoutMs: flags.retrySeconds * 1000,
  });
  try {
    return await run.run();
  } finally {
    progress.clear();
    // An interrupted commit may still be creating files.
    retrySync(() => rmSync(workDirectory, { recursive: true, force: true, maxRetries: 5 }));
  }
}

function printResult({ directory, path }: Flags, { rows, deletedValues, wasCompared, tables }: SingleResult): void {
  if (tables.length === 0) {
    print(`exported nothing: ${path} has no rows`);
    return;
  }
  const exported = `exported ${counted(rows, wasCompared ? "row" : "new or changed row")} of ${path}`;
  const removed = deletedValues === 0 ? "" : `, and removed ${counted(deletedValues, "value")} because of DELETE FROM`;
  print(`${exported}${removed}. The tables now have:`);
  for (const table of tables.toSorted((a, b) => (a.folder < b.folder ? -1 : 1))) {
    const counts = [...(table.rows === undefined ? [] : [counted(table.rows, "row")]), counted(table.files, "file")];
    const split = table.isSplit ? "; each measurement has its own table" : "";
    print(`  ${join(directory, table.folder)}: ${counts.join(" in ")}, ${bytesText(table.bytes)}${split}`);
  }
}

function printRetention({ path, archive }: Flags, { tables }: SingleResult): void {
  if (archive)
    print(
      `The cluster keeps expired rows for the next run. To end this archive: synctool-helper.sh delete -t ${shellQuoted(path)}`,
    );
  else if (tables.length > 0)
    print(
      "The cluster keeps the position of this export for 7 days. Until then, the same command exports only the changes.",
    );
}

async function run(argv: readonly string[]): Promise<void> {
  const flags = await parseFlags(argv);
  const credentials = await readCredentials(flags);
  try {
    const result = await exportRows(flags, await logIn(flags, credentials));
    printResult(flags, result);
    printRetention(flags, result);
  } catch (error) {
    throw explainRefusal(error, credentials);
  }
}

await runProgram(run, { convert: asDiskError, say: progress.say, interrupt: stop.signal });
if (process.exitCode === EXIT_INTERRUPTED) progress.say("interrupted; run the same command again to resume");
// An interrupted commit must not continue after the lock is released. Let pipes take the output first.
process.stdout.write("", () => process.stderr.write("", () => process.exit()));
