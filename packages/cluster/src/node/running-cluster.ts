import { type GroupNumber, groupName, type NodeId, RingtideError } from "@ringtide/common";
import { CleaningTurns, FlushThread, IndexCache } from "@ringtide/engine";
import type { ClusterApi, ClusterData } from "../api.ts";
import type { LivenessReport } from "../base/liveness-report.ts";
import { type FormationRecord, memberOf, type NodeRecord } from "../base/members.ts";
import type { ClusterLimits } from "../base/options.ts";
import type { NodeHistory, NodeStatus } from "../base/status.ts";
import { MIN_CLUSTER_VERSION } from "../base/version.ts";
import { ClusterChanges } from "../coordinator/cluster-changes.ts";
import { ConsoleCalls } from "../coordinator/console-calls.ts";
import { Coordinator } from "../coordinator/coordinator.ts";
import { DataRouter } from "../coordinator/data-router.ts";
import { MetaFreshness } from "../coordinator/meta-freshness.ts";
import { NodeQueries } from "../coordinator/node-queries.ts";
import type { DataGroupHost } from "../data/open-data-group.ts";
import { DiskGuard } from "../disks/disk-guard.ts";
import { DiskMoves } from "../disks/disk-moves.ts";
import { currentShares, type GroupHost } from "../group/group-host.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import { leaveLeadership } from "../group/leadership.ts";
import { committedMembers } from "../group/read-barrier.ts";
import type { Replicas } from "../group/replicas.ts";
import type { BackupLinks } from "../hard-links/backup-links.ts";
import type { RangeLinks } from "../hard-links/range-links.ts";
import { Trash } from "../hard-links/trash.ts";
import type { Absences } from "../health/absences.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { DiskShares } from "../health/disk-shares.ts";
import type { ExportPrograms } from "../health/export-programs.ts";
import { isIsolated } from "../health/isolation.ts";
import type { MessageBatches } from "../health/message-batches.ts";
import type { Peers } from "../health/peers.ts";
import type { SourceContacts } from "../health/source-contacts.ts";
import type { SyncClientErrors } from "../health/sync-client-errors.ts";
import { MetaGroup } from "../meta/meta-group.ts";
import type { MetaState } from "../meta/state.ts";
import { Comparison } from "../repair/comparison.ts";
import type { DataFileSource } from "../repair/data-file-source.ts";
import { Examination } from "../repair/examination.ts";
import { Jobs } from "../repair/jobs.ts";
import { Losses } from "../repair/losses.ts";
import { Scrub } from "../repair/scrub.ts";
import { StateReports } from "../repair/state-reports.ts";
import { StateWatch } from "../repair/state-watch.ts";
import { SuspectReplicas } from "../repair/suspect-replicas.ts";
import type { Snapshots } from "../snapshot/snapshots.ts";
import { ClusterSubscriptions } from "../subscriptions/cluster-subscriptions.ts";
import { Expiry } from "../tasks/expiry.ts";
import { type LeaderTask, leaderTasks } from "../tasks/leader-tasks.ts";
import { MembersTask } from "../tasks/members-task.ts";
import { ProgressNotes } from "../tasks/progress-notes.ts";
import { SourceContactsTask } from "../tasks/source-contacts-task.ts";
import { versionTasks } from "../tasks/version-task.ts";
import type { Transport } from "../transport/transport.ts";
import { trashForArchive } from "../undo/archived-trash.ts";
import { ClusterDeletions } from "../undo/cluster-deletions.ts";
import { AddressBook } from "./address-book.ts";
import { Fence } from "./fence.ts";
import { GroupTicker } from "./group-ticker.ts";
import { type ClusterStart, createServices, type NodeServices } from "./node-services.ts";
import { NodeStatuses, type ReceivedHistory } from "./node-status.ts";
import { OwnReplicas } from "./own-replicas.ts";
import { PlanFollower } from "./plan-follower.ts";
import { ReplacedDirectory } from "./replaced-directory.ts";
import { SecretRotation } from "./secret-rotation.ts";

/** How long an insert that creates series waits at most for the meta state, which has the templates, to catch up. */
const CATCH_UP_MS = 125;

/** The interval of periodic work while all groups are quiescent. */
const QUIET_INTERVAL_MS = 200;

