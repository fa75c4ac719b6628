/*
 * Entry point of the stop commands. The first argument names the program to stop. Outside Windows it only prints the
 * usage, because sbin/lib.sh stops programs without Node.js.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { isRunning, type ProcessIdentity, removeFileSync, retrySync, signalProcess } from "@ringtide/common/node";

interface Target {
  readonly script: string;
  /** The program's name in messages. */
  readonly name: string;
  /** The start of the names of its run files. */
  readonly prefix: string;
  readonly note: string;
}

const TARGETS: Readonly<Record<string, Target>> = {
  node: {
    script: "stop-node.sh",
    name: "node",
    prefix: "node-",
    note: "Only the nodes listed in DIR/run are affected.",
  },
  sync: {
    script: "stop-sync-client.sh",
    name: "sync client",
    prefix: "sync-client-",
    note: "When restarted, they resume where they stopped.",
  },
  collector: {
    script: "stop-data-collector.sh",
    name: "collector",
    prefix: "data-collector-",
    note: "Export tasks lose no data.",
  },
  synctool: {
    script: "stop-synctool.sh",
    name: "SyncTool",
    prefix: "synctool-",
    note: "Export tasks lose no data.",
  },
};

const STOP_MS = 30_000;
const POLL_MS = 100;

function usageOf({ script, name, note }: Target): string {
  return `Usage: ${script} [--home DIR]

Cleanly stop the ${name}s that were started from a directory, and wait until they have exited.
${note}

Options:
  --home DIR   the --home of the ${name}s, or else the directory they were started in (default: the current directory)

Examples:
  ${script}
  ${script} --home /var/lib/ringtide
`;
}

/** Masks control characters, so that the terminal cannot interpret those in a file name. */
const lineOf = (text: string): string => `${text.replace(/(?!\n)\p{Cc}/gu, "?")}\n`;

/** Returns undefined if the file is incomplete, or if its process has just removed it. */
function readRunFile(file: string): ProcessIdentity | undefined {
  try {
    const text = retrySync(() => readFileSync(file, "utf8"));
    const { pid, processStart = "" } = JSON.parse(text) as Partial<ProcessIdentity>;
    return pid === undefined ? undefined : { pid, processStart, file };
  } catch (error) {
    if (error instanceof SyntaxError || !existsSync(file)) return undefined;
    throw error;
  }
}

async function stop(identity: ProcessIdentity, target: Target): Promise<void> {
  const subject = `${target.name} ${identity.pid}`;
  try {
    signalProcess(identity, "SIGTERM");
  } catch (error) {
    throw new Error(`cannot stop ${subject} (${(error as Error).message}): run this as the user who started it`);
  }
  const deadlineMs = performance.now() + STOP_MS;
  while (isRunning(identity)) {
    if (performance.now() > deadlineMs) throw new Error(`${subject} did not stop within ${STOP_MS / 1000} s`);
    await delay(POLL_MS);
  }
  process.stdout.write(`stopped ${subject}\n`);
}

async function stopAll(home: string, target: Target): Promise<void> {
  const directory = join(home, "run");
  const names = existsSync(`${directory}/`) ? readdirSync(directory).sort() : [];
  let hasStopped = false;
  for (const name of names.filter((one) => one.startsWith(target.prefix) && one.endsWith(".json"))) {
    const file = join(directory, name);
    const identity = readRunFile(file);
    if (identity !== undefined && isRunning(identity)) {
      await stop(identity, target);
      hasStopped = true;
    }
    removeFileSync(file);
  }
  // Scripts compare this text exactly. Do not reword it.
  if (!hasStopped) process.stdout.write(lineOf(`no ${target.name} of ${home} runs`));
}

async function run([program = "", flag = "", home = ""]: readonly string[]): Promise<void> {
  const target = TARGETS[program];
  if (target === undefined) throw new Error(`there is no stop command for '${program}'`);
  if (flag === "--help" || flag === "-h") process.stdout.write(usageOf(target));
  else if (flag === "") await stopAll(".", target);
  else if (flag !== "--home") throw new Error(usageOf(target).trimEnd());
  else if (home === "") throw new Error("--home needs a directory");
  else await stopAll(home, target);
}

await run(process.argv.slice(2)).catch((error: Error) => {
  process.stderr.write(lineOf(error.message));
  process.exitCode = 1;
});
