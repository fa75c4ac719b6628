import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { pythonKit } from "../../../compat/support/kits.ts";
import { lacks } from "../capabilities.ts";
import type { Schedule } from "./measure.ts";
import type { ClusterReport } from "./report.ts";

export const CLUSTERS = ["3", "4", "etcd"] as const;
type ClusterKind = (typeof CLUSTERS)[number];

interface Options extends Schedule {
  readonly isSideBySide?: boolean;
  readonly logDirectory?: string | undefined;
  /** Configuration keys of Ringtide's nodes. */
  readonly settings?: Readonly<Record<string, string>>;
}

/** The argument of worker.ts. */
export interface Job extends Options {
  readonly cluster: ClusterKind;
  /** The command that runs Python with IoTDB's client. */
  readonly python: readonly string[];
}

export async function measureClusters(clusters: readonly ClusterKind[], options: Options): Promise<ClusterReport[]> {
  const reason = lacks("failover") ?? (clusters.includes("etcd") ? lacks("etcd") : undefined);
  if (reason !== undefined) throw new Error(`the failover benchmark cannot run: ${reason}`);
  const python = clusters.some((cluster) => cluster !== "etcd") ? await pythonKit("2") : [];
  const jobs = clusters.map((cluster): Job => ({ ...options, cluster, python }));
  if (options.isSideBySide === true) return await Promise.all(jobs.map(runWorker));
  const reports: ClusterReport[] = [];
  for (const job of jobs) reports.push(await runWorker(job));
  return reports;
}

/**
 * The worker has a network namespace without a default route. Its callers therefore cannot send anything beyond this
 * machine, not even while the nodes' network is being removed.
 */
async function runWorker(job: Job): Promise<ClusterReport> {
  const command = [process.execPath, join(import.meta.dirname, "worker.ts"), JSON.stringify(job)];
  // Linux shares CPU time by session, so a busy cluster cannot starve the others. The worker exits with this process.
  const worker = spawn("unshare", ["--net", ...command], {
    detached: true,
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  let report: ClusterReport | undefined;
  worker.on("message", (message: ClusterReport) => {
    report = message;
  });
  const [code, signal] = await once(worker, "close");
  if (report === undefined) throw new Error(`the run of cluster '${job.cluster}' ended with ${code ?? signal}`);
  return report;
}
