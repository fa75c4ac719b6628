import type { DiskStatus, NodeStatus } from "@ringtide/cluster";
import { bytesText, groupName, type NodeId } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import type { Problem, Remark } from "@ringtide/proto";
import { nodetool, onHost, startCommand } from "./commands.ts";
import type { Evidence } from "./facts.ts";

/** Finds disks that are short of space or were lost. */
export function diskProblems(evidence: Evidence): readonly Problem[] {
  return statusesOf(evidence).flatMap((status) => [
    ...spaceProblems(status, evidence),
    ...tenantProblems(status, evidence),
    ...transferProblems(status, evidence),
    ...lostDisks(status, evidence),
  ]);
}

/** Explains why a node is down, if it has told another node that one of its disks is not mounted. */
export function missingDisk(node: NodeId, evidence: Evidence): Problem | undefined {
  const reports = statusesOf(evidence).flatMap(({ missingDisks = [] }) => missingDisks);
  const { directory } = reports.find((report) => report.node === node) ?? {};
  if (directory === undefined) return undefined;
  return {
    problem: "disk-missing",
    text: `node ${node} cannot start: the disk of its data directory ${directory} is not mounted, or is empty`,
    advice: `mount the disk of ${directory}, and start the node. If the disk is lost, remove ${directory} from data_dirs and start the node: it then fetches the files from the other replicas`,
    commands: [onHost(evidence, node, `findmnt --target ${shellQuoted(directory)}`), startCommand(evidence, node)],
  };
}

function statusesOf({ nodes, statuses }: Evidence): readonly NodeStatus[] {
  return nodes.flatMap(({ id, isLost }) => (isLost === true ? [] : (statuses.get(id) ?? [])));
}

function spaceProblems(status: NodeStatus, evidence: Evidence): readonly Problem[] {
  const { node, diskLevel, diskFreeBytes, disks = [] } = status;
  const commands = [onHost(evidence, node, "df -h"), nodetool(evidence, "usage"), "SHOW ALL TTL"];
  const short = disks.length > 1 ? disks.filter(({ level }) => level > 0) : [];
  if (diskLevel === 0) return short.map((disk) => unusedShortage(disk, status, commands));
  // The node has one data directory, or the disk of its log is the one that lacks space.
  if (short.length === 0) {
    const advice = `free up space on the file systems of data_dirs and log_dir on node ${node}. Writes then resume automatically`;
    return [{ ...shortage(`the disk of node ${node}`, diskLevel, diskFreeBytes), advice, commands }];
  }
  return short.map((disk) => ({
    ...shortage(`the disk ${disk.directory} of node ${node}`, disk.level, disk.freeBytes),
    advice: `${remedyFor(disk, status)}. Writes then resume automatically`,
    commands: [nodetool(evidence, "disks"), ...commands],
  }));
}

function tenantProblems({ node, diskTenant, diskFreeBytes }: NodeStatus, evidence: Evidence): readonly Problem[] {
  if (diskTenant === undefined) return [];
  const { tenant, bytes } = diskTenant;
  const free = diskFreeBytes === null ? "" : `, and only ${bytesText(diskFreeBytes)} are free`;
  return [
    {
      problem: "disk-share",
      text: `node ${node} rejects inserts of ${tenant}: it holds ${bytesText(bytes)}, over half of the node's data${free}`,
      advice: `delete data of ${tenant}, shorten its TTL, or add disk space. Its inserts fail where no majority of a group accepts them, and resume automatically`,
      commands: [nodetool(evidence, "usage"), "SHOW ALL TTL", onHost(evidence, node, "df -h")],
    },
  ];
}

/** A disk without replicas does not count for the node's level. */
function unusedShortage(disk: DiskStatus, status: NodeStatus, commands: readonly string[]): Problem {
  const [problem, state] = disk.level === 1 ? (["disk-low", "nearly full"] as const) : (["disk-full", "full"] as const);
  const text = `the disk ${disk.directory} of node ${status.node} is ${state}: the node writes only to its other disks`;
  return { problem, text, advice: remedyFor(disk, status), commands };
}

function shortage(disk: string, level: number, freeBytes: number | null): Pick<Problem, "problem" | "text"> {
  const free = freeBytes === null ? "" : `, ${Math.floor(freeBytes / 1_048_576)} MiB free`;
  return level === 1
    ? { problem: "disk-low", text: `${disk} is nearly full: the groups that it leads reject inserts${free}` }
    : { problem: "disk-full", text: `${disk} is full: the node accepts only writes that free space${free}` };
}

function remedyFor({ directory, replicas }: DiskStatus, { node, disks = [], diskMove, settings }: NodeStatus): string {
  const free = `free up space on the file system of ${directory}`;
  if (diskMove?.from === directory)
    return `the node is moving ${groupName(diskMove.group)} to ${diskMove.to}. If that is not enough, ${free}`;
  if (replicas.length === 0) {
    const isFirst = disks[0]?.directory === directory;
    return `it holds no replicas, so ${free}${isFirst ? "" : ", or remove it from data_dirs and restart the node"}`;
  }
  const [target] = disks.filter(({ level }) => level === 0).sort((a, b) => (b.freeBytes ?? 0) - (a.freeBytes ?? 0));
  const spareBytes = (target?.freeBytes ?? 0) - (settings?.diskLowWaterBytes ?? 0);
  const [largest] = replicas.filter(({ bytes }) => bytes < spareBytes).sort((a, b) => b.bytes - a.bytes);
  if (target === undefined || largest === undefined)
    return `no other disk has space for its replicas, so ${free}, or add a disk to data_dirs and restart the node`;
  return `${free}, or move replicas off it, as in: ${moveCommand(node, groupName(largest.group), target.directory)}`;
}

