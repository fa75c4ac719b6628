import { execFileSync, spawn, spawnSync } from "node:child_process";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { Unit } from "./unit.ts";

/* Replaces systemctl on the simulated machines, which have no systemd. It supports only what the page uses. */
const WANTED = "/etc/systemd/system/multi-user.target.wants";

const pidFile = (name: string) => `/run/${name}.pid`;

function start(name: string): void {
  const unit = new Unit(name);
  // Same order as systemd: open the log as root first, and create the directories afterward.
  const stdio = ["ignore" as const, openSync(unit.log, "a", 0o640), openSync(unit.journal, "a")];
  execFileSync("bash", ["-ec", unit.preparation]);
  const child = spawn("unshare", ["--mount", "bash", "-c", unit.script], { detached: true, stdio });
  writeFileSync(pidFile(name), String(child.pid));
  child.unref();
}

/** Stops a service with SIGTERM. Where systemd would send SIGKILL after the timeout, this fails instead. */
function stop(name: string): void {
  const pid = readFileSync(pidFile(name), "utf8");
  const seconds = new Unit(name).get("TimeoutStopSec");
  const { status } = spawnSync("timeout", [
    seconds,
    "bash",
    "-c",
    `kill ${pid}; tail --pid=${pid} -s 0.05 -f /dev/null`,
  ]);
  if (status !== 0) throw new Error(`${name} did not stop within ${seconds} s`);
}

function enable(name: string): void {
  mkdirSync(WANTED, { recursive: true });
  writeFileSync(`${WANTED}/${name}.service`, "");
}

const [command = "", ...args] = process.argv.slice(2);
const name = args.at(-1) ?? "";
if (command === "enable" && args[0] === "--now") {
  enable(name);
  start(name);
} else if (command === "start") start(name);
else if (command === "stop") stop(name);
else if (command === "restart") {
  stop(name);
  start(name);
} else throw new Error(`systemctl ${command} ${args.join(" ")} is not known here`);
