import { addressText, fetchStatus, type NodeReport, type ReplicaReport, type StatusReport } from "@ringtide/client";
import { asRingtideError, bytesText, msText, printable, printableLines } from "@ringtide/common";
import type { Command } from "./command.ts";
import { table } from "./table.ts";
import { countText, noticeLines, siteLines, toleranceLines } from "./text.ts";

export const status: Command = {
  usage: "status",
  describe: "show the state, load and free disk space of each node, and the role and lag of each replica",
  run: async ({ address, access, args, isJson }) => {
    const report = await fetchStatus(address, access).catch((error: unknown) => {
      const { details } = asRingtideError(error);
      if (isJson && details["waiting"] !== undefined)
        process.stdout.write(`${printableLines(JSON.stringify(details, null, 2))}\n`);
      throw error;
    });
    return { json: report, text: args["full"] === true ? fullStatus(report) : shortStatus(report) };
  },
};

const MIB = 1_048_576;
const GIB = 1024 * MIB;
/** Width of the address column, including its padding. Longer addresses wrap, so that the table fits 80 columns. */
const ADDRESS_WIDTH = 32;

/** Formats the default status in 80 columns: nodes, their load, replicas, and one line per problem. */
export function shortStatus(report: StatusReport): string {
  const { name, replicas } = report.cluster;
  const nodes = table(["Node", "Clients", "State", "Version", "Free disk"], {
    ...(report.nodes.some((node) => addressOf(node).length > ADDRESS_WIDTH - 2) && {
      colWidths: [null, ADDRESS_WIDTH],
    }),
    wordWrap: true,
    wrapOnWordBoundary: false,
  });
  for (const node of report.nodes)
    nodes.push([node.node, addressOf(node), stateOf(node), versionOf(node), freeDiskOf(node)]);
  const groups = table(["Group", "Node", "Role", "Term", "Applied", "Behind", "Serves"]);
  for (const { group, replicas } of report.groups) {
    const committed = Math.max(...replicas.map(({ commitIndex = 0 }) => commitIndex));
    for (const replica of replicas) {
      const { node, term = "", appliedIndex } = replica;
      const behind = appliedIndex === undefined ? "" : committed - appliedIndex;
      const role = replica.stopped ? "STOPPED" : roleOf(replica);
      groups.push([group, node, role, term, appliedIndex ?? "", behind, servesOf(replica)]);
    }
  }
  const head = `Cluster ${name}, ${countText(replicas, "replica")}, as node ${report.answeredBy} sees it`;
  return [
    head,
    nodes.toString(),
    ...loadTable(report),
    ...locationTable(report),
    groups.toString(),
    ...problemsOf(report),
    ...noticeLines(report.notices),
    ...siteLines(report.sites),
    ...toleranceLines(report.tolerableFailures),
  ].join("\n");
}

/** Formats the load of each node. A node that does not respond has no row. */
function loadTable({ nodes }: StatusReport): string[] {
  const rows = table(["Node", "Replicas", "Leads", "Data", "Log", "Write waits"]);
  for (const { node, replicas, leads = 0, fileBytes = 0, logBytes = 0, oldestPendingSyncMs } of nodes)
    if (replicas !== undefined)
      rows.push([node, replicas, leads, bytesText(fileBytes), bytesText(logBytes), `${oldestPendingSyncMs ?? 0} ms`]);
  return rows.length === 0 ? [] : [rows.toString()];
}

function locationTable({ nodes }: StatusReport): string[] {
  if (nodes.every(({ location, weight }) => location === undefined && weight === undefined)) return [];
  const rows = table(["Node", "Location", "Weight"]);
  for (const { node, location = "", weight = 1 } of nodes) rows.push([node, printable(location), weight]);
  return [rows.toString()];
}

/** A disk write that has been pending for longer than this is reported, because it slows the cluster down. */
const SLOW_SYNC_MS = 500;

function problemsOf({ nodes, groups, warnings = [] }: StatusReport): string[] {
  return [...warnings, ...nodes.flatMap(remarksOn), ...groups.flatMap(problemsOfGroup)];
}