function shortagesOf({ node, spaceShortages = [], replicas }: NodeStatus): readonly {
  readonly hasReplica: boolean;
  readonly text: string;
  readonly remedy: string;
}[] {
  return spaceShortages.map(({ group, directory, neededBytes, missingBytes }) => ({
    hasReplica: replicas.some((replica) => replica.group === group),
    text: `node ${node} has no space for ${bytesText(neededBytes)} of ${groupName(group)} above disk_reserve_bytes`,
    remedy: `free at least ${bytesText(missingBytes)} on the file system of ${directory}`,
  }));
}

function transferProblems(status: NodeStatus, evidence: Evidence): readonly Problem[] {
  return shortagesOf(status)
    .filter(({ hasReplica }) => hasReplica)
    .map(({ text, remedy }) => ({
      problem: "transfer-no-space",
      text: `${text}, so that replica cannot catch up or be repaired`,
      advice: `${remedy}. The transfer then restarts automatically`,
      commands: [onHost(evidence, status.node, "df -h"), nodetool(evidence, "disks")],
    }));
}

function revertedMoves(status: NodeStatus): readonly Remark[] {
  return shortagesOf(status)
    .filter(({ hasReplica }) => !hasReplica)
    .map(({ text, remedy }) => ({
      remark: "move-reverted",
      text: `${text}, so the move to it was reverted`,
      advice: `the replica goes to another node if one has space. Otherwise ${remedy}, or add a node`,
    }));
}

function lostDisks({ node, lostDisks: lost = [] }: NodeStatus, evidence: Evidence): readonly Problem[] {
  return lost.map(({ directory, groups }) => {
    const isOnlyHere = (group: number) =>
      evidence.groups.some((plan) => plan.group === group && plan.members.every((member) => member === node));
    const alone = groups.filter(isOnlyHere);
    return {
      problem: "disk-lost",
      text: `node ${node} has lost the disk ${directory}, and still lacks data files of ${namesOf(groups)}`,
      advice:
        alone.length === 0
          ? "keep the other nodes running until this node has fetched the files from them. Then replace the disk, and add it to data_dirs empty"
          : `no other node has a replica of ${namesOf(alone)}. Restore a backup, or give up the rows of each file that nodetool verify lists: nodetool repair --accept-loss FILE`,
      commands: [nodetool(evidence, "disks"), nodetool(evidence, "verify")],
    };
  });
}

function namesOf(groups: readonly number[]): string {
  return groups.map((group) => groupName(group)).join(", ");
}

/** Describes what happens on the disks and is no failure: moves, and disks that are not in use yet. */
export function diskRemarks(evidence: Evidence): readonly Remark[] {
  return statusesOf(evidence).flatMap((status) => [
    ...moveRemarks(status),
    ...revertedMoves(status),
    ...emptyDisks(status),
  ]);
}

function moveRemarks({ node, diskMove, diskMoveFailure }: NodeStatus): readonly Remark[] {
  if (diskMove !== undefined) {
    const { group, from, to, copiedBytes, totalBytes } = diskMove;
    return [
      {
        remark: "disk-move",
        text: `node ${node} is moving ${groupName(group)} from ${from} to ${to}: ${bytesText(copiedBytes)} of ${bytesText(totalBytes)} copied`,
        advice: "no action is needed. nodetool disks shows the progress",
      },
    ];
  }
  if (diskMoveFailure === undefined) return [];
  const { group, to, code, message } = diskMoveFailure;
  return [
    {
      remark: "disk-move-failed",
      text: `node ${node} could not move ${groupName(group)} to ${to}: ${code}: ${message}`,
      advice: `the replica stayed where it was. Fix the cause, then run: ${moveCommand(node, groupName(group), to)}`,
    },
  ];
}

function emptyDisks({ node, disks = [], trash = [], diskMove }: NodeStatus): readonly Remark[] {
  if (disks.length < 2) return [];
  return disks
    .filter(({ directory, replicas, level }) => replicas.length === 0 && level === 0 && directory !== diskMove?.to)
    .map(({ directory }) => ({
      remark: "disk-empty",
      text: `the disk ${directory} of node ${node} holds no replicas${trash.some((one) => one.directory === directory) ? ", but has deleted rows that UNDO DELETION may need" : ""}`,
      advice: `no action is needed: the node moves replicas there when that evens out its disks. To move one now, run: ${moveCommand(node, "GROUP", directory)}`,
    }));
}

function moveCommand(node: NodeId, group: string, directory: string): string {
  return `nodetool move-disk ${shellQuoted(group)} ${node} ${shellQuoted(directory)}`;
}
