/**
 * Cleans up after a test run. It waits until its standard input closes, which happens even if the test runner is killed
 * with SIGKILL. It then kills every process of the run and removes the run's directory, which is its only argument.
 *
 * A process belongs to the run if its TMPDIR or HOME is in that directory, or if it is a node that stores its data
 * there.
 */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const ROUNDS = 200;
const ROUND_MS = 50;

const [directory = ""] = process.argv.slice(2);
if (!/\/rt-\w{6}$/.test(directory)) throw new Error(`'${directory}' is not the directory of a test run`);

/** The arguments and environment of each process, separated by spaces. */
function processes(): { pid: number; text: string }[] {
  if (process.platform !== "linux") {
    const table = execFileSync("ps", ["-axwwE", "-o", "pid=,command="], { encoding: "utf8", maxBuffer: 2 ** 28 });
    return table.split("\n").map((text) => ({ pid: Number.parseInt(text, 10), text }));
  }
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => ({ pid: Number(pid), text: `${procFile(pid, "cmdline")} ${procFile(pid, "environ")}` }));
}

function procFile(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8").replaceAll("\0", " ");
  } catch {
    return ""; // the process has ended, or belongs to another user
  }
}

function belongsToRun(text: string): boolean {
  return [` TMPDIR=${directory}`, ` HOME=${directory}/`, ` --data_dirs ${directory}/`, ` --home ${directory}/`].some(
    (mark) => text.includes(mark),
  );
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch (error) {
    // The process has already exited, or we may not kill it. If it survives, the last round reports it.
    if (!["ESRCH", "EPERM"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
  }
}

/** Returns the small disks that tests of the machine tier have mounted in the directory, newest first. */
function mounts(): string[] {
  return procFile("self", "mounts")
    .split("\n")
    .map((line) => (line.split(" ")[1] ?? "").replaceAll("\\040", " "))
    .filter((path) => path.startsWith(`${directory}/`))
    .reverse();
}

await once(process.stdin.resume(), "close");

// Repeated, because a script may start a node while it is being killed.
for (let round = 1; ; round++) {
  const left = processes().filter(({ pid, text }) => pid !== process.ppid && belongsToRun(text));
  if (left.length === 0) break;
  if (round > ROUNDS) throw new Error(`these test processes do not end: ${left.map(({ pid }) => pid).join(", ")}`);
  for (const { pid } of left) kill(pid);
  await sleep(ROUND_MS);
}
for (const path of mounts()) execFileSync("umount", ["--lazy", path]);
rmSync(directory, { recursive: true, force: true });
