import { parseKeep, Repository, sizeOf, tidy, verify } from "@ringtide/backup";
import { bytesText, counted, hasCode } from "@ringtide/common";
import { byteProgress, print, say } from "@ringtide/program";
import { CHOICE_FLAGS, PLACE, repositoryOptions, STORE_FLAGS, type StoreFlags, storeCommandLine } from "./program.ts";

/* The subcommands of backup.sh that need no cluster. */

const VERIFY = `$0 --from DEST [--deep]

Check that every file of every backup exists and has the right size.

Exit code: 0 if all is intact, 1 if a file is missing or corrupted, 2 if the check could not be completed.`;
const TIDY = `$0 --from DEST --keep 144,7d,4w,12m

Prune old backups and the files that only they use. It is safe to run during a backup. The policy above keeps the last 144 backups, plus the last backup of each of the last 7 days, 4 weeks and 12 months that have one. Use h for hours and y for years.`;

function withStore(command: string, words: readonly string[], usage: string, exitCode = 1) {
  return storeCommandLine(`backup.sh ${command}`, words, exitCode)
    .usage(usage)
    .option("from", { alias: "to", type: "string", demandOption: true, requiresArg: true, describe: PLACE })
    .options(STORE_FLAGS)
    .option("json", { type: "boolean", default: false, describe: "print the result as one JSON object" })
    .strict();
}

async function open(flags: StoreFlags & { readonly from: string }, signal: AbortSignal): Promise<Repository> {
  return Repository.open(await repositoryOptions(flags.from, flags, signal));
}

const printJson = (result: object) => void process.stdout.write(`${JSON.stringify(result)}\n`);

/** Formats backup numbers as `backups 3, 4, 6`, or as a range if there are many. */
function named(numbers: readonly number[]): string {
  if (numbers.length > 5) return `${numbers.length} backups from ${numbers[0]} to ${numbers.at(-1)}`;
  return `backup${numbers.length === 1 ? "" : "s"} ${numbers.join(", ")}`;
}

export async function list(words: readonly string[], signal: AbortSignal): Promise<void> {
  const flags = await withStore("list", words, "$0 --from DEST\n\nList the backups, oldest first.").parseAsync();
  const repository = await open(flags, signal);
  const backups = [];
  for (const number of (await repository.history()).backups) {
    const backup = await repository.backup(number).catch((error: unknown) => {
      if (!hasCode(error, "BACKUP_DAMAGED", "FORMAT_UNKNOWN")) throw error;
      say(`${error.code}: ${error.message}`);
      process.exitCode = 1;
      return undefined;
    });
    if (backup === undefined) continue;
    const { cluster, release, beganMs, takenMs, groups } = backup;
    const times = { time: new Date(beganMs).toJSON(), deletionsTime: new Date(takenMs).toJSON() };
    const facts = { ...times, sizeBytes: sizeOf(backup), groups: groups.length };
    backups.push({ backup: number, ...facts, cluster: cluster.name, clusterUuid: cluster.uuid, release });
  }
  if (flags.json) return printJson({ backups });
  print(
    `${"backup".padStart(6)}  ${"has all up to".padEnd(24)}  ${"and deletions up to".padEnd(24)}  ${"size".padStart(10)}  cluster`,
  );
  for (const { backup, time, deletionsTime, sizeBytes, cluster, clusterUuid } of backups)
    print(
      `${String(backup).padStart(6)}  ${time}  ${deletionsTime}  ${bytesText(sizeBytes).padStart(10)}  ${cluster} (${clusterUuid.slice(0, 8)})`,
    );
}

export async function verifyAll(words: readonly string[], signal: AbortSignal): Promise<void> {
  const flags = await withStore("verify", words, VERIFY, 2)
    .option("deep", { type: "boolean", default: false, describe: "also read all files and verify their checksums" })
    .option("backup", { ...CHOICE_FLAGS.backup, describe: "verify only the backup with this number" })
    .option("newest", { type: "boolean", conflicts: "backup", describe: "verify only the newest backup" })
    .parseAsync();
  const how = { isDeep: flags.deep, progress: byteProgress() };
  const numberIn = async (repository: Repository) =>
    flags.newest === true ? (await repository.choose(undefined)).number : flags.backup;
  const { backups, faults } = await open(flags, signal)
    .then(async (repository) => verify(repository, { ...how, number: await numberIn(repository) }))
    .catch((error: unknown) => {
      if (!hasCode(error, "BACKUP_DAMAGED")) throw error;
      return { backups: [] as number[], faults: [{ text: error.message, backups: [] as number[] }] };
    });
  if (faults.length > 0) process.exitCode = 1;
  const bad = new Set(faults.flatMap((fault) => fault.backups));
  const good = backups.filter((number) => !bad.has(number));
  if (flags.json) return printJson({ good, faults });
  for (const fault of faults)
    print(`${fault.backups.length > 0 ? named(fault.backups) : "all backups"}: ${fault.text}`);
  if (good.length > 0) print(`${named(good)}: all files are ${flags.deep ? "intact" : "present"}`);
  if (faults.length > 0)
    say(
      "the next backup uploads missing or truncated files again if the cluster still has them. Delete corrupted objects first",
    );
}

export async function tidyUp(words: readonly string[], signal: AbortSignal): Promise<void> {
  const flags = await withStore("tidy", words, TIDY)
    .option("keep", { type: "string", demandOption: true, requiresArg: true, describe: "retention policy, as above" })
    .option("dry-run", { type: "boolean", default: false, describe: "only show what would be removed" })
    .parseAsync();
  const keep = parseKeep(flags.keep);
  const tidied = await tidy(await open(flags, signal), keep, { isTrial: flags.dryRun });
  if (flags.json) return printJson(tidied);
  const { kept, removed, freedBytes } = tidied;
  const gone = `${removed.length === 0 ? "no backup" : named(removed)} and ${bytesText(freedBytes)}`;
  print(`${flags.dryRun ? "would remove" : "removed"} ${gone}; kept ${counted(kept.length, "backup")}`);
}
