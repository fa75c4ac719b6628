import { execFileSync } from "node:child_process";

function processes(): string[][] {
  const lines = execFileSync("ps", ["-A", "-ww", "-o", "pid=,ppid=,stat=,args="], { encoding: "utf8" }).split("\n");
  return lines.map((line) => line.trim().split(/\s+/)).filter(([, , state]) => !state?.startsWith("Z"));
}

/** The process IDs of a gateway's children of one kind. */
export function childrenOf(gatewayPid: number, kind: "engine" | "catalog"): number[] {
  return processes()
    .filter((fields) => Number(fields[1]) === gatewayPid && fields.includes("--liftoff-only") === (kind === "catalog"))
    .map(([pid]) => Number(pid));
}

export function isRunning(pid: number): boolean {
  return processes().some(([other]) => Number(other) === pid);
}
