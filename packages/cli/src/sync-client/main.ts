import { existsSync, readFileSync } from "node:fs";
import { constants, getPriority, setPriority } from "node:os";
import { resolve } from "node:path";
import { asRingtideError, hasCode, nullLogger, printable, RingtideError } from "@ringtide/common";
import {
  asDiskError,
  createDisk,
  createMetrics,
  holdingClock,
  readPasswordFile,
  readTls,
  type SyncClientConfig,
  systemRandom,
  writeRunFile,
  zstdCompression,
} from "@ringtide/common/node";
import { type ClientTls, createNet } from "@ringtide/rpc";
import { mayPassByItself, Sender, type SenderPorts, type SenderSettings } from "@ringtide/sender";
import { readArguments, textFor } from "./arguments.ts";
import { Console } from "./console.ts";
import { takeLock } from "./lock.ts";
import { verifyRows } from "./verify.ts";

/* The program that start-sync-client.sh runs. */

/** On a slow link an answer may wait behind much else. Its peer has not vanished then. */
const KEEPALIVE_INTERVAL_MS = 60_000;
/** With --once, senders beside other nodes may go on soon. */
const ONCE_PERIOD_MS = 60_000;

const ExitCode = { done: 0, forPeople: 1, later: 2 } as const;

function netWith(tls: ClientTls | undefined) {
  const environment = { logger: nullLogger, metrics: createMetrics(), clock: holdingClock };
  const options = { ...environment, callsStrangers: true, keepAliveIntervalMs: KEEPALIVE_INTERVAL_MS };
  return createNet({ ...options, ...(tls !== undefined && { tls }) });
}

function settingsOf({ home, config, once, fromStart }: ReturnType<typeof readArguments>): SenderSettings {
  const { serverIp, serverPort, passwordFile, user } = config;
  const dataDirectory = resolve(home, config.dataDirs[0] ?? "data");
  if (!existsSync(dataDirectory))
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `there is no ${dataDirectory}: data_dirs has to name the data directory of the node whose rows are sent`,
    );
  const passwordOf = () =>
    passwordFile === "" ? (process.env["RINGTIDE_PASSWORD"] ?? "") : readPasswordFile(resolve(home, passwordFile));
  if (user !== "") requirePassword(passwordOf);
  return {
    dataDirectory,
    centre: `${serverIp[0]}-${serverPort}`.replaceAll(/[^\w.-]/g, "_"),
    addresses: serverIp.map((host) => ({ host, port: serverPort })),
    credentials: () => (user === "" ? undefined : { user, password: passwordOf() }),
    targetPath: config.targetPath,
    storageGroups: config.syncStorageGroups,
    sendsDeletions: config.syncDeletes,
    maxBytesPerSecond: config.maxBytesPerSecond,
    maxFailures: config.maxNumberOfSyncFileRetry,
    periodMs: once ? ONCE_PERIOD_MS : config.syncPeriodInSecond * 1000,
    fromStart,
  };
}

/** A file that is not there is a mistake now. Later, somebody may be replacing it. */
function requirePassword(read: () => string): void {
  try {
    read();
  } catch (thrown) {
    const { code, message } = asRingtideError(thrown);
    throw new RingtideError(code, `password_file has to name a file with the password of the user: ${message}`);
  }
}

function tlsOf({ tls, tlsCa, tlsUnverified }: SyncClientConfig, home: string): ClientTls | undefined {
  return readTls({ tls, tlsUnverified, tlsCa: tlsCa === "" ? undefined : resolve(home, tlsCa) });
}

/** Returns false when another process has the lock, and this one can do without. */
function lock(path: string, isOptional: boolean): boolean {
  try {
    takeLock(path);
    return true;
  } catch (error) {
    if (isOptional && hasCode(error, "DATA_DIR_IN_USE")) return false;
    throw error;
  }
}

async function run(argv: readonly string[]): Promise<number> {
  const args = readArguments(argv);
  const settings = settingsOf(args);
  const { dataDirectory, centre } = settings;
  const sends = lock(`${dataDirectory}/sync-client/${centre}/lock`, args.verified !== undefined);
  writeRunFile(args.home, "sync-client", { centre });
  // The node and its clients go first. Only root could raise a priority that is lower already.
  setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  const screen = new Console(
    (text) => process.stderr.write(text),
    process.stderr.isTTY === true,
    () => holdingClock.monotonicMs(),
  );
  const ports: SenderPorts = {
    disk: createDisk(),
    clock: holdingClock,
    random: systemRandom,
    logger: screen.logger(),
    compression: zstdCompression,
    net: netWith(tlsOf(args.config, args.home)),
    netToNode: (file) => netWith(file === undefined ? undefined : { authorities: readFileSync(file, "utf8") }),
  };
  const stop = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT"] as const)
    process.on(signal, () => stop.abort(new RingtideError("SHUTTING_DOWN", `stopped by ${signal}`)));
  const sender = await Sender.open(ports, settings, {
    onProgress: (progress) => screen.progress(progress),
    onRound: (report) => {
      if (report.ranges > 0) screen.report(report);
    },
  });
  try {
    if (args.verified !== undefined) {
      const isEqual = await verifyRows({
        ...{ sender, dataDirectory, sends, path: args.verified, signal: stop.signal },
        say: (line) => screen.line(line),
        print: (line) => process.stdout.write(`${printable(line)}\n`),
      });
      return isEqual ? ExitCode.done : ExitCode.forPeople;
    }
    if (args.resent === undefined && !args.once) {
      screen.line(`sending the rows of ${dataDirectory} to ${settings.addresses.map(({ host }) => host).join(", ")}`);
      await sender.run(stop.signal);
      return ExitCode.done;
    }
    const { resent } = args;
    const report = await (resent === undefined
      ? sender.round(stop.signal)
      : sender.resend(resent.path, resent.rangeIn, stop.signal));
    if (!report.isPaused) screen.report(report);
    return report.refused === 0 && !report.isPaused ? ExitCode.done : ExitCode.forPeople;
  } finally {
    sender.close();
  }
}

const argv = process.argv.slice(2);
const text = textFor(argv);
if (text !== undefined) process.stdout.write(text);
else
  run(argv).then(
    (code) => process.exit(code),
    (thrown: unknown) => {
      const error = asRingtideError(asDiskError(thrown));
      process.stderr.write(`${error.code}: ${printable(error.message)}\n`);
      const isLater = argv.includes("--verify") || mayPassByItself(error);
      process.exit(isLater ? ExitCode.later : ExitCode.forPeople);
    },
  );
