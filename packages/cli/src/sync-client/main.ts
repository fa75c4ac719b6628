import { existsSync } from "node:fs";
import { hasCode, printable, RingtideError } from "@ringtide/common";
import {
  absolutePath,
  asDiskError,
  createDisk,
  holdingClock,
  protectNewDirectory,
  requireFirstDataDirectory,
  systemRandom,
  writeRunFile,
  zstdCompression,
} from "@ringtide/common/node";
import { credentialsOf, giveWay, netToNode, runProgram, say, stopSignal, takeLock } from "@ringtide/program";
import { mayPassByItself, Sender, type SenderPorts, type SenderSettings } from "@ringtide/sync-client";
import { readArguments, textFor } from "./arguments.ts";
import { Console } from "./console.ts";
import { openTargetNet } from "./target-net.ts";
import { settingsToVerify, verifyRows } from "./verify.ts";

/* Entry point of start-sync-client.sh. */

/** A short period for --once, so that the sync clients of other nodes can take over soon. */
const ONCE_PERIOD_MS = 60_000;

const ExitCode = { done: 0, forPeople: 1, later: 2 } as const;

function settingsOf({ home, config, once, fromStart }: ReturnType<typeof readArguments>): SenderSettings {
  const { serverIp, serverPort } = config;
  const dataDirectory = absolutePath(config.dataDirs[0] ?? "data", home);
  if (!existsSync(dataDirectory))
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `${dataDirectory} does not exist: data_dirs must be the data directory of the local node`,
    );
  requireFirstDataDirectory(dataDirectory, "data_dirs");
  return {
    dataDirectory,
    targetName: `${serverIp[0]}-${serverPort}`.replaceAll(/[^\w.-]/g, "_"),
    addresses: serverIp.map((host) => ({ host, port: serverPort })),
    credentials: credentialsOf(config, home),
    targetPath: config.targetPath,
    storageGroups: config.syncStorageGroups,
    sendsDeletions: config.syncDeletes,
    maxBytesPerSecond: config.maxBytesPerSecond,
    maxFailures: config.maxNumberOfSyncFileRetry,
    periodMs: once ? ONCE_PERIOD_MS : config.syncPeriodInSecond * 1000,
    fromStart,
  };
}

/** Takes the lock. Returns false if another process holds it and `isOptional` is set. */
function lock(path: string, isOptional: boolean): boolean {
  try {
    takeLock(path, "is already syncing this node to that cluster", "Stop it with stop-sync-client.sh");
    return true;
  } catch (error) {
    if (isOptional && hasCode(error, "DATA_DIR_IN_USE")) return false;
    throw error;
  }
}

async function run(argv: readonly string[]): Promise<number> {
  const args = readArguments(argv);
  const configured = settingsOf(args);
  const { dataDirectory, targetName } = configured;
  const { net, through } = openTargetNet(args.config, args.home);
  // The lock would otherwise create the data directory of a node that has not started yet.
  await protectNewDirectory(dataDirectory);
  const isAlone = lock(`${dataDirectory}/sync-client/${targetName}/lock`, args.verified !== undefined);
  writeRunFile(args.home, "sync-client", { centre: targetName });
  giveWay();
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
    net,
    netToNode,
  };
  const signal = stopSignal();
  const { settings, maySend } =
    args.verified === undefined
      ? { settings: configured, maySend: true }
      : await settingsToVerify(ports, configured, args.given, signal);
  const sender = await Sender.open(ports, settings, {
    onProgress: (progress) => screen.progress(progress),
    onRound: (report) => {
      if (report.ranges > 0) screen.report(report);
    },
  });
  try {
    if (args.verified !== undefined) {
      if (settings.targetPath !== configured.targetPath)
        screen.line(`comparing with ${settings.targetPath}, the target path of earlier rounds`);
      const sentBy = isAlone ? (maySend ? "this client" : "nobody") : "another client";
      const isEqual = await verifyRows({
        ...{ sender, dataDirectory, sentBy, path: args.verified, signal },
        say: (line) => screen.line(line),
        print: (line) => process.stdout.write(`${printable(line)}\n`),
      });
      return isEqual ? ExitCode.done : ExitCode.forPeople;
    }
    if (args.resent === undefined && !args.once) {
      screen.line(`sending the rows of ${dataDirectory} to ${args.config.serverIp.join(", ")}${through}`);
      await sender.run(signal);
      return ExitCode.done;
    }
    const { resent } = args;
    const report = await (resent === undefined
      ? sender.round(signal)
      : sender.resend(resent.path, resent.rangeIn, signal));
    if (resent === undefined) await sender.reportLag(signal);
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
  void runProgram(async () => process.exit(await run(argv)), {
    convert: asDiskError,
    say,
    exitCode: (error) => (argv.includes("--verify") || mayPassByItself(error) ? ExitCode.later : ExitCode.forPeople),
  }).then(() => process.exit());
