import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Backup, Repository, readPart } from "@ringtide/backup";
import { expiredRowsNote } from "@ringtide/bulk";
import { PartWriter } from "@ringtide/bulk/restore";
import { operate, type Session } from "@ringtide/client";
import { type Address, counted, hasCode, RingtideError, splitPath, uncopiedDefaultText } from "@ringtide/common";
import {
  absolutePath,
  askInTurn,
  CREDENTIAL_FLAGS,
  explainRefusal,
  NODE_FLAGS,
  nodesToAsk,
  readCredentials,
  readTls,
  TLS_FLAGS,
  withPasswordFlag,
} from "@ringtide/common/node";
import { byteProgress, netWith, openSession, print, say } from "@ringtide/program";
import { parseTimeArgument } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { CHOICE_FLAGS, MACHINE, PLACE, repositoryOptions, STORE_FLAGS, storeCommandLine } from "../backup/program.ts";
import { type Part, planRestore } from "./policies.ts";

const USAGE = `$0 --from DEST --into HOST -sg PATH [--as PATH] [--since TIME] [--until TIME]

Restore the series and rows below a path from a backup into a running cluster. Existing data is kept, except that points from the backup overwrite those with the same series and timestamp. It is safe to run again.`;
const EPILOGUE = `TIME is a timestamp in the cluster's precision, or a date such as 2026-01-31T08:00+01:00 (default: UTC).
Exit code: 0 if everything was restored, 1 if data was skipped or the restore failed, 130 after Ctrl-C.`;

function parse(words: readonly string[]) {
  const text = { type: "string", requiresArg: true } as const;
  return storeCommandLine(
    "restore.sh",
    withPasswordFlag(words).map((word) => word.replace(/^-sg(?==|$)/, "--storage-group")),
  )
    .usage(USAGE)
    .option("from", { ...text, demandOption: true, describe: PLACE })
    .option("into", { ...text, demandOption: true, describe: "node of the target cluster: HOST or HOST:PORT" })
    .option("storage-group", {
      ...text,
      demandOption: true,
      describe: "database to restore with its retention policies, or any path above or below one (also -sg)",
    })
    .option("as", { ...text, describe: "restore to this path instead of the original one" })
    .option("since", { ...text, describe: "restore only rows at or after this time" })
    .option("until", { ...text, describe: "restore only rows before this time" })
    .option("work-dir", { ...text, default: tmpdir(), describe: "temporary space for the files of the largest group" })
    .options({ port: NODE_FLAGS.port, ...CREDENTIAL_FLAGS, ...TLS_FLAGS, ...STORE_FLAGS, ...CHOICE_FLAGS })
    .example("$0 --from /mnt/backups --into 10.0.0.1 -sg root.plant --as root.old", "")
    .epilogue(EPILOGUE)
    .strict()
    .parseAsync();
}

type Flags = Awaited<ReturnType<typeof parse>>;

function timesOf({ since, until }: Flags, { cluster: { precision } }: Backup) {
  const ticksOf = (text: string) => parseTimeArgument(text, { precision, zone: "UTC" });
  const from = since === undefined ? MIN_TIME : ticksOf(since);
  const to = until === undefined ? MAX_TIME : ticksOf(until) - 1n;
  if (from > to) throw new RingtideError("CONFIG_CONFLICT", "--since must be before --until");
  return { from, to };
}

export async function restoreInto(words: readonly string[], signal: AbortSignal): Promise<void> {
  const flags = await parse(words);
  const { storageGroup: path, as = path } = flags;
  for (const one of [path, as]) splitPath(one);
  if (flags.acceptLoss && as === path)
    throw new RingtideError(
      "CONFIG_CONFLICT",
      "--accept-loss requires --as with a different path: where a lost file had newer values, older ones would overwrite those in the cluster",
    );
  const repository = await Repository.open(await repositoryOptions(flags.from, flags, signal));
  const backup = await repository.choose(flags.backup);
  const times = timesOf(flags, backup);
  const credentials = await readCredentials(flags);
  const nodes = nodesToAsk({ host: flags.into, port: flags.port });
  const session = await askInTurn(nodes, say, (node) => openSession(node, credentials, readTls(flags)));
  // Closing the session also ends an insert that waits for a cluster without a majority.
  signal.addEventListener("abort", () => void session.close());
  let workDirectory: string | undefined;
  try {
    workDirectory = absolutePath(await mkdtemp(join(flags.workDir, "ringtide-restore-")));
    const reading = { repository, backup, ...times, workDirectory, acceptsLoss: flags.acceptLoss };
    const { parts, defaults, notes } = planRestore({ path, as }, backup);
    for (const note of notes) say(note);
    let series = 0;
    for (const part of parts) {
      try {
        series += await restorePart(part, reading, session, signal);
      } catch (error) {
        if (part.path === path || !hasCode(error, "NO_PERMISSION")) throw error;
        say(`skipped the retention policy ${part.path}: ${error.message}`);
        process.exitCode = 1;
      }
    }
    if (series === 0) {
      say(`backup ${backup.number} has no series at ${path}`);
      process.exitCode = 1;
    }
    const access = { net: netWith(readTls(flags)), ...credentials };
    for (const policy of defaults) for (const note of await restoreDefault(policy, nodes, access)) say(note);
  } catch (error) {
    throw explainRefusal(error, credentials);
  } finally {
    await session.close();
    if (workDirectory !== undefined) await MACHINE.disk.removeDir(workDirectory);
  }
}

/** Returns the number of series that the backup has there. */
async function restorePart(
  { path, as }: Part,
  reading: Omit<Parameters<typeof readPart>[0], "path" | "disk" | "progress">,
  session: Session,
  signal: AbortSignal,
): Promise<number> {
  const { backup, from, to } = reading;
  const writer = new PartWriter({ session, path, as, from, to, precision: backup.cluster.precision, say });
  let lacksFiles = false;
  for await (const piece of readPart({ ...reading, path, disk: MACHINE.disk, progress: byteProgress() })) {
    signal.throwIfAborted();
    if (piece.kind === "loss") lacksFiles = true;
    else await writer.take(piece);
  }
  const { points, expiredRows, series, leftOut } = await writer.end();
  const rest = leftOut === 0 ? "" : `; ${leftOut} series were skipped, fully or in part`;
  const of = `backup ${backup.number} of ${new Date(backup.beganMs).toJSON()}`;
  print(`wrote ${counted(points, "point")} of ${series.toLocaleString("en-US")} series to ${as}, from ${of}${rest}`);
  if (expiredRows > 0) say(expiredRowsNote(expiredRows));
  if (leftOut > 0 || lacksFiles) process.exitCode = 1;
  return series + leftOut;
}

async function restoreDefault(
  path: string,
  nodes: readonly Address[],
  access: Parameters<typeof operate>[2],
): Promise<readonly string[]> {
  try {
    return await askInTurn(nodes, say, (node) => operate(node, { do: "restoreDefaultPolicy", path }, access));
  } catch (error) {
    if (!hasCode(error, "NO_PERMISSION", "UNSUPPORTED")) throw error;
    return [uncopiedDefaultText(path, error.message)];
  }
}
