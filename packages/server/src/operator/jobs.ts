import type { JobPart, JobParts, RunningCluster } from "@ringtide/cluster";
import { type GroupNumber, groupName, META_GROUP, type NodeId } from "@ringtide/common";
import type { JobOrder, JobPlan, JobReport } from "@ringtide/proto";
import { type ClusterFacts, collectFacts } from "./facts.ts";
import { contestedIn, type OrderedJob, orderOf } from "./job-order.ts";

/** The assumed disk read rate, until a job has measured it. */
const READ_BYTES_PER_SECOND = 200 * 1024 * 1024;
/** A job that read less than this is no reliable measurement of the disk. */
const MEASURED_BYTES = 256 * 1024 * 1024;

/** Estimates the size and duration of a job without starting it. */
export async function planJob(cluster: RunningCluster, request: JobOrder): Promise<JobPlan> {
  const facts = await collectFacts(cluster);
  return planOf(facts, await cluster.jobs.parts(), await orderOf(cluster, facts, request));
}

export async function beginJob(cluster: RunningCluster, request: JobOrder): Promise<JobReport> {
  const order = await orderOf(cluster, await collectFacts(cluster), request);
  await cluster.jobs.begin(order);
  return jobReport(cluster);
}

export async function stopJob(cluster: RunningCluster): Promise<JobReport> {
  await cluster.jobs.stopAll();
  return jobReport(cluster);
}

function planOf(facts: ClusterFacts, parts: JobParts, order: OrderedJob): JobPlan {
  const isMeant = (group: GroupNumber) => group !== META_GROUP && order.groups?.includes(group) !== false;
  const nodes = order.nodes.map((node) => {
    const { replicas = [], logBytes = 0 } = facts.statuses.get(node) ?? {};
    const fileBytes = replicas.reduce((sum, one) => sum + (isMeant(one.group) ? (one.fileBytes ?? 0) : 0), 0);
    const bytes = fileBytes + (order.kind !== "full" && order.groups === undefined ? logBytes : 0);
    const pace = Math.min(order.bytesPerSecond ?? Number.POSITIVE_INFINITY, paceOf(facts, order, parts.get(node)));
    return { node, isPresent: parts.get(node) !== undefined, bytes, ms: Math.ceil((bytes / pace) * 1000) };
  });
  return {
    kind: order.kind,
    nodes: nodes.map(({ node, isPresent, bytes }) => ({ node, isPresent, bytes })),
    ms: Math.max(...nodes.map(({ ms }) => ms)),
    contested: contestedIn(facts, order.groups).map(({ group }) => groupName(group)),
  };
}

/** Returns the estimated rate, in bytes/s, at which a node reads or receives data. */
function paceOf({ statuses }: ClusterFacts, { kind }: OrderedJob, last: JobPart | null | undefined): number {
  if (kind === "full") {
    const paces = Array.from(statuses.values(), (status) => status?.settings?.snapshotBytesPerSecond);
    return Math.min(READ_BYTES_PER_SECOND, ...paces.filter((pace) => pace !== undefined));
  }
  const isMeasured = last?.job.kind !== "full" && last?.job.bytesPerSecond === undefined;
  return isMeasured && (last?.doneBytes ?? 0) >= MEASURED_BYTES
    ? Math.max(1, last?.bytesPerSecond ?? 0)
    : READ_BYTES_PER_SECOND;
}

export async function jobReport(cluster: RunningCluster): Promise<JobReport> {
  return jobReportOf(await cluster.jobs.parts());
}

/** Combines the nodes' reports on the latest job. */
export function jobReportOf(parts: JobParts): JobReport {
  const last = newestIn(parts);
  if (last === undefined) return { state: "none", nodes: [], damages: [] };
  const { job } = last;
  const own = job.nodes.map((node) => {
    const part = parts.get(node);
    return { node, part: part?.job.id === job.id ? part : undefined };
  });
  const states = own.flatMap(({ part }) => part?.state ?? []);
  const isEnded = Array.from(parts.values()).some((part) => part?.job.id === job.id && part.isEnded);
  const isStopped = isEnded && (states.includes("stopped") || states.length < own.length);
  return {
    state: states.includes("runs") ? "runs" : isStopped ? "stopped" : "done",
    kind: job.kind,
    since: new Date(job.sinceMs).toISOString(),
    nodes: own.map(({ node, part }) => progressOf(node, part)),
    damages: own.flatMap(({ node, part }) =>
      (part?.damages ?? []).map(({ group, ...damage }) => ({
        node,
        ...(group !== undefined && { group: groupName(group) }),
        ...damage,
      })),
    ),
  };
}

function progressOf(node: NodeId, part: JobPart | undefined): JobReport["nodes"][number] {
  if (part === undefined) return { node, state: "unknown", doneBytes: 0, leftBytes: 0, bytesPerSecond: 0, msLeft: 0 };
  const { state, doneBytes, leftBytes, bytesPerSecond, waitsFor } = part;
  const msLeft = Math.ceil((leftBytes / (bytesPerSecond || READ_BYTES_PER_SECOND)) * 1000);
  return { node, state, doneBytes, leftBytes, bytesPerSecond, msLeft, ...(waitsFor !== undefined && { waitsFor }) };
}

function newestIn(parts: JobParts): JobPart | undefined {
  const known = Array.from(parts.values()).flatMap((part) => part ?? []);
  return known.toSorted((a, b) => b.job.number - a.job.number)[0];
}
