import { addressText, RingtideError, utf8Text } from "@ringtide/common";
import {
  BackupBytes,
  type BackupCommand,
  type BackupPlan,
  BackupReadRequest,
  decodeMessage,
  encodeMessage,
  type LastBackup,
} from "@ringtide/proto";
import { BACKUP_COMMAND, POSITIVE_INTEGER, parseFields, readCommand } from "@ringtide/proto/commands";
import type { Principal } from "@ringtide/session";
import * as v from "valibot";
import type { Serving } from "./readiness.ts";

/** A backup contains all rows and the cluster's user records. */
const NEEDS = [{ privilege: "MAINTAIN" }, { privilege: "READ_TIMESERIES", path: "root" }] as const;

const COMMAND_NAMES = BACKUP_COMMAND.options.map(({ entries }) => entries.do.literal);
const WITH_RUN = v.object({ run: POSITIVE_INTEGER });

/** Handles a command from the backup program. */
export async function answerBackup(serving: Serving, principal: Principal, json: string): Promise<unknown> {
  const { sessions, cluster } = serving;
  const { name, fields } = readCommand(json, COMMAND_NAMES, "backup");
  const act = async () => {
    if ((fields["clusterUuid"] ?? cluster.record.clusterUuid) !== cluster.record.clusterUuid)
      throw new RingtideError("CLUSTER_MISMATCH", "this node is not in the cluster on which the backup started");
    return (await execute(serving, parseFields(BACKUP_COMMAND, fields))) ?? {};
  };
  // These commands are audited: a plan contains all password hashes, and hard links give access to all rows.
  const opensFiles = name === "link" && !cluster.backupLinks.hasLinksOf(parseFields(WITH_RUN, fields).run);
  if (name === "plan" || opensFiles) return sessions.order(principal, "backup", act, NEEDS);
  await sessions.require(principal, NEEDS, "backup");
  return act();
}

async function execute(serving: Serving, command: BackupCommand): Promise<unknown> {
  const { coordinator, backupLinks } = serving.cluster;
  switch (command.do) {
    case "plan":
      return plan(serving);
    case "close":
      return { index: await coordinator.flushIfChanged(command.group) };
    case "link":
      return backupLinks.link({ run: command.run, group: command.group, epoch: command.epoch, index: command.index });
    case "keep":
      return backupLinks.keep(command.run);
    case "distrust":
      return backupLinks.distrust({ run: command.run, group: command.group }, command.name);
    case "unlink":
      return backupLinks.unlink(command.run);
    case "note":
      return recordBackup(serving, command);
  }
}

async function recordBackup({ cluster }: Serving, backup: LastBackup): Promise<void> {
  const nowMs = Math.floor(cluster.time.nowMs);
  // A time in the future would suppress the warning about overdue backups.
  const beganMs = Math.min(backup.beganMs, nowMs);
  const lastMs = cluster.metaState.backups.last?.beganMs ?? 0;
  const isCorrection = lastMs > nowMs;
  await cluster.coordinator.writeMeta(undefined, {
    kind: "noteBackup",
    beganMs,
    sizeBytes: backup.sizeBytes,
    ...(isCorrection && { replacesMs: lastMs }),
  });
}

/** Returns the next chunk of a file to the backup program. */
export async function readForBackup(serving: Serving, principal: Principal, bytes: Uint8Array): Promise<Uint8Array> {
  const request = decodeMessage(BackupReadRequest, bytes, "backup read request");
  await serving.sessions.require(principal, NEEDS, "backup");
  return encodeMessage(BackupBytes, { bytes: await serving.cluster.backupLinks.read(request) });
}

async function plan({ cluster }: Serving): Promise<BackupPlan> {
  const { record, metaState, coordinator, self } = cluster;
  // Read the time before confirming the state, so that the backup has every write acknowledged by that time.
  const nowMs = Math.floor(cluster.time.nowMs);
  await coordinator.confirmMeta();
  const { clusterUuid: uuid, clusterName: name, precision, slotStrategy, formedAtVersion, restored } = record;
  const firstUuid = restored?.firstUuid ?? uuid;
  return {
    cluster: { uuid, firstUuid, name, precision, slotStrategy, version: metaState.clusterVersion, formedAtVersion },
    nowMs,
    self,
    nodes: cluster.members.flatMap(({ id, addresses: { host, clientPort: port }, isLost }) =>
      isLost === true ? [] : [{ node: id, address: addressText({ host, port }), isUp: coordinator.isAlive(id) }],
    ),
    groups: metaState.table.store().map(({ group, epoch = 0, slots }) => ({
      ...{ group, epoch, slots },
      members: metaState.membersOf(group),
      leader: coordinator.leaderOf(group),
    })),
    meta: utf8Text(metaState.encode(new Uint8Array(0))),
  };
}
