import { spawnSync } from "node:child_process";
import { lookup } from "node:dns/promises";
import { existsSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { contentOfDirectory } from "@ringtide/backup";
import { connect } from "@ringtide/client";
import { checkNewSecret, newClusterSecret, readClusterSecret } from "@ringtide/cluster";
import { addressText, type Config, checkSeeds, hasCode, isLoopback, RingtideError, sleep } from "@ringtide/common";
import {
  askSecret,
  createDisk,
  hasTerminal,
  holdingClock,
  readPasswordFile,
  systemRandom,
} from "@ringtide/common/node";
import { abortOnInterrupt, print, say } from "@ringtide/program";
import { HOME } from "../installation.ts";
import { ownerEndpointFile } from "../owner-endpoint.ts";
import { placeOf } from "../restore/node.ts";
import { newPassword } from "../set-root-password/new-password.ts";
import {
  CLUSTER_FILE,
  configOf,
  ENGINE_FILE,
  filesOf,
  hasPrivilegedPort,
  keysOf,
  requirePorts,
} from "./node-config.ts";
import {
  accessTo,
  BACKUP_KEY,
  CONF,
  checkDirectory,
  command,
  createUser,
  giveDirectory,
  installUnit,
  invalid,
  isEmpty,
  lastLineOf,
  optionalAccessTo,
  propertyOf,
  realPathOf,
  requireSystemd,
  STATE,
  setDropIn,
  USER,
  writePrivate,
} from "./system.ts";

const UNIT = "ringtide.service";
const PASSWORD_FILE = `${STATE}/first-password`;
/** Each kind of directory of a node has one of these files. */
const MARKERS = ["identity.json", "disk.json", "restore.json", "hardstate"];
const MAX_WAIT_MS = 60_000;
const POLL_MS = 200;
/** Comes before the password prompt, when nothing has been changed yet. A question of its own would block scripts. */
const PRECISION_OFFER = `The new cluster will store times in milliseconds, and this cannot be changed later.
Points of one series within the same millisecond overwrite each other.
To store nanoseconds, as InfluxDB does, press Ctrl-C now and add --set timestamp_precision=ns.`;

interface NodeFlags {
  readonly address: string;
  readonly join: string | undefined;
  readonly replace: boolean | undefined;
  readonly replaceNode: string | undefined;
  readonly secretFile: string | undefined;
  readonly set: readonly string[];
  readonly passwordFile: string | undefined;
  readonly restore: string | undefined;
  readonly keyFile: string | undefined;
  readonly backup: string | undefined;
  readonly acceptLoss: boolean | undefined;
  readonly withoutTtl: boolean | undefined;
}

/** Installs and starts the service. If the node exits instead, the command can be run again. It never deletes data. */
export async function setUpNode(flags: NodeFlags): Promise<void> {
  const { join, restore, keyFile } = flags;
  if (flags.replaceNode !== undefined && !/^[1-9]\d*$/.test(flags.replaceNode))
    throw invalid(`--replace-node ${flags.replaceNode}: expected a node id from nodetool status`);
  const keys = keysOf(flags.address, join, flags.set);
  const config = configOf(keys);
  checkSeeds(config, join === undefined ? "seed" : "add");
  requireSystemd();
  if (existsSync(CLUSTER_FILE) || existsSync(ENGINE_FILE))
    throw new RingtideError(
      "SETUP_FAILED",
      `${CONF} already has a configuration: edit it and run systemctl restart ringtide. To run this command again, stop the service and move the .properties files away. The node keeps its data unless you also move the data directory`,
    );
  await requirePorts(config);
  const directories = directoriesOf(config);
  const [first = ""] = directories;
  const hasData = await checkOldData(first, config, flags);
  const isNewCluster = join === undefined && restore === undefined && !hasData;
  if (isNewCluster && config.internalSecret !== "") checkNewSecret(config.internalSecret);
  if (isNewCluster && keys["timestamp_precision"] === undefined) say(PRECISION_OFFER);
  const password = isNewCluster ? await newPassword(flags.passwordFile) : undefined;
  const hasSecret = keys["internal_secret"] !== undefined || config.internalSecretFile !== "";
  const files = filesOf(hasSecret ? keys : { ...keys, internal_secret: await secretFor(flags, first) });

  const stop = new AbortController();
  abortOnInterrupt(stop, { signals: ["SIGINT", "SIGTERM", "SIGHUP"], graceMs: MAX_WAIT_MS });
  createUser();
  let isInstalled = false;
  try {
    for (const [path, text] of files) writePrivate(path, text, `root:${USER}`, "0640");
    if (restore !== undefined && keyFile !== undefined) restoreFrom(restore, keyFile, flags);
    for (const directory of [realPathOf(STATE), ...directories]) giveDirectory(directory);
    installService(config, directories, flags, password);
    isInstalled = true;
    await start(first, stop.signal);
  } catch (error) {
    // A node that is only slow may already be a member, which its cluster needs. A new cluster may still lack its password.
    const mayRun = isInstalled && !isNewCluster && (hasCode(error, "NOT_FORMED") || stop.signal.aborted);
    if (!mayRun) uninstall();
    throw error;
  } finally {
    endFirstStart();
  }
  printAddresses(config);
  await warnOfAccess(config, first, !isNewCluster && join === undefined);
}

/** Returns whether the directory has the data of a node. Throws if that node cannot start as the flags say. */
async function checkOldData(directory: string, config: Config, { join, restore }: NodeFlags): Promise<boolean> {
  // The restore checks the directory itself.
  if (restore !== undefined) return false;
  const content = await contentOfDirectory(placeOf(config, STATE));
  // The owner key is written after the first password. Without it, a first start failed, and may not have set one.
  const hasData = content.is === "restored" || existsSync(`${directory}/owner-key`);
  const others = content.is === "node" ? content.otherHosts : [];
  const orMove = "move that directory away to begin without its data";
  // A member never contacts a seed, so it would run as a separate database.
  if (join !== undefined && others.length === 0 && (content.is === "node" || content.is === "restored"))
    throw new RingtideError(
      "DATA_DIR_FOREIGN",
      `${directory} has a cluster of its own, which cannot join another: ${orMove}`,
    );
  // Without --join, a member that has not stored its secret would get a new one, which the others reject.
  const fitsOthers =
    join === undefined ? config.internalSecret !== "" : config.seedNodes.some(({ host }) => others.includes(host));
  if (others.length > 0 && !fitsOthers)
    throw new RingtideError(
      "DATA_DIR_FOREIGN",
      `${directory} belongs to the cluster of ${others.join(", ")}: use --join ${others[0]}, or ${orMove}`,
    );
  if (hasData) say(`${directory} has the data of a node, which keeps its rows and passwords`);
  return hasData;
}

/** Returns the node's directories, with the first data directory first. */
function directoriesOf({ dataDirs, logDir }: Config): readonly string[] {
  const all = [...dataDirs, ...(logDir === "" ? [] : [logDir])].map((directory) =>
    realPathOf(resolve(STATE, directory)),
  );
  for (const directory of all.filter(isOutsideState)) {
    checkDirectory(directory);
    // The command changes the owner of all files in it.
    if (!isEmpty(directory) && !MARKERS.some((name) => existsSync(`${directory}/${name}`)))
      throw invalid(`${directory} has other files: choose a new directory, such as ${directory}/ringtide`);
  }
  return all;
}

const isOutsideState = (directory: string): boolean => !directory.startsWith(`${STATE}/`);

async function secretFor({ join, secretFile }: NodeFlags, dataDirectory: string): Promise<string> {
  // A node that has stored a secret does not start with another one.
  if (join === undefined)
    return (await readClusterSecret(createDisk(), dataDirectory)) || newClusterSecret(systemRandom);
  if (secretFile === undefined && !hasTerminal()) throw invalid("cannot prompt without a terminal: use --secret-file");
  const question = `the secret that secret.sh prints on ${join}: `;
  const answer = secretFile === undefined ? await askSecret(question) : readPasswordFile(secretFile);
  return answer.trim().replace(/^internal_secret=/, "");
}

function restoreFrom(directory: string, keyFile: string, { backup, acceptLoss, withoutTtl }: NodeFlags): void {
  const args = ["restore", "--from", directory, "--key-file", keyFile, "-c", CONF, "--home", STATE];
  if (backup !== undefined) args.push("--backup", backup);
  if (acceptLoss) args.push("--accept-loss");
  if (withoutTtl) args.push("--without-ttl");
  if (spawnSync(`${HOME}/bin/ringtide`, args, { stdio: "inherit" }).status !== 0)
    throw new RingtideError("SETUP_FAILED", "the restore failed, so no service was installed");
  // Later backups to the same directory need the same key.
  const key = readFileSync(keyFile, "utf8");
  if (existsSync(BACKUP_KEY) && readFileSync(BACKUP_KEY, "utf8").trim() !== key.trim()) {
    const kept = `${BACKUP_KEY}.${holdingClock.wallMs()}`;
    renameSync(BACKUP_KEY, kept);
    say(`${BACKUP_KEY} held another key, which is now in ${kept}`);
  }
  writePrivate(BACKUP_KEY, key, USER, "0600");
}

const execStart = (words: string): string =>
  `[Service]\nExecStart=\nExecStart=ringtide ${words} -c ${CONF} --home ${STATE}\n`;

const BINDS_PRIVILEGED_PORTS =
  "[Service]\nCapabilityBoundingSet=CAP_NET_BIND_SERVICE\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n";

function installService(
  config: Config,
  directories: readonly string[],
  flags: NodeFlags,
  password: string | undefined,
): void {
  installUnit(UNIT);
  // A node can continue without any data directory but the first. It checks by itself that the listed ones are mounted.
  const further = directories.slice(1, config.dataDirs.length).filter(isOutsideState);
  const required = directories.filter((directory) => isOutsideState(directory) && !further.includes(directory));
  setDropIn(UNIT, "directories", required.length > 0 ? accessTo(required) : undefined);
  setDropIn(UNIT, "disks", further.length > 0 ? optionalAccessTo(further) : undefined);
  setDropIn(UNIT, "ports", hasPrivilegedPort(config) ? BINDS_PRIVILEGED_PORTS : undefined);
  setDropIn(UNIT, "add", execStart(flags.join === undefined ? "start" : addCommand(flags)));
  if (password !== undefined) {
    // With this file, the node serves no client before root has its password.
    writePrivate(PASSWORD_FILE, `${password}\n`, USER, "0600");
    setDropIn(UNIT, "first-password", `[Service]\nEnvironment=RINGTIDE_ROOT_PASSWORD_FILE=${PASSWORD_FILE}\n`);
  }
  command("systemctl", "daemon-reload");
}

function addCommand({ replace, replaceNode }: NodeFlags): string {
  if (replaceNode !== undefined) return `add --replace-node ${replaceNode}`;
  return replace ? "add --replace" : "add";
}

/** Starts the service and waits until the node serves clients, which is when it writes its address file. */
async function start(dataDirectory: string, signal: AbortSignal): Promise<void> {
  const writtenAt = () => statSync(ownerEndpointFile(dataDirectory), { throwIfNoEntry: false })?.mtimeMs;
  const before = writtenAt();
  command("systemctl", "enable", "--now", UNIT);
  const invocation = propertyOf(UNIT, "InvocationID");
  const untilMs = holdingClock.monotonicMs() + MAX_WAIT_MS;
  while (writtenAt() === before) {
    if (propertyOf(UNIT, "SubState") !== "running" || propertyOf(UNIT, "InvocationID") !== invocation)
      throw new RingtideError("SETUP_FAILED", `the node did not start: ${lastLineOf(invocation)}`);
    if (holdingClock.monotonicMs() > untilMs || signal.aborted)
      throw new RingtideError(
        "NOT_FORMED",
        `the node is not ready yet; see journalctl -u ringtide. Its last message: ${lastLineOf(invocation)}`,
      );
    await sleep(holdingClock, POLL_MS);
  }
}

/**
 * Removes what only the first start may use. From now on the service runs `add`, which starts a member as usual. With an
 * empty data directory it fails, where `start` would form a new cluster without a password.
 */
function endFirstStart(): void {
  setDropIn(UNIT, "add", existsSync(CLUSTER_FILE) ? execStart("add") : undefined);
  setDropIn(UNIT, "first-password");
  rmSync(PASSWORD_FILE, { force: true });
  command("systemctl", "daemon-reload");
}

function uninstall(): void {
  if (propertyOf(UNIT, "LoadState") === "loaded") command("systemctl", "disable", "--now", UNIT);
  for (const file of [CLUSTER_FILE, ENGINE_FILE]) rmSync(file, { force: true });
  for (const name of ["directories", "disks", "ports"]) setDropIn(UNIT, name);
}

/** Warns if other machines cannot connect or log in. */
async function warnOfAccess(
  { clusterRpcIp: host, clusterRpcPort: port, tls }: Config,
  dataDirectory: string,
  hasOldUsers: boolean,
): Promise<void> {
  const { address } = await lookup(host);
  if (isLoopback(address)) say(`warning: the node listens on ${address}, so only this machine can connect to it`);
  if (!hasOldUsers || tls === "required") return;
  try {
    await (await connect({ addresses: [{ host, port }] })).close();
    say(
      `warning: root has no password, so other machines cannot log in as root. Set one with: set-root-password.sh --data ${dataDirectory}`,
    );
  } catch (error) {
    if (!hasCode(error, "UNAUTHENTICATED")) throw error;
  }
}

function printAddresses({ clusterRpcIp: host, clusterRpcPort, httpPort, influxPort, mqttPort, tls }: Config): void {
  const at = (port: number) => addressText({ host, port });
  const http = tls === "required" ? "https" : "http";
  print("The service ringtide is running, and starts with the machine.");
  if (httpPort > 0) print(`  web console         ${http}://${at(httpPort)}/`);
  if (influxPort > 0) print(`  Telegraf, Grafana   ${http}://${at(influxPort)}`);
  if (mqttPort > 0) print(`  MQTT                ${at(mqttPort)}`);
  print(`  SQL shell           start-cli.sh -h ${clusterRpcPort === 55560 ? host : at(clusterRpcPort)} -u root`);
  print(`  configuration       ${CONF}`);
  print("  log                 journalctl -u ringtide");
}