/** Composes everything that runs on a node: its replicas, the transport, the coordinator and the periodic timer. */
export class RunningCluster implements ClusterApi {
  readonly record: FormationRecord;
  readonly self: NodeId;
  readonly time: ClusterTime;
  readonly peers: Peers;
  readonly transport: Transport;
  readonly snapshots: Snapshots;
  readonly rangeLinks: RangeLinks;
  readonly backupLinks: BackupLinks;
  readonly dataFiles: DataFileSource;
  readonly metaState: MetaState;
  readonly coordinator: Coordinator;
  readonly metaFreshness: MetaFreshness;
  readonly data: ClusterData;
  readonly changes: ClusterChanges;
  readonly deletions: ClusterDeletions;
  readonly subscriptions: ClusterSubscriptions;
  readonly trash: Trash;
  readonly expiry: Expiry;
  readonly queries: NodeQueries;
  readonly consoleCalls: ConsoleCalls;
  readonly addressBook: AddressBook;
  readonly fence: Fence;
  readonly membersTask: MembersTask;
  readonly examination: Examination;
  readonly losses: Losses;
  readonly jobs: Jobs;
  readonly comparison: Comparison;
  readonly stateReports: StateReports;
  readonly progressNotes: ProgressNotes;
  readonly #start: ClusterStart;
  readonly #services: NodeServices;
  readonly #replicas: Replicas;
  readonly #meta: MetaGroup;
  readonly #own: OwnReplicas;
  readonly #statuses: NodeStatuses;
  readonly #states: StateWatch;
  readonly #scrub: Scrub;
  /** Periodic tasks that run only while this node leads the meta group. */
  readonly #tasks: LeaderTask[];
  readonly #versionTasks: readonly LeaderTask[];
  readonly #ownTasks: LeaderTask[] = [];
  readonly #diskShares: DiskShares;
  readonly #ticker: GroupTicker;
  readonly #follower: PlanFollower;
  readonly #replaced: ReplacedDirectory;
  readonly #rotation: SecretRotation;
  readonly #guard: DiskGuard;
  readonly #moves: DiskMoves;
  #nextQuietMs = 0;

