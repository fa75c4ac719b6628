import { join } from "node:path";
import { expiredRowsNote } from "@ringtide/bulk";
import { dispose, Load, loadProperties, type Outcome, type Place, resumeLoad, shortName } from "@ringtide/bulk/load";
import type { Session } from "@ringtide/client";
import { bytesText, counted, type Disk } from "@ringtide/common";
import { createDisk, withForwardSlashes } from "@ringtide/common/node";
import { type FoundFile, findFiles } from "@ringtide/iotdb-files";
import { abortOnInterrupt, byteProgress, runProgram, say, withSession } from "@ringtide/program";
import { type Flags, parseFlags } from "./flags.ts";

/* Entry point of load-tsfile.sh. */

const sizeOf = (files: readonly FoundFile[]) => files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

/** Loads the files in order, and returns the outcome of each. */
async function loadAll(disk: Disk, session: Session, flags: Flags, files: readonly FoundFile[], signal: AbortSignal) {
  const { recover, release, timestampPrecision, database, timeEncoder, sgLevel } = flags;
  const settings = [session.cluster.clusterUuid, recover, release, timestampPrecision, database, timeEncoder, sgLevel];
  const { resumeFile, first: noted } = await resumeLoad({ disk, session, path: flags.progress, say }, files, settings);
  // Never delete a file based on the record of an earlier run: load it again first.
  const first: Place = flags.onSuccess === "delete" ? { files: 0, partly: [] } : noted;
  const units = new Set(files.map(({ precision }) => timestampPrecision ?? precision ?? "ms (override with -tp)"));
  say(`${counted(files.length, "file")}, ${bytesText(sizeOf(files))}, with timestamps in ${[...units].join(" and ")}`);
  let doneBytes = 0;
  const firstBytes = sizeOf(files.slice(0, first.files)) + (first.offset ?? 0);
  if (firstBytes > 0) say(`resuming after ${bytesText(firstBytes)}; remove ${flags.progress} to start from scratch`);
  for (const number of first.partly) say(`the previous run skipped part of ${files[number]?.path}`);
  const show = byteProgress(firstBytes);
  const allBytes = sizeOf(files);
  const load = new Load({
    disk,
    session,
    flags,
    resumeFile,
    first,
    signal,
    say,
    passed: (bytes) => show(doneBytes + bytes, allBytes),
  });
  const outcomes: Outcome[] = [];
  let firstExpired: number | undefined;
  for (const file of files) {
    const outcome = await load.next(file).catch((error: unknown) => {
      if (load.expiredRows > 0) say(expiredRowsNote(load.expiredRows));
      say("the load stopped; run the same command again to resume");
      throw error;
    });
    if (load.expiredRows > 0) firstExpired ??= outcomes.length;
    outcomes.push(outcome);
    doneBytes += file.sizeBytes;
  }
  if (!outcomes.includes("failed")) await resumeFile.remove();
  return { outcomes, points: load.points, expiredRows: load.expiredRows, firstExpired };
}

interface Loaded {
  readonly files: readonly FoundFile[];
  readonly outcomes: readonly Outcome[];
  /** The index of the first file with rows that had already expired. */
  readonly firstExpired: number | undefined;
}

async function disposeAll(disk: Disk, flags: Flags, loaded: Loaded, signal: AbortSignal): Promise<void> {
  const { files, outcomes, firstExpired = files.length } = loaded;
  const { onSuccess, successDir, onFail, failDir } = flags;
  // Keep the files after a failed one: loading it later on its own would overwrite their newer values.
  const staysFrom = outcomes.includes("failed") && onSuccess !== "cp" ? outcomes.indexOf("failed") : files.length;
  // The cluster will delete expired rows, so their file may be the last copy. Later files must be reloaded after it.
  const keptFrom = onSuccess === "delete" ? firstExpired : files.length;
  const counts = new Map<string, number>();
  for (const [i, { path }] of files.entries()) {
    signal.throwIfAborted();
    const [action, directory] = outcomes[i] === "loaded" ? [onSuccess, successDir] : [onFail, failDir];
    if (action === "none" || (outcomes[i] === "loaded" && (i > staysFrom || i >= keptFrom))) continue;
    const target = withForwardSlashes(join(directory, shortName(path, sourcesOf(flags))));
    const done = action === "delete" ? "deleted" : `${action === "mv" ? "moved" : "copied"} to ${directory}`;
    if (await dispose(disk, path, action, target)) counts.set(done, (counts.get(done) ?? 0) + 1);
    else {
      say(`${path} was left in place: ${target} or one of its companion files already exists`);
      process.exitCode = 1;
    }
  }
  for (const [done, count] of counts) say(`${done}: ${counted(count, "file")}`);
  if (onSuccess !== "none" && outcomes.includes("loaded", staysFrom))
    say("the files after the first failed one were left in place: they must be loaded again after it");
  if (!outcomes.includes("loaded", keptFrom)) return;
  say(
    `not deleted: ${files[keptFrom]?.path} and the files after it, because it has expired rows. To keep these rows, set a longer TTL and load the files again; otherwise delete the files yourself`,
  );
  process.exitCode = 1;
}

function sourcesOf({ source, _: paths }: Flags): readonly string[] {
  return [...(source === undefined ? [] : [source]), ...paths.map(String)];
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const disk = createDisk();
  const files = await findFiles(disk, sourcesOf(flags));
  await withSession(flags, signal, async (session) => {
    const { outcomes, points, expiredRows, firstExpired } = await loadAll(disk, session, flags, files, signal);
    const missed = outcomes.filter((outcome) => outcome !== "loaded").length;
    const rest = missed === 0 ? "" : `; incomplete: ${counted(missed, "file")}`;
    process.stdout.write(`loaded ${counted(points, "point")} of ${counted(files.length, "file")}${rest}\n`);
    if (expiredRows > 0) say(expiredRowsNote(expiredRows));
    const { series, leftOut } = await loadProperties(sourcesOf(flags), { disk, session, signal, say });
    if (series > 0)
      process.stdout.write(`loaded aliases, tags or attributes of ${series.toLocaleString("en-US")} series\n`);
    if (missed + leftOut > 0) process.exitCode = 1;
    await disposeAll(disk, flags, { files, outcomes, firstExpired }, signal);
  });
}

const abort = new AbortController();
const flags = await parseFlags(process.argv.slice(2));
abortOnInterrupt(abort, { signals: ["SIGINT"] });
await runProgram(() => run(flags, abort.signal), { say, interrupt: abort.signal });
