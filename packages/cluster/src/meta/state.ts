import {
  assert,
  type GroupNumber,
  hexBytes,
  hexText,
  META_GROUP,
  type NodeId,
  RingtideError,
  supports,
  type Ttl,
  utf8Bytes,
  utf8Text,
} from "@ringtide/common";
import type { ApplyOutcome, SplitPart } from "@ringtide/engine";
import type { ChangeFeed, MqttRule } from "@ringtide/proto";
import { type Entry, EntryKind } from "@ringtide/raft";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { ListedDeletions } from "../base/deletion-record.ts";
import type { FormationRecord, NodeRecord } from "../base/members.ts";
import type { SavedContact } from "../base/status.ts";
import type { ClusterVersion } from "../base/version.ts";
import { Access } from "./access.ts";
import type { StoredHistory } from "./alert-history.ts";
import type { StoredAlert } from "./alerts.ts";
import { awaitingArchives } from "./awaiting-archives.ts";
import { Backups } from "./backups.ts";
import { ClusterPlan } from "./cluster-plan.ts";
import {
  type CommandsByPart,
  decodeMetaCommand,
  type MetaCommand,
  type PartCommand,
  type PartName,
} from "./command.ts";
import { ContinuousQueries, type ContinuousQuery, type StoredRule } from "./continuous-queries.ts";
import { Dashboards } from "./dashboards.ts";
import { Deletions } from "./deletions.ts";
import { Exports } from "./exports.ts";
import { Feeds } from "./feeds.ts";
import { Mode } from "./mode.ts";
import { MqttRules } from "./mqtt-rules.ts";
import type { MetaPart } from "./part.ts";
import type { PartitionTable } from "./partition-table.ts";
import type { Policies } from "./policies.ts";
import { Requests } from "./requests.ts";
import { SiteDatabases } from "./site-databases.ts";
import { type SourcePlan, Sources } from "./sources.ts";
import { type Drop, type StorageGroupSettings, StorageGroups } from "./storage-groups.ts";
import { type Subscription, Subscriptions } from "./subscriptions.ts";
import { Templates } from "./templates.ts";
import { Versions } from "./versions.ts";
import { Widenings } from "./widenings.ts";

type AnyParts = { readonly [Part in PartName]: MetaPart<CommandsByPart[Part], object> };

/** Creates the parts of the state, in the order of their fields in a snapshot. */
function makeParts(formation: FormationRecord) {
  const feeds = new Feeds();
  const access = new Access(
    (database) => storageGroups.policies.find(database)?.policies.flatMap(({ paths }) => paths) ?? [],
    (path) => storageGroups.policies.aliasOf(path),
  );
  const versions: Versions = new Versions(() => storageGroups.names.length > 0);
  const storageGroups = new StorageGroups(() => versions.cluster);
  const templates = new Templates(storageGroups);
  const exports = new Exports(feeds);
  const deletions = new Deletions(storageGroups, templates, (stamp, target) => {
    if (!supports({ clusterVersion: versions.cluster }, "deletionOwners")) return undefined;
    return awaitingArchives(stamp, target, { exports: exports.lists, ttls: storageGroups.ttls }, formation.precision);
  });
  return {
    storageGroups,
    versions,
    requests: new Requests(),
    plan: new ClusterPlan(formation),
    access,
    feeds,
    sources: new Sources(),
    exports,
    backups: new Backups(),
    mode: new Mode(),
    continuousQueries: new ContinuousQueries(access, (feature) =>
      supports({ clusterVersion: versions.cluster }, feature),
    ),
    templates,
    mqttRules: new MqttRules(),
    deletions,
    widenings: new Widenings(),
    dashboards: new Dashboards(access),
    subscriptions: new Subscriptions(access),
  } satisfies AnyParts;
}

function inOrder(parts: AnyParts): readonly MetaPart<never, object>[] {
  return Object.values(parts);
}

/** A snapshot also has the fields of all parts. */
interface Snapshot {
  readonly format: 1;
  readonly index: number;
  /** Hexadecimal; see GroupState. Absent in states that predate snapshots. */
  readonly groupState?: string;
}