  private constructor(start: ClusterStart, services: NodeServices, meta: MetaGroup, suspects: SuspectReplicas) {
    const { options, self, identity, kv, log } = start;
    const { state } = meta;
    const { disk, clock, logger, metrics, compute, random } = options.ports;
    const { time, peers, transport, files, replicas, membership, replicaHealth, health, absences } = services;
    this.#start = start;
    this.#services = services;
    this.#replicas = replicas;
    this.#meta = meta;
    this.record = start.record;
    this.self = self;
    this.time = time;
    this.peers = peers;
    this.transport = transport;
    this.snapshots = files.snapshots;
    this.rangeLinks = files.rangeLinks;
    this.backupLinks = files.backupLinks;
    this.dataFiles = files.source;
    this.metaState = state;
    membership.follow(state);
    this.coordinator = new Coordinator({ self, options, metaState: state, replicas, peers, replicaHealth, transport });
    const statuses = () => this.clusterStatus();
    const common = { self, options, clock, logger, metrics, coordinator: this.coordinator, state, metaState: state };
    this.metaFreshness = new MetaFreshness({ ...common, peers, replicas });
    this.expiry = new Expiry({ ...common, time });
    this.queries = new NodeQueries({ ...common, transport });
    this.consoleCalls = new ConsoleCalls({ ...common, transport });
    this.data = new DataRouter({
      ...common,
      turns: services.turns,
      schemaOf: (group) => replicas.get(group)?.storage?.schema,
      reader: this.coordinator.reader,
      expiry: this.expiry,
    });
    this.changes = new ClusterChanges({ clock, leaderReads: this.coordinator.leaderReads, data: this.data });
    const trash = this.#createTrash();
    this.trash = trash;
    this.deletions = this.#createDeletions();
    this.addressBook = new AddressBook({ ...common, ...services, nodeUuid: identity.now.nodeUuid });
    this.fence = new Fence({ ...common, identity, membership, peers, transport });
    const host = this.#dataGroupHost(start, services, suspects);
    this.#own = new OwnReplicas({ ...common, log, replicas, peers, host });
    this.#follower = new PlanFollower({ ...common, membership, identity, transport, own: this.#own });
    this.membersTask = new MembersTask({ ...common, replicas, peers });
    const { dataDirectory, scrubRoundMs } = options;
    const isMember = (uuid: string) => memberOf(membership.list, uuid) !== undefined;
    this.#replaced = new ReplacedDirectory({ ...options, disk, clock, logger, metrics, isMember });
    this.#scrub = new Scrub({ disk, clock, logger, metrics, dataDirectory, scrubRoundMs, replicas, health });
    this.progressNotes = new ProgressNotes(common);
    this.subscriptions = new ClusterSubscriptions({ ...common, random, time, changes: this.changes });
    this.#diskShares = new DiskShares({ options, diskWatch: start.diskWatch, metaState: state, replicas });
    this.#guard = new DiskGuard(options, start.syncs);
    this.#moves = this.#createMoves();
    this.#statuses = new NodeStatuses(start, services, this.#scrub, suspects, this.progressNotes, this.#moves, trash);
    const { snapshots, quarantine, fileRepair, repairRate, lostFiles } = files;
    const network = { membership, transport, peers };
    const repair = { ...common, ...network, disk, replicas, replicaHealth, suspects, snapshots, quarantine };
    this.examination = new Examination(repair);
    this.losses = new Losses({ ...repair, lostFiles, statuses });
    this.comparison = new Comparison(repair);
    this.stateReports = new StateReports(repair);
    const jobs = { kv, log, compute, random, dataDirectory, fileRepair, repairRate, reports: this.stateReports };
    this.jobs = new Jobs({ ...repair, ...jobs, compareSoon: () => this.compareSoon() });
    this.#states = new StateWatch({ ...repair, reports: this.stateReports, comparison: this.comparison });
    const tasks = { ...common, peers, absences, time, livenessOf: (id: NodeId) => this.#versionsOf(id), statuses };
    this.#versionTasks = versionTasks(tasks);
    this.#tasks = [...leaderTasks(tasks), ...this.#versionTasks];
    this.#rotation = new SecretRotation({ ...start, ...services, ...common, clusterStatus: statuses });
    this.#ticker = this.#createTicker();
  }

  #createDeletions(): ClusterDeletions {
    const { options, log, disks, diskWatch } = this.#start;
    const { self, metaState, coordinator, time, transport, trash, data, snapshots, peers } = this;
    return new ClusterDeletions({
      self,
      options,
      log,
      disks,
      metaState,
      coordinator,
      time,
      transport,
      trash,
      data,
      snapshots,
      meta: this.#meta,
      replicas: this.#replicas,
      diskLevelOf: (node) => (node === self ? diskWatch.level : peers.diskLevelOf(node)),
      isLogFull: (node) => (node === self ? diskWatch.isLogFull(log) : peers.isLogFull(node)),
    });
  }

  #createMoves(): DiskMoves {
    const { trash } = this;
    const isBeingRepaired = (group: GroupNumber) =>
      this.jobs.isRunningHere || this.#services.replicaHealth.differs(group) || this.snapshots.isReplacing(group);
    return new DiskMoves({ ...this.#start, ...this.#services, trash, guard: this.#guard, isBeingRepaired });
  }

  #createTrash(): Trash {
    const { options, disks, diskWatch } = this.#start;
    const { replicas, replicaHealth } = this.#services;
    const { deletions } = this.metaState;
    const confirmMeta = () => this.coordinator.confirmMeta();
    return new Trash({ ...options.ports, disks, deletions, options, diskWatch, replicas, replicaHealth, confirmMeta });
  }

