import { join } from "node:path";
import type { Session } from "@ringtide/client";
import { asRingtideError, bytesText, type Disk, durationText, printable, RingtideError } from "@ringtide/common";
import { createDisk, explainRefusal, readCredentials, readTls } from "@ringtide/common/node";
import { type FoundFile, findFiles } from "@ringtide/iotdb-files";
import { openSession } from "../open-session.ts";
import { dispose, shortName } from "./afterwards.ts";
import { type Flags, parseFlags } from "./flags.ts";
import { Load, type Outcome } from "./load.ts";
import { Progress } from "./progress.ts";

/* The program that load-tsfile.sh runs. */

const EXIT_INTERRUPTED = 130;
const SHOW_MS = 5000;

/** Names in files are anybody's text. */
const say = (line: string) => void process.stderr.write(`${printable(line)}\n`);
const sizeOf = (files: readonly FoundFile[]) => files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
const counted = (count: number, what: string) => `${count.toLocaleString("en-US")} ${what}${count === 1 ? "" : "s"}`;

/** Returns a function that takes the bytes which are read, and now and then says how far that is. */
function progressLines(firstBytes: number, allBytes: number): (doneBytes: number) => void {
  const beganMs = performance.now();
  let shownMs = beganMs;
  return (doneBytes) => {
    const nowMs = performance.now();
    if (nowMs - shownMs < SHOW_MS || doneBytes <= firstBytes) return;
    shownMs = nowMs;
    const bytesPerMs = (doneBytes - firstBytes) / (nowMs - beganMs);
    const [rate, left] = [bytesText(1000 * bytesPerMs), durationText((allBytes - doneBytes) / bytesPerMs)];
    say(`${bytesText(doneBytes)} of ${bytesText(allBytes)}, ${rate}/s, about ${left} left`);
  };
}

/** Returns what has become of each file. */
async function loadAll(disk: Disk, session: Session, flags: Flags, files: readonly FoundFile[], signal: AbortSignal) {
  const { recover, release, timestampPrecision, database, timeEncoder } = flags;
  const settings = [session.cluster.clusterUuid, recover, release, timestampPrecision, database, timeEncoder];
  const progress = new Progress({ disk, path: flags.progress, files, settings, say });
  const first = await progress.read();
  const units = new Set(files.map(({ precision }) => timestampPrecision ?? precision ?? "ms"));
  say(`${counted(files.length, "file")} of ${bytesText(sizeOf(files))}, with times in ${[...units].join(" and ")}`);
  let doneBytes = 0;
  const firstBytes = sizeOf(files.slice(0, first.files)) + (first.offset ?? 0);
  if (firstBytes > 0) say(`going on behind ${bytesText(firstBytes)}, as ${flags.progress} says`);
  const show = progressLines(firstBytes, sizeOf(files));
  const load = new Load({
    disk,
    session,
    flags,
    progress,
    first,
    signal,
    say,
    passed: (bytes) => show(doneBytes + bytes),
  });
  const outcomes: Outcome[] = [];
  for (const file of files) {
    const outcome = await load.next(file).catch((error: unknown) => {
      say("the load has stopped. Start it again with the same words, and it goes on");
      throw error;
    });
    outcomes.push(outcome);
    doneBytes += file.sizeBytes;
  }
  if (!outcomes.includes("failed")) await progress.end();
  return { outcomes, points: load.points };
}

async function disposeAll(disk: Disk, flags: Flags, files: readonly FoundFile[], outcomes: readonly Outcome[]) {
  const { onSuccess, successDir, onFail, failDir } = flags;
  // Loaded later and alone, a file that has failed would overwrite the values of those behind it.
  const firstFailed = onFail === "mv" || onFail === "delete" ? -1 : outcomes.indexOf("failed");
  const staysFrom = firstFailed < 0 ? files.length : firstFailed;
  for (const [i, { path }] of files.entries()) {
    const name = shortName(path, sourcesOf(flags));
    if (outcomes[i] !== "loaded") await dispose(disk, path, onFail, join(failDir, name));
    else if (i < staysFrom || onSuccess === "cp") await dispose(disk, path, onSuccess, join(successDir, name));
  }
  if ((onSuccess === "mv" || onSuccess === "delete") && outcomes.includes("loaded", staysFrom))
    say("the files behind the first one that has failed stay: they have to be loaded again after it");
}

function sourcesOf({ source, _: paths }: Flags): readonly string[] {
  return [...(source === undefined ? [] : [source]), ...paths.map(String)];
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const disk = createDisk();
  const files = await findFiles(disk, sourcesOf(flags));
  const credentials = await readCredentials(flags);
  const session = await openSession(flags, credentials, readTls(flags));
  // An insert that waits for a cluster without a majority ends with the session.
  signal.addEventListener("abort", () => void session.close());
  try {
    const { outcomes, points } = await loadAll(disk, session, flags, files, signal);
    const missed = outcomes.filter((outcome) => outcome !== "loaded").length;
    const rest = missed === 0 ? "" : `; not all was loaded of ${counted(missed, "file")}`;
    process.stdout.write(`loaded ${counted(points, "point")} of ${counted(files.length, "file")}${rest}\n`);
    if (missed > 0) process.exitCode = 1;
    await disposeAll(disk, flags, files, outcomes);
  } catch (error) {
    throw explainRefusal(error, credentials);
  } finally {
    await session.close();
  }
}

const abort = new AbortController();
const flags = await parseFlags(process.argv.slice(2));
process.once("SIGINT", () => abort.abort(new RingtideError("QUERY_CANCELLED", "interrupted")));
try {
  await run(flags, abort.signal);
} catch (error) {
  const { code, message } = asRingtideError(error);
  if (!abort.signal.aborted) say(`${code}: ${message}`);
  process.exitCode = abort.signal.aborted ? EXIT_INTERRUPTED : 1;
}
