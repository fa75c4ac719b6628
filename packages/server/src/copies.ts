import type { RunningCluster } from "@ringtide/cluster";
import {
  Deadline,
  type GroupNumber,
  groupName,
  META_GROUP,
  RingtideError,
  randomId,
  sleep,
  utf8Bytes,
  utf8Text,
  VERSION,
} from "@ringtide/common";
import { MQTT_DATABASE } from "@ringtide/ingest";
import type {
  ChangeFeed,
  ChangeFeedPosition,
  CopyLinks,
  CopyNext,
  CopyReport,
  CopyRequest,
  CopySource,
} from "@ringtide/proto";
import { COPY_COMMAND, parseFields, readCommand } from "@ringtide/proto/commands";
import { collecting, ticket } from "./exports/collectors.ts";
import { collectFacts } from "./operator/facts.ts";
import { copyReport } from "./operator/sync.ts";
import { otherDirectoriesOf } from "./other-directories.ts";
import type { Serving } from "./readiness.ts";

/** How long a link request waits for the files of a change range. Their flush may be queued or need disk space. */
const LINK_TIMEOUT_MS = 60_000;
const APPLY_TIMEOUT_MS = 10_000;
const APPLY_PAUSE_MS = 10;

const COMMAND_NAMES = COPY_COMMAND.options.map(({ entries }) => entries.do.literal);

/** Handles a command from a sync client or collector. The caller must be the owner of the data directory. */
export async function answerCopy(serving: Serving, json: string): Promise<object> {
  const { cluster } = serving;
  const { fields } = readCommand(json, COMMAND_NAMES, "sync or export");
  const command = parseFields(COPY_COMMAND, fields);
  switch (command.do) {
    case "greet":
      return greet(serving);
    case "begin":
      return begin(serving, command);
    case "end": {
      const { affected } = await cluster.coordinator.writeMeta(undefined, { kind: "dropFeed", name: command.name });
      return { changed: affected > 0 };
    }
    case "next":
      return next(serving, command);
    case "link":
      return link(serving, command);
    case "collect":
      return collecting(serving, command);
    case "ticket":
      return ticket(serving, command);
    case "lag":
      return lag(serving, command);
    case "unlink":
      return { changed: await cluster.rangeLinks.unlink({ group: command.group, copy: command.centre }) };
    case "tell": {
      const { centre, code, text = "" } = command;
      const atMs = Math.floor(cluster.time.nowMs);
      cluster.syncClientErrors.tell(centre, code === undefined ? undefined : { code, text, atMs });
      return { changed: true };
    }
  }
}

async function greet({ cluster }: Serving): Promise<CopySource> {
  // A change feed may have been created or paused through another node.
  const isCurrent = (await cluster.coordinator.catchUpMetaForWrite()) !== "local";
  const { record, self, metaState } = cluster;
  const { clusterUuid, clusterName, precision, slotStrategy } = record;
  const { encoderVersion, storageGroups, feeds } = metaState;
  const dropped = metaState.deletions.list.flatMap(({ target }) => (target.kind === "database" ? [target.path] : []));
  const influxStorageGroups = storageGroups.filter((path) => path !== MQTT_DATABASE && metaState.expiresSeries(path));
  return {
    ...{ clusterUuid, clusterName, precision, slotStrategy, encoderVersion, storageGroups, feeds },
    isCurrent,
    policies: [...metaState.policies.map],
    ...(dropped.length > 0 && { droppedStorageGroups: Array.from(new Set(dropped)) }),
    ...(influxStorageGroups.length > 0 && { influxStorageGroups }),
    node: self,
    version: VERSION,
    groups: cluster
      .localStatus()
      .replicas.flatMap(({ group, role }) => (group === META_GROUP ? [] : [{ group, leads: role === "leader" }])),
    groupCount: metaState.table.groups.length,
    sources: Array.from(metaState.sources.values()).flatMap(({ clusterUuid: source, targetPath, passesOn }) => [
      { clusterUuid: source, path: targetPath },
      ...passesOn.map((one) => ({ ...one, path: `${targetPath}${one.path.slice("root".length)}` })),
    ]),
  };
}

