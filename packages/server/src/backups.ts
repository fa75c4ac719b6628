import { addressText, knows, RingtideError, utf8Text } from "@ringtide/common";
import {
  BackupBytes,
  type BackupCommand,
  type BackupPlan,
  BackupReadRequest,
  decodeMessage,
  encodeMessage,
} from "@ringtide/proto";
import type { Principal } from "@ringtide/session";
import { type Fields, fieldsOf, numberOf, textOf } from "./fields.ts";
import type { Serving } from "./readiness.ts";

/** A backup contains all rows and the cluster's user records. */
const NEEDS = [{ privilege: "MAINTAIN" }, { privilege: "READ_TIMESERIES", path: "root" }] as const;

type Answer = (serving: Serving, fields: Fields) => unknown;

const linksIn = (fields: Fields) => ({ run: numberOf(fields, "run"), group: numberOf(fields, "group") });
const countOf = (fields: Fields, name: string) => (fields[name] === 0 ? 0 : numberOf(fields, name));

const COMMANDS: Readonly<Record<BackupCommand["do"], Answer>> = {
  plan,
  close: async ({ cluster }, fields) => ({
    index: await cluster.coordinator.flushIfChanged(numberOf(fields, "group")),
  }),
  link: ({ cluster }, fields) =>
    cluster.backupLinks.link({
      ...linksIn(fields),
      epoch: countOf(fields, "epoch"),
      index: numberOf(fields, "index"),
    }),
  keep: ({ cluster }, fields) => cluster.backupLinks.keep(numberOf(fields, "run")),
  distrust: ({ cluster }, fields) => cluster.backupLinks.distrust(linksIn(fields), textOf(fields, "name")),
  unlink: ({ cluster }, fields) => cluster.backupLinks.unlink(numberOf(fields, "run")),
  note: async ({ cluster }, fields) => {
    const nowMs = Math.floor(cluster.time.nowMs);
    // A time in the future would suppress the warning about overdue backups.
    const beganMs = Math.min(numberOf(fields, "beganMs"), nowMs);
    const sizeBytes = countOf(fields, "sizeBytes");
    const lastMs = cluster.metaState.backups.last?.beganMs ?? 0;
    const isCorrection = lastMs > nowMs && knows(cluster.metaState, "correctedBackupTimes");
    await cluster.coordinator.writeMeta(undefined, {
      kind: "noteBackup",
      beganMs,
      sizeBytes,
      ...(isCorrection && { replacesMs: lastMs }),
    });
  },
};

/** Handles a command from the backup program. */
export async function answerBackup(serving: Serving, principal: Principal, json: string): Promise<unknown> {
  const { sessions, cluster } = serving;
  const fields = fieldsOf(json, "a backup command");
  const answer = new Map<unknown, Answer>(Object.entries(COMMANDS)).get(fields["do"]);
  if (answer === undefined) throw new RingtideError("UNSUPPORTED", `unknown backup command '${String(fields["do"])}'`);
  const act = async () => {
    if ((fields["clusterUuid"] ?? cluster.record.clusterUuid) !== cluster.record.clusterUuid)
      throw new RingtideError("CLUSTER_MISMATCH", "this node is not in the cluster on which the backup started");
    // A node that has just started may not know yet that all nodes were upgraded.
    if (!knows(cluster.metaState, "backups")) await cluster.coordinator.confirmMeta();
    if (!knows(cluster.metaState, "backups"))
      throw new RingtideError("UNSUPPORTED", "backups can be made once all nodes have this version");
    return (await answer(serving, fields)) ?? {};
  };
  // These commands are audited: a plan contains all password hashes, and hard links give access to all rows.
  const opensFiles = fields["do"] === "link" && !cluster.backupLinks.hasLinksOf(numberOf(fields, "run"));
  if (fields["do"] === "plan" || opensFiles) return sessions.order(principal, "backup", act, NEEDS);
  await sessions.require(principal, NEEDS, "backup");
  return act();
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