  #createTicker(): GroupTicker {
    const { options } = this.#start;
    const { peers, transport, health, replicas, membership } = this.#services;
    return new GroupTicker({
      clock: options.ports.clock,
      logger: options.ports.logger,
      peers,
      transport,
      health,
      replicas,
      pace: options,
      others: () => membership.others,
      isInLeaderSite: (node) => membership.isInLeaderSite(node),
      onSilence: (peer, port) => {
        replicas.wake(peer, port);
        this.coordinator.rerouteWrites(peer, port);
      },
      tickGroups: () => this.#tick(),
    });
  }

  /** A lost node never returns, so its release must not hold back the cluster version. */
  #versionsOf(member: NodeId): LivenessReport | undefined {
    const { membership, health, peers } = this.#services;
    return member === this.self || membership.find(member)?.isLost === true
      ? health.liveness()
      : peers.livenessOf(member);
  }

  #dataGroupHost(start: ClusterStart, services: NodeServices, suspects: SuspectReplicas): DataGroupHost {
    const { options } = start;
    const { replicas, time, files, series } = services;
    const { metaState, coordinator } = this;
    return {
      ...groupHost(start, services),
      disks: start.disks,
      time,
      series,
      requestRepair: (group) => files.fileRepair.request(group),
      metaState,
      metaFreshness: this.metaFreshness,
      expired: (hasRoom) => this.expiry.deletable(hasRoom),
      expiredSeries: (fullNodes) => this.expiry.deletableSeries(fullNodes),
      knownFeeds: async () => {
        await coordinator.confirmMeta();
        return metaState.feeds.map(({ id }) => id);
      },
      changeReaders: () => this.changes.readers,
      hasReaders: () => metaState.scheduledQueries.length > 0 || this.changes.readers.length > 0,
      slotsOf: (group) => metaState.table.store().find((one) => one.group === group)?.slots ?? [],
      confirmMeta: () => coordinator.confirmMeta(),
      saveTrash: (header, write) => this.trash.save(header, write),
      makeRoom: (directory, wantedBytes) => this.trash.makeRoom(directory, wantedBytes),
      filesInTrash: (storage) => this.trash.linkedFiles(storage),
      catchUpMeta: () => coordinator.catchUpMetaForWrite(CATCH_UP_MS),
      ensureSeries: (series) => this.data.write({ kind: "ensureSeries", series, existing: "keep" }, undefined),
      indexCache: new IndexCache(options.indexCacheBytes),
      cleaningTurns: new Map(start.disks.directories.map((directory) => [directory, new CleaningTurns()])),
      flushThread: options.ports.flushCompute && new FlushThread(options.ports.flushCompute, options.ports.clock),
      shares: currentShares(
        options,
        () => replicas.dataGroups,
        () => series.sizeBytes,
      ),
      holds: (group) => this.#follower.held.includes(group),
      onSplit: (parts, origin, index) => {
        void suspects.inherit(parts, origin, index);
        this.#follower.adopt(parts);
      },
    };
  }

  /** Compares a replica with the others before its files leave the node, unless an operator has declared it good. */
  async confirmState(group: GroupNumber, timeoutMs: number): Promise<boolean> {
    return (await this.jobs.isCalledGood(group)) || (await this.#states.confirm(group, timeoutMs));
  }

  async #beforeGiving(group: GroupNumber): Promise<void> {
    if (!(await this.jobs.isCalledGood(group))) await this.#states.beforeSnapshot(group);
  }

  /** Opens this node's replicas from disk and connects to the other members. Call `start` to run the periodic timer. */
  static async open(start: ClusterStart): Promise<RunningCluster> {
    // Only requests and ticks call these, and there are none before `cluster` exists.
    const services = createServices(start, {
      confirmState: (group, timeoutMs) => cluster.confirmState(group, timeoutMs),
      beforeGiving: (group) => cluster.#beforeGiving(group),
      withoutDiffering: (group, nodes) => cluster.#states.withoutDiffering(group, nodes),
      makeRoom: (directory, wantedBytes) => cluster.trash.makeRoom(directory, wantedBytes),
      trashFor: (feed, storage, directory) => {
        const { metaState, coordinator, trash } = cluster;
        return trashForArchive({ metaState, coordinator, trash, options: start.options }, feed, storage, directory);
      },
      allowsDamaged: (group) => cluster.jobs.allowsDamaged(group),
    });
    await start.diskWatch.start();
    await services.files.start();
    const meta = await MetaGroup.open(groupHost(start, services));
    services.replicas.add(meta);
    const suspects = await SuspectReplicas.load({
      ...start.options.ports,
      path: `${start.options.dataDirectory}/doubts.json`,
    });
    const cluster: RunningCluster = new RunningCluster(start, services, meta, suspects);
    cluster.whileRunning(new SourceContactsTask(start.options.ports, cluster));
    await cluster.trash.start();
    for (const group of cluster.#follower.held) await cluster.openReplica(group);
    await cluster.jobs.load();
    return cluster;
  }

  get absences(): Absences {
    return this.#services.absences;
  }

  get messageBatches(): MessageBatches {
    return this.#services.messageBatches;
  }

  get sourceContacts(): SourceContacts {
    return this.#services.sourceContacts;
  }

  get syncClientErrors(): SyncClientErrors {
    return this.#services.syncClientErrors;
  }

  get exportPrograms(): ExportPrograms {
    return this.#services.exportPrograms;
  }

  /** The members of the cluster, as far as this node knows. */
  get members(): readonly NodeRecord[] {
    return this.#services.membership.list;
  }

  /** The voters of the meta group, as far as this node knows. */
  get metaVoters(): readonly NodeId[] {
    return this.#replicas.metaVoters;
  }

  /** True if this node has been cut off from the working part of the cluster for the longest election timeout. */
  get isIsolated(): boolean {
    const shape = { nodes: this.members, metaVoters: this.metaVoters, groups: this.metaState.table.groups };
    return isIsolated(this.peers.links, shape, this.#start.options.electionMaxMs);
  }

  /** Whether the node is a former member. */
  isRemoved(node: NodeId): boolean {
    return this.#services.membership.isRemoved(node);
  }

  /** Opens this node's replica of a data group from disk. It catches up in the background. */
  openReplica(group: GroupNumber): Promise<void> {
    return this.#own.open(group);
  }

  /** Closes this node's replica of a data group. Its state stays on disk, and the other replicas continue. */
  closeReplica(group: GroupNumber): Promise<void> {
    return this.#own.close(group);
  }

  /**
   * Moves a replica to another of this node's data directories. Throws at once if the move cannot begin. The promise may
   * be ignored, because a failure is also logged and reported in the node's status.
   */
  moveReplica(group: GroupNumber, directory: string): Promise<void> {
    return this.#moves.move(group, directory);
  }

  whileRunning(task: LeaderTask): void {
    this.#ownTasks.push(task);
  }

  /** Registers a task that ticks while this node leads the meta group. */
  whileLeading(task: LeaderTask): void {
    this.#tasks.push(task);
  }

  /** Starts the periodic timer that drives elections, heartbeats and maintenance. */
  start(): void {
    this.#ticker.start();
    this.#guard.start();
  }

  #tick(): void {
    const nowMs = this.#start.options.ports.clock.monotonicMs();
    if (nowMs < this.#nextQuietMs && this.#replicas.areQuiet) return;
    this.#nextQuietMs = nowMs + QUIET_INTERVAL_MS;
    if (!this.hasMinimumVersion) {
      this.#tickBelowMinimum();
      return;
    }
    this.time.tick();
    this.absences.tick();
    this.metaFreshness.tick();
    this.expiry.tick();
    this.#services.series.tick(this.metaState);
    this.#diskShares.tick();
    this.#services.files.tick();
    this.trash.tick();
    this.#follower.tick();
    this.membersTask.tick();
    this.#states.tick();
    this.#scrub.tick();
    this.#moves.tick();
    this.jobs.task.tick();
    this.addressBook.tick();
    this.fence.task.tick();
    this.#rotation.task.tick();
    this.#replaced.tick();
    this.#start.generations.task.tick();
    this.progressNotes.task.tick();
    this.subscriptions.task.tick();
    for (const task of this.#ownTasks) task.tick();
    for (const replica of this.#replicas) replica.tick();
    if (this.#meta.raft.status().leaderReady) for (const task of this.#tasks) task.tick();
  }

  /** Runs only what the meta group needs to switch the version. Data groups follow a leader, but never campaign. */
  #tickBelowMinimum(): void {
    this.transport.setMembers(this.members);
    this.addressBook.search();
    this.#start.generations.task.tick();
    this.#meta.tick();
    if (this.#meta.raft.status().leaderReady) for (const task of this.#versionTasks) task.tick();
  }

  /** Until this is true, the node must not serve clients, or write to a data group. */
  get hasMinimumVersion(): boolean {
    return this.metaState.clusterVersion >= MIN_CLUSTER_VERSION;
  }

  /** Sets the timeouts and limits for calls that start from now on. */
  changeLimits(limits: Partial<ClusterLimits>): void {
    Object.assign(this.#start.options, limits);
  }

  /** This node's replica of a data group or of the meta group. */
  replica(group: GroupNumber): GroupReplica | undefined {
    return this.#replicas.get(group);
  }

  /** The members of a group that this node leads; see `committedMembers`. */
  membersHere(group: GroupNumber, withinMs: number): Promise<readonly NodeId[]> {
    return committedMembers(this.#replicas.require(group).raft, withinMs);
  }

  /** Makes this node the only voter of a group that has permanently lost its majority. */
  async forceHere(group: GroupNumber, termBefore: number): Promise<void> {
    const { logger } = this.#start.options.ports;
    await this.#replicas.require(group).force(termBefore);
    logger.warn("this node is now the only voter of the group, as requested", { group: groupName(group) });
  }

  /** Starts a group without a survivor again, empty. The plan must already be moving it to this node. */
  async recreateHere(group: GroupNumber): Promise<void> {
    await this.coordinator.confirmMeta();
    await this.#own.recreate(group);
    await this.forceHere(group, 0);
  }

  /** Starts to replace the cluster secret, and returns the id of the new one. The status shows the progress. */
  rotateSecret(): Promise<string> {
    return this.#rotation.start();
  }

  get logBytes(): number {
    return this.#start.log.sizeBytes();
  }

  /** The estimated memory of the series in this node's replicas. */
  get seriesBytes(): number {
    return this.#services.series.sizeBytes;
  }

  clearCaches(): void {
    for (const { storage } of this.#replicas) storage?.clearCache();
  }

  /** Makes this node compare its replicas with the others within seconds. */
  compareSoon(): void {
    this.#states.compareSoon();
  }

  /** Whether any replicas of the group are known to have different states after applying the same log. */
  hasDifference(group: GroupNumber): boolean {
    return this.#states.differing.has(group);
  }

  localStatus(): NodeStatus {
    return this.#statuses.own();
  }

  /** The status of every member, or of `only` some. It is undefined for one that does not respond within 1 s. */
  clusterStatus(only?: readonly NodeId[]): Promise<ReadonlyMap<NodeId, NodeStatus | undefined>> {
    return this.#statuses.all(only);
  }

  localHistory(): NodeHistory {
    return this.#statuses.ownHistory();
  }

  histories(): Promise<ReadonlyMap<NodeId, ReceivedHistory | undefined>> {
    return this.#statuses.histories();
  }

  /**
   * Transfers all of this node's leaderships, so that clients do not notice when it stops. The node accepts none until
   * `undrain` or a restart. Returns when no more can be transferred.
   */
  async drain(): Promise<void> {
    const { ports, electionMaxMs } = this.#start.options;
    this.#services.health.drains = true;
    const leaving = Array.from(this.#replicas, ({ raft }) =>
      leaveLeadership(raft, ports.clock, this.peers, electionMaxMs),
    );
    await Promise.all(leaving);
  }

  /** Lets this node accept leaderships again. */
  undrain(): void {
    this.#services.health.drains = false;
    for (const { raft } of this.#replicas) raft.declineLeadership(false);
  }

  /** Whether a sync on this node has been pending for so long that its leaders step down. */
  get hasHungDisk(): boolean {
    return this.peers.ownDiskHangs(this.#services.health.liveness().oldestPendingSyncMs);
  }

  async close(): Promise<void> {
    const { log, diskWatch } = this.#start;
    this.#own.stop();
    this.#ticker.close();
    diskWatch.stop();
    this.#guard.stop();
    // Aborts work that is waiting for a group, such as a snapshot installation.
    for (const { raft } of this.#replicas) raft.stop(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    // Replicas and snapshots wait for their log appends, which would never finish on a full disk.
    log.endWaitForRoom();
    await this.#moves.close();
    await this.#scrub.close();
    await this.jobs.close();
    await this.#follower.close();
    await this.#own.idle();
    await this.#services.files.close();
    await this.#replaced.close();
    await this.#rotation.task.close();
    await this.#start.generations.task.close();
    this.transport.close();
    await this.#start.timeFile.close();
    for (const replica of this.#replicas.all()) await replica.close();
    await this.#diskShares.close();
    await this.trash.close();
    await log.close();
  }
}

function groupHost({ options, record, self, kv, log, diskWatch }: ClusterStart, services: NodeServices): GroupHost {
  const { turns, transport, peers, replicaHealth, files } = services;
  return {
    options,
    record,
    self,
    kv,
    log,
    diskWatch,
    turns,
    transport,
    peers,
    replicaHealth,
    snapshots: files.snapshots,
  };
}
