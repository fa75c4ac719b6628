import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { parseKeep } from "@ringtide/backup";
import { addressText, type Config, hasCode, RingtideError } from "@ringtide/common";
import { readConfigFiles, readTls } from "@ringtide/common/node";
import { openSession, ownerOf, print, say } from "@ringtide/program";
import { HOME } from "../installation.ts";
import { CLUSTER_FILE } from "./node-config.ts";
import {
  accessTo,
  BACKUP_KEY,
  CONF,
  checkDirectory,
  command,
  dropInPath,
  giveDirectory,
  installUnit,
  invalid,
  isEmpty,
  lastLineOf,
  propertyOf,
  realPathOf,
  requireSystemd,
  STATE,
  setDropIn,
  succeeds,
  USER,
  writePrivate,
} from "./system.ts";

const SERVICE = "ringtide-backup.service";
const TIMER = "ringtide-backup.timer";
const ENVIRONMENT = `${CONF}/backup.env`;
/** The database user that the service logs in as. */
const BACKUP_USER = "ringtide_backup";

interface BackupFlags {
  readonly directory: string;
  readonly at: string | undefined;
  readonly keep: string | undefined;
}

/** Installs the service and its timer, and runs the service once. */
export async function setUpBackup(flags: BackupFlags): Promise<void> {
  requireSystemd();
  if (existsSync(ENVIRONMENT) && settingIn(ENVIRONMENT, "RINGTIDE_USER") !== BACKUP_USER)
    throw new RingtideError("SETUP_FAILED", `backups were set up by hand: change ${ENVIRONMENT}, or move it away`);
  const at = flags.at ?? settingIn(dropInPath(TIMER, "nightly"), "OnCalendar") ?? "02:00";
  // The count keeps the backups of one day, so that a second one does not replace the night's.
  const keep = flags.keep ?? settingIn(ENVIRONMENT, "KEEP") ?? "7,7d,4w,12m";
  if (flags.directory.includes("://")) throw invalid("this command takes a directory; for S3, see docs/backup.md");
  if (!/^([01]?\d|2[0-3]):[0-5]\d$/.test(at)) throw invalid(`--at ${at}: expected a time of day, such as 02:00`);
  parseKeep(keep);
  const directory = realPathOf(resolve(flags.directory));
  checkDirectory(directory);
  // The command changes the owner of all files in it.
  const list = ["backup", "list", "--from", directory, "--key-file", BACKUP_KEY];
  if (!isEmpty(directory) && !succeeds(`${HOME}/bin/ringtide`, ...list))
    throw invalid(
      `${directory} has other files, or backups that ${BACKUP_KEY} does not open: choose a new directory, such as ${directory}/ringtide`,
    );
  if (!existsSync(CLUSTER_FILE)) throw invalid(`${CONF} has no configuration: run setup.sh node first`);
  const { config } = readConfigFiles({ directory: CONF, flags: {} });
  const dataDirectory = resolve(STATE, config.dataDirs[0] ?? "data");
  const authorities = config.tls === "off" ? undefined : resolve(STATE, config.tlsAuthorities);

  giveDirectory(directory);
  const password = await createBackupUser(config, dataDirectory, authorities);
  const variables = { DEST: directory, KEEP: keep, RINGTIDE_USER: BACKUP_USER, RINGTIDE_PASSWORD: password };
  const lines = Object.entries({ ...variables, ...(authorities !== undefined && { RINGTIDE_TLS_CA: authorities }) });
  writePrivate(ENVIRONMENT, lines.map(([name, value]) => `${name}="${value}"\n`).join(""), "root", "0600");
  if (existsSync(BACKUP_KEY)) command("chown", USER, BACKUP_KEY);
  else writePrivate(BACKUP_KEY, `${randomBytes(32).toString("hex")}\n`, USER, "0600");
  installTimer(config, directory, at);
  backUpNow();
  print(`The cluster is backed up to ${directory} every day at ${at}, with --keep ${keep}.`);
  print(`Copy ${BACKUP_KEY} to another machine now: a restore needs it.`);
  if (statSync(directory).dev === statSync(dataDirectory).dev)
    say(`warning: ${directory} is on the same file system as the data, so a disk failure would destroy both`);
}

function settingIn(file: string, name: string): string | undefined {
  return existsSync(file) ? new RegExp(`^${name}="?([^"\\n]+)`, "m").exec(readFileSync(file, "utf8"))?.[1] : undefined;
}

/** Returns the user's new password. */
async function createBackupUser(config: Config, dataDirectory: string, tlsCa: string | undefined): Promise<string> {
  const owner = ownerOf(dataDirectory);
  if (owner === undefined)
    throw new RingtideError("SETUP_FAILED", "the node has not run yet: start it with systemctl start ringtide");
  const password = randomBytes(16).toString("hex");
  const node = { host: config.clusterRpcIp, port: config.clusterRpcPort };
  const session = await openSession(node, owner, readTls({ tls: false, tlsUnverified: false, tlsCa }));
  try {
    const create = () => session.execute(`CREATE USER ${BACKUP_USER} '${password}'`);
    await create().catch(async (error: unknown) => {
      if (!hasCode(error, "ACCESS_EXISTS")) throw error;
      say(`replacing the user ${BACKUP_USER}: if another machine has a backup timer too, disable it there`);
      await session.execute(`DROP USER ${BACKUP_USER}`);
      await create();
    });
    await session.execute(`GRANT USER ${BACKUP_USER} PRIVILEGES MAINTAIN, READ_TIMESERIES ON root`);
  } finally {
    await session.close();
  }
  return password;
}

function installTimer({ clusterRpcIp: host, clusterRpcPort: port }: Config, directory: string, at: string): void {
  for (const unit of [SERVICE, TIMER]) installUnit(unit);
  // A backup that was due while the machine was off starts at boot, before the node serves.
  const wait = `until ringtide sql -h '${addressText({ host, port })}' -e 'SHOW DATABASES' >/dev/null; do sleep 2; done`;
  setDropIn(SERVICE, "directories", `${accessTo([directory])}ExecStartPre=-timeout 120 sh -c "${wait}"\n`);
  // Persistent makes up for a run that was due while the machine was off.
  const schedule = `[Unit]\nDescription=Nightly Ringtide backup\n\n[Timer]\nOnCalendar=\nOnCalendar=${at}\nPersistent=true\n`;
  setDropIn(TIMER, "nightly", schedule);
  command("systemctl", "daemon-reload");
  command("systemctl", "enable", "--now", TIMER);
}

function backUpNow(): void {
  say("making a backup now; this takes a while if there is much data");
  if (succeeds("systemctl", "start", SERVICE)) return;
  const reason = lastLineOf(propertyOf(SERVICE, "InvocationID"));
  throw new RingtideError("SETUP_FAILED", `the timer is installed, but the backup failed: ${reason}`);
}
