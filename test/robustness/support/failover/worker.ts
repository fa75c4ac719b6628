/** Measures one cluster, and sends the report to its parent. Exit handlers remove the nodes and their network. */
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../arguments.ts";
import { atExit } from "../at-exit.ts";
import { startEtcd } from "./etcd.ts";
import type { Job } from "./launch.ts";
import { measureFaults } from "./measure.ts";
import type { ClusterReport, FaultReport } from "./report.ts";
import { startRingtide } from "./ringtide.ts";

async function measure(job: Job): Promise<ClusterReport> {
  const { cluster, settings = {}, python, logDirectory } = job;
  const name = cluster === "etcd" ? "etcd" : `${cluster} nodes`;
  // The time has the format of the nodes' logs.
  const log = (text: string): void => console.log(`${new Date().toISOString()} ${name}: ${text}`);
  const system = cluster === "etcd" ? await startEtcd() : await startRingtide(Number(cluster), settings, python);
  if (logDirectory !== undefined)
    for (const [i, file] of system.logFiles.entries())
      atExit(() => cpSync(file, join(logDirectory, `cluster-${cluster}`, `node-${i + 1}.log`)));
  const faults: FaultReport[] = [];
  try {
    for await (const fault of measureFaults(system, job, log)) {
      const { medianMs, worstMs, worstCaller } = fault.stall;
      log(`median stall ${medianMs} ms, worst ${worstMs} ms (${worstCaller}), recovery ${fault.recoveryMs} ms`);
      faults.push(fault);
    }
    return { name, faults };
  } catch (error) {
    return { name, faults, problem: `${job.faults[faults.length]}: ${String(error)}` };
  }
}

runCommand(async () => {
  if (!process.connected) throw new Error("start this program with: npm run robustness -- failover");
  process.on("disconnect", () => process.exit(130));
  execFileSync("ip", ["link", "set", "lo", "up"]);
  const report = await measure(JSON.parse(process.argv[2] ?? "") as Job);
  await new Promise((resolve) => process.send?.(report, resolve));
});