function remarksOn({ node, isLeaving, isJoining, replicas = 0, oldestPendingSyncMs }: NodeReport): string[] {
  const pendingMs = oldestPendingSyncMs ?? 0;
  return [
    ...(pendingMs > SLOW_SYNC_MS
      ? [`node ${node} has a slow disk: a write has been pending for ${msText(pendingMs)}`]
      : []),
    ...(isLeaving ? [`node ${node} is being removed, and still has ${countText(replicas, "replica")}`] : []),
    ...(isJoining ? [`node ${node} is joining, and is receiving its first replicas`] : []),
  ];
}

function problemsOfGroup({ group, leader, replicas }: StatusReport["groups"][number]): string[] {
  return [
    ...(leader === 0 ? [`${group} has no leader, and accepts no writes`] : []),
    ...replicas.flatMap(({ node, stopped }) =>
      stopped ? [`${group} has stopped on node ${node}: ${printable(stopped)}`] : [],
    ),
  ];
}

/** Formats `status --full`, with all ports and log positions. */
export function fullStatus(report: StatusReport): string {
  const nodes = table(["Node", "Address", "Meta", "Data", "Client", "State", "Version", "Disk"]);
  for (const node of report.nodes) {
    const { host, metaPort, dataPort, clientPort } = node;
    nodes.push([node.node, host, metaPort, dataPort, clientPort, stateOf(node), versionOf(node), diskOf(node)]);
  }
  const groups = table([
    "Group",
    "Leader",
    "Node",
    "Role",
    "Term",
    "Commit",
    "Applied",
    "Last",
    "Checkpoint",
    "Serves",
    "Elections",
  ]);
  for (const group of report.groups) {
    for (const replica of group.replicas) {
      groups.push([
        group.group,
        group.leader === 0 ? "none" : group.leader,
        replica.node,
        replica.stopped ? `STOPPED ${printable(replica.stopped)}` : roleOf(replica),
        replica.term ?? "",
        replica.commitIndex ?? "",
        replica.appliedIndex ?? "",
        replica.lastIndex ?? "",
        replica.checkpointIndex ?? "",
        servesOf(replica),
        replica.leaderChanges ?? "",
      ]);
    }
  }
  const { uuid, name, replicas } = report.cluster;
  const head = `Cluster ${name} (${uuid}), ${countText(replicas, "replica")}, as node ${report.answeredBy} sees it`;
  return [
    head,
    nodes.toString(),
    groups.toString(),
    ...noticeLines(report.notices),
    ...siteLines(report.sites),
    ...toleranceLines(report.tolerableFailures),
  ].join("\n");
}

function roleOf({ role, isLearner }: ReplicaReport): string {
  if (role === undefined) return "DOWN";
  return role === "follower" && isLearner === true ? "learner" : role;
}

function addressOf({ host, clientPort }: NodeReport): string {
  return addressText({ host, port: clientPort });
}

function stateOf({ alive, isLeaving, isJoining, drains }: NodeReport): string {
  if (!alive) return "DOWN";
  if (isLeaving) return "leaves";
  if (drains) return "drained";
  return isJoining ? "joins" : "up";
}

function versionOf({ alive, version }: NodeReport): string {
  return alive ? (version ?? "?") : "";
}

const levelOf = (level: number): string => (level === 0 ? "ok" : level === 1 ? "LOW" : "FULL");

function freeDiskOf({ diskLevel, diskFreeBytes }: NodeReport): string {
  if (diskLevel === null) return "";
  const free = diskFreeBytes === null ? "?" : `${(diskFreeBytes / GIB).toFixed(1)} GiB`;
  return diskLevel === 0 ? free : `${free} ${levelOf(diskLevel)}`;
}

function diskOf({ diskLevel, diskFreeBytes }: NodeReport): string {
  if (diskLevel === null) return "";
  const state = levelOf(diskLevel);
  return diskFreeBytes === null ? state : `${state}, ${Math.floor(diskFreeBytes / MIB)} MiB free`;
}

/** Whether the replica serves reads. After a start it has to catch up first. */
function servesOf({ serves }: ReplicaReport): string {
  if (serves === undefined) return "";
  return serves ? "yes" : "not yet";
}