/** The meta state, which the meta group replicates to all nodes. */
export class MetaState {
  readonly formation: FormationRecord;
  /** The databases that InfluxQL reads: `policies`, and those of the sites. */
  readonly databases: SiteDatabases;
  readonly #parts: ReturnType<typeof makeParts>;
  #appliedIndex = 0;
  #groupState: Uint8Array = new Uint8Array(0);

  constructor(formation: FormationRecord, snapshot: Uint8Array | undefined) {
    this.formation = formation;
    this.#parts = makeParts(formation);
    this.databases = new SiteDatabases(this.#parts.storageGroups, this.#parts.sources, () => supports(this, "sites"));
    if (snapshot !== undefined) this.restore(snapshot);
  }

  /**
   * Restores a state that `encode` wrote on any node. Throws FRAME_MALFORMED, and changes nothing, if it is invalid.
   */
  restore(snapshot: Uint8Array): void {
    const saved = parseSnapshot(snapshot);
    const groupState = hexBytes(saved.groupState ?? "");
    // Restore into scratch parts first, so that invalid input throws before anything changes.
    for (const part of inOrder(makeParts(this.formation))) part.restore(saved);
    for (const part of inOrder(this.#parts)) part.restore(saved);
    this.#appliedIndex = saved.index;
    this.#groupState = groupState;
  }

  /** The GroupState of the restored snapshot, encoded. Empty when there is none. */
  get groupState(): Uint8Array {
    return this.#groupState;
  }

  /** The change feeds of sync targets and exports. */
  get feeds(): readonly ChangeFeed[] {
    return this.#parts.feeds.list;
  }

  /** The clusters that sync their rows to this one, by the id of their feed. */
  get sources(): ReadonlyMap<number, SourcePlan> {
    return this.#parts.sources.byFeed;
  }

  /** The last contacts of the sources, by the id of their feed. */
  get sourceContacts(): ReadonlyMap<number, SavedContact> {
    return this.#parts.sources.contacts;
  }

  /** Where sources store their rows, and the default retention policies that they have reported. */
  get sourcePaths(): Pick<Sources, "targetPaths" | "defaultsOf"> {
    return this.#parts.sources;
  }

  /** The current and the ended export tasks. */
  get exports(): Exports["lists"] {
    return this.#parts.exports.lists;
  }

  /** The last successful backup, and the start time of a restored cluster. */
  get backups(): Backups["known"] {
    return this.#parts.backups.known;
  }

  /** True after SET SYSTEM TO READONLY. */
  get isReadOnly(): boolean {
    return this.#parts.mode.isReadOnly;
  }

  /** Returns the same array until a query changes. */
  get continuousQueries(): readonly ContinuousQuery[] {
    return this.#parts.continuousQueries.withoutRules;
  }

  /** Includes dropped rules that still have undelivered messages. */
  get alertRules(): readonly StoredRule[] {
    return this.#parts.continuousQueries.rules;
  }

  /** A copy of the episodes that the rules no longer store. */
  get alertHistory(): StoredHistory | undefined {
    return this.#parts.continuousQueries.history;
  }

  /** The continuous queries and the alert rules. Returns the same array until one of them changes. */
  get scheduledQueries(): readonly ContinuousQuery[] {
    return this.#parts.continuousQueries.list;
  }

  /** Returns the current state of a rule, or undefined if the given attempt is over. */
  alertOf({ place, attempt }: ContinuousQuery): StoredAlert | undefined {
    return this.#parts.continuousQueries.alertOf(place, attempt);
  }

  get templates(): Pick<Templates, "isEmpty" | "all" | "named" | "pathsOf" | "pathsNear" | "setOn"> {
    return this.#parts.templates;
  }

  /** Returns the same array until a rule changes. */
  get mqttRules(): readonly MqttRule[] {
    return this.#parts.mqttRules.list;
  }

  get dashboards(): Pick<Dashboards, "list" | "find" | "mayChange"> {
    return this.#parts.dashboards;
  }

  /** Returns the same array until a subscription or its saved progress changes. */
  get subscriptions(): readonly Subscription[] {
    return this.#parts.subscriptions.list;
  }

  get deletions(): ListedDeletions {
    return this.#parts.deletions;
  }

  /** Grows when series are widened to DOUBLE. */
  get widenings(): number {
    return this.#parts.widenings.count;
  }

  /** Users and roles. */
  get access(): Access {
    return this.#parts.access;
  }

  get plan(): ClusterPlan {
    return this.#parts.plan;
  }

  get table(): PartitionTable {
    return this.plan.table;
  }

  /** Returns the nodes that have a replica of a group or are about to receive one. For the meta group, that is all. */
  membersOf(group: GroupNumber): readonly NodeId[] {
    return group === META_GROUP ? this.members.map(({ id }) => id) : this.table.holdersOf(group);
  }

  /** The voters before the first entry of a group's log. */
  foundersOf(group: GroupNumber): readonly NodeId[] {
    if (group === META_GROUP) return this.formation.members.map(({ id }) => id);
    return this.plan.formed.plan(group)?.members ?? [];
  }

  /** Returns the data groups that a node had when the cluster formed. */
  foundedBy(node: NodeId): readonly GroupNumber[] {
    return this.plan.formed.groups.filter(({ members }) => members.includes(node)).map(({ group }) => group);
  }

  isInLeaderSite(node: NodeId): boolean {
    return this.plan.isInLeaderSite(node);
  }

  /** Returns the preferred leader of a group, or 0 if there is none. */
  homeOf(group: GroupNumber): NodeId {
    return this.table.homeOf(group);
  }

  /** The log index of a data group's last split, as far as this node knows; 0 when it has never split. */
  epochOf(group: GroupNumber): number {
    return this.table.plan(group)?.epoch ?? 0;
  }

  /** Returns the parts of a group's planned split. Undefined if none is planned or moves are paused. */
  partsOf(group: GroupNumber): readonly SplitPart[] | undefined {
    return this.plan.isPaused ? undefined : this.table.plan(group)?.parts;
  }

  /** Returns the number of planned splits that precede this group's. */
  splitsBefore(group: GroupNumber): number {
    return this.table.splitting.findIndex((plan) => plan.group === group);
  }

  /** True while any data group has a planned split. */
  get isSplitting(): boolean {
    return !this.plan.isPaused && this.table.splitting.length > 0;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get members(): readonly NodeRecord[] {
    return this.plan.nodes;
  }

  /** The newest encoder that all members support. */
  get encoderVersion(): EncoderVersion {
    return this.#parts.versions.encoder;
  }

  /** The newest cluster version that all members support; see `supports`. */
  get clusterVersion(): ClusterVersion {
    return this.#parts.versions.cluster;
  }

  get hasUntrackedData(): boolean {
    return this.#parts.versions.hasUntrackedData;
  }

  /** Sorted by code unit. */
  get storageGroups(): readonly string[] {
    return this.#parts.storageGroups.names;
  }

  /** Returns the storage groups above, at and below a path, sorted. */
  storageGroupsNear(path: string): readonly string[] {
    return this.#parts.storageGroups.near(path);
  }

  /** Sorted by path, so that `ttlsNear` and `nearestTtl` can search it. A change replaces the array. */
  get ttls(): readonly Ttl[] {
    return this.#parts.storageGroups.ttls;
  }

  /** No TTL is shorter than this. */
  get ttlLowerBoundMs(): number {
    return this.#parts.storageGroups.ttlLowerBoundMs;
  }

  /** Returns the TTL of a device, which is undefined if its points never expire. */
  ttlMsOf(device: string): number | undefined {
    return this.#parts.storageGroups.ttlMsOf(device);
  }

  get policies(): Pick<
    Policies,
    "changes" | "defaultOf" | "pathOf" | "find" | "list" | "map" | "aliasOf" | "takesDefault"
  > {
    return this.#parts.storageGroups.policies;
  }

  get hasSeriesExpiry(): boolean {
    return this.#parts.storageGroups.hasSeriesExpiry;
  }

  expiresSeries(path: string): boolean {
    return this.#parts.storageGroups.expiresSeries(path);
  }

  settingsOf(storageGroup: string): StorageGroupSettings {
    return this.#parts.storageGroups.settingsOf(storageGroup);
  }

  get drops(): readonly Drop[] {
    return this.#parts.storageGroups.drops;
  }

  /** The storage group that contains the path. */
  storageGroupOf(path: string): string | undefined {
    return this.#parts.storageGroups.groupOf(path);
  }

  apply(entry: Entry): ApplyOutcome {
    assert(entry.index > this.#appliedIndex, `meta entry ${entry.index} after ${this.#appliedIndex}`);
    this.#appliedIndex = entry.index;
    if (entry.kind !== EntryKind.PHYSICAL_PLAN) return { ok: true, affected: 0 };
    const { request, ...command } = decodeMetaCommand(entry.payload);
    const unwrapped = command.command.kind === "changeUndoably" ? command.command.command : command.command;
    // Not stored in the request table, so that a retry is evaluated again.
    const busy = this.#parts.storageGroups.whileDropping(unwrapped);
    return busy ?? this.#parts.requests.once(request, () => this.#execute(command));
  }

  #execute<Part extends PartName>({ part, command }: PartCommand<Part>): ApplyOutcome {
    const parts: AnyParts = this.#parts;
    const { deletions } = this.#parts;
    const nextDeletion = deletions.firstNumber + deletions.list.length;
    const outcome = this.#refusalOf(command) ?? parts[part].execute(command);
    if (!outcome.ok) return outcome;
    this.#follow(command, nextDeletion);
    if (command.kind !== "reassignQueries") return outcome;
    return { ok: true, affected: outcome.affected + this.#parts.subscriptions.reassign(command.from, command.to) };
  }

  /** Returns the refusal of a command by another part than its own. */
  #refusalOf(command: MetaCommand): ApplyOutcome | undefined {
    if (command.kind !== "dropUser") return undefined;
    const { continuousQueries, subscriptions } = this.#parts;
    return continuousQueries.refusalToDrop(command.user) ?? subscriptions.refusalToDrop(command.user);
  }

  /** Applies the effects that a command of one part has on other parts. Its deletions begin at `firstDeletion`. */
  #follow(command: MetaCommand, firstDeletion: number): void {
    const { continuousQueries, deletions } = this.#parts;
    const hasDatabase = (name: string): boolean => this.policies.find(name) !== undefined;
    if (command.kind === "changeUndoably") this.#follow(command.command, firstDeletion);
    if (command.kind === "deleteStorageGroups") {
      this.#parts.templates.unsetWithin(command.paths);
      const records = deletions.list.filter(({ number }) => number >= firstDeletion);
      continuousQueries.databasesDropped(hasDatabase, records);
    }
    if (command.kind === "markUndone" || command.kind === "expireDeletions" || command.kind === "purgeDeletions")
      continuousQueries.deletionsChanged(hasDatabase, deletions);
    // A former user with the name of a new one may have been dropped before the upgrade.
    if ((command.kind === "dropUser" || command.kind === "createUser") && supports(this, "deletionOwners"))
      deletions.userDropped(command.user);
    if (command.kind === "dropUser") {
      continuousQueries.userDropped(command.user);
      this.#parts.dashboards.userDropped(command.user);
    }
  }

  /** The whole state at `appliedIndex`, for a checkpoint or a snapshot. `groupState` belongs to the same index. */
  encode(groupState: Uint8Array): Uint8Array {
    const snapshot: Snapshot = { format: 1, index: this.#appliedIndex, groupState: hexText(groupState) };
    const stored = inOrder(this.#parts).map((part) => part.store());
    return utf8Bytes(JSON.stringify(Object.assign(snapshot, ...stored)));
  }
}

function parseSnapshot(bytes: Uint8Array): Snapshot {
  let parsed: unknown;
  try {
    parsed = JSON.parse(utf8Text(bytes));
  } catch {
    throw new RingtideError("FRAME_MALFORMED", "the state of the meta group is not JSON");
  }
  const snapshot = parsed as Snapshot & { readonly storageGroups?: unknown; readonly drops?: unknown };
  if (snapshot?.format !== 1 || !Array.isArray(snapshot.storageGroups) || !Array.isArray(snapshot.drops))
    throw new RingtideError("FRAME_MALFORMED", "not a state of the meta group");
  return snapshot;
}