async function lag({ cluster }: Serving, { feed }: CopyRequest<"lag">): Promise<Pick<CopyReport, "secondsBehind">> {
  const facts = await collectFacts(cluster);
  const copy = facts.copies.find(({ id }) => id === feed);
  if (copy === undefined) return {};
  const { secondsBehind, silentGroups } = copyReport(copy, facts);
  return secondsBehind === undefined || silentGroups.length > 0 ? {} : { secondsBehind };
}

async function begin({ cluster, random }: Serving, { name, settings }: CopyRequest<"begin">): Promise<ChangeFeed> {
  // The meta group validates the settings.
  await cluster.coordinator.writeMeta(undefined, { kind: "createFeed", id: randomId(random), name, settings });
  const feed = cluster.metaState.feeds.find((one) => one.name === name);
  if (feed !== undefined) return feed;
  throw new RingtideError(
    "NO_LEADER",
    `the change feed '${name}' was created, but this node has not applied that yet: retry`,
  );
}

async function next({ cluster, clock }: Serving, command: CopyRequest<"next">): Promise<CopyNext> {
  const { feed: id, group, everyMs, finished: has } = command;
  const noted = command.note === undefined ? undefined : utf8Bytes(command.note);
  // The replica has moved away. Do not contact the leader, or it would keep the group assigned to this program.
  if (cluster.replica(group) === undefined) return { state: "elsewhere", note: "", epoch: 0, splits: [] };
  cluster.rangeLinks.keep(id, group);
  const { state, index } = await cluster.coordinator.nextRange({ group, id, has, note: noted, everyMs });
  const storage = await appliedHere(cluster, group, index, new Deadline(clock, APPLY_TIMEOUT_MS));
  const { done, end, note } = storage.feeds().find((feed) => feed.id === id) ?? {};
  return {
    state,
    ...(done !== undefined && { done: plain(done) }),
    ...(state === "range" && end !== undefined && { end: plain(end) }),
    note: note === undefined ? "" : utf8Text(note),
    epoch: storage.epoch,
    splits: splitsOf(cluster, group, storage.epoch),
  };
}

/** The target cluster must learn of all parts of a split before it accepts rows from any of them. */
function splitsOf({ metaState: { table } }: RunningCluster, group: GroupNumber, epoch: number): CopyNext["splits"] {
  const plan = table.plan(group);
  if (plan === undefined || (plan.epoch ?? 0) < epoch)
    throw new RingtideError("NO_LEADER", `this node has not yet learned how ${groupName(group)} was split: retry`);
  return table.splitsOf(group);
}

/** Returns the storage of this node's replica once it has applied the entry `index`. */
async function appliedHere(cluster: RunningCluster, group: GroupNumber, index: number, deadline: Deadline) {
  for (;;) {
    const { storage } = cluster.replica(group) ?? {};
    if (storage === undefined)
      throw new RingtideError("NOT_LEADER", `node ${cluster.self} holds no replica of ${groupName(group)}`);
    if (storage.appliedIndex >= index) return storage;
    if (deadline.isOver)
      throw new RingtideError("NO_LEADER", `this node's replica of ${groupName(group)} is behind: retry`);
    await sleep(deadline.clock, APPLY_PAUSE_MS);
  }
}

function plain({ index, name }: ChangeFeedPosition): ChangeFeedPosition {
  return { index, name };
}

async function link({ cluster }: Serving, command: CopyRequest<"link">): Promise<CopyLinks> {
  const { feed, group, end, centre, damaged, supportsDeviceTags } = command;
  if (supportsDeviceTags !== true)
    throw new RingtideError(
      "UNSUPPORTED",
      "this sync client or collector is older than release 0.6.0: upgrade it. The node keeps the changes until then",
    );
  const hasEarlierDeletions = cluster.metaState.feeds.some(
    ({ id, settings }) => id === feed && settings.kind === "table",
  );
  const request = { feed, group, end, copy: centre, hasEarlierDeletions, ...(damaged !== undefined && { damaged }) };
  const { directory, bytes } = await cluster.rangeLinks.link(request, LINK_TIMEOUT_MS);
  const otherDirectory = otherDirectoriesOf(cluster).find((other) => directory.startsWith(`${other}/`));
  return { directory, bytes, ...(otherDirectory !== undefined && { otherDirectory }) };
}
