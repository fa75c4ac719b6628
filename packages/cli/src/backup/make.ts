import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { freeBytesAt, makeBackup, sizeOf } from "@ringtide/backup";
import { bytesText, counted, durationText, nullLogger, RingtideError } from "@ringtide/common";
import {
  CREDENTIAL_FLAGS,
  createMetrics,
  explainRefusal,
  NODE_FLAGS,
  nodesToAsk,
  pathOfFileUrl,
  protectNewDirectory,
  readCredentials,
  readTls,
  TLS_FLAGS,
  withPasswordFlag,
} from "@ringtide/common/node";
import { byteProgress, print } from "@ringtide/program";
import { createNet } from "@ringtide/rpc";
import { MACHINE, PLACE, repositoryOptions, STORE_FLAGS, storeCommandLine, wholeFlag } from "./program.ts";

const USAGE = `$0 --to DEST [-h HOST] [-p PORT] [-u USER]
$0 list|verify|tidy --from DEST

Back up a running cluster, including everything that was acknowledged before the command started. Every backup is a full backup, but only files missing from DEST are uploaded. Use restore.sh to restore it.

The subcommands list, verify and tidy show, check and prune backups. Each has its own --help.`;
const EPILOGUE = `Environment for S3: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL, or AWS_PROFILE.
RINGTIDE_S3_PROXY is the URL of a proxy for S3.
Exit code: 0 if the backup was created, 1 if not, 130 after Ctrl-C.`;

/** The permission bits for "other" users. */
const OTHERS = 0o007;

/** A node deletes unknown files in its data directory, and a backup there would be lost along with the node. */
function refuseDataDirectory(folder: string): void {
  for (let path = resolve(folder); path !== dirname(path); path = dirname(path))
    if (existsSync(`${path}/identity.json`) && existsSync(`${path}/kv`))
      throw new RingtideError("BACKUP_REFUSED", `${path} is the data directory of a node: choose another location`);
}

function parse(words: readonly string[]) {
  return storeCommandLine("backup.sh", withPasswordFlag(words))
    .usage(USAGE)
    .option("to", { type: "string", demandOption: true, requiresArg: true, describe: PLACE })
    .options({ ...NODE_FLAGS, ...CREDENTIAL_FLAGS, ...TLS_FLAGS, ...STORE_FLAGS })
    .option("bytes-per-second", {
      type: "string",
      coerce: wholeFlag("bytes-per-second", 1),
      describe: "upload rate limit",
    })
    .option("json", { type: "boolean", default: false, describe: "print the result as one JSON object" })
    .example("$0 --to /mnt/backups", "back up the cluster of the local node")
    .example("$0 --to s3://safe/plant -h 10.0.0.1 -u keeper --key-file backup.key", "create an encrypted backup in S3")
    .epilogue(EPILOGUE)
    .strict()
    .parseAsync();
}

export async function make(words: readonly string[], signal: AbortSignal): Promise<void> {
  const flags = await parse(words);
  const options = await repositoryOptions(flags.to, flags, signal);
  const credentials = await readCredentials(flags);
  const tls = readTls(flags);
  const { url } = options.store;
  // Without encryption, only file permissions protect the backup from other users of the machine.
  if (options.key === undefined) process.umask(process.umask(OTHERS) | OTHERS);
  if (url.startsWith("file:")) refuseDataDirectory(pathOfFileUrl(url));
  if (url.startsWith("file:") && options.key === undefined) await protectNewDirectory(pathOfFileUrl(url));
  const beganMs = performance.now();
  const { backup, sent } = await makeBackup({
    ...{ ...options, ...credentials, addresses: nodesToAsk(flags), bytesPerSecond: flags.bytesPerSecond },
    net: createNet({
      ...MACHINE,
      logger: nullLogger,
      metrics: createMetrics(),
      callsStrangers: true,
      ...(tls && { tls }),
    }),
    progress: byteProgress(),
    freeBytes: url.startsWith("file:") ? () => freeBytesAt(MACHINE.disk, pathOfFileUrl(url)) : undefined,
  }).catch((error: unknown) => {
    throw explainRefusal(error, credentials);
  });
  const { number, groups } = backup;
  const [time, sizeBytes] = [new Date(backup.beganMs).toJSON(), sizeOf(backup)];
  if (flags.json) {
    const positions = groups.map(({ group, index, takenMs }) => ({ group, index, time: new Date(takenMs).toJSON() }));
    process.stdout.write(
      `${JSON.stringify({ backup: number, time, sizeBytes, sentBytes: sent.storedBytes, groups: positions })}\n`,
    );
    return;
  }
  const has = `${counted(groups.length, "group")}, ${bytesText(sizeBytes)}`;
  const took = durationText(performance.now() - beganMs);
  print(`backup ${number} is complete up to ${time}: ${has}; sent ${bytesText(sent.storedBytes)} in ${took}`);
}
