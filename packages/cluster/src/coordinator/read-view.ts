import {
  AUTOGEN,
  type Deadline,
  type GroupNumber,
  type PathPattern,
  type PolicyDatabase,
  plainNode,
  type ReadMessage,
  type RetentionPolicy,
  type SentFragment,
  slotOf,
} from "@ringtide/common";
import type { Expired } from "@ringtide/engine";
import type { PartitionTable } from "../meta/partition-table.ts";
import type { MetaState } from "../meta/state.ts";
import type { Consistency, FragmentOptions, GroupReader, OnServed } from "./group-reader.ts";

export interface ReadOptions {
  readonly consistency: Consistency;
  /** Deadline of the whole query. */
  readonly deadline: Deadline;
  readonly signal: AbortSignal;
  /** Called for each group with the kind of replica that served it. */
  readonly onServed: OnServed;
  /** The series that the query may see; it behaves as if no others existed. Undefined means all. */
  readonly visible: VisiblePart | undefined;
  /** Also reads the points that the TTL hides, as far as expiry has not deleted them yet. */
  readonly showsExpired?: boolean | undefined;
  /** See FragmentOptions. */
  readonly query?: number;
}

export interface VisiblePart {
  /** The series at and below these paths. */
  readonly paths: readonly string[];
  hasStorageGroup(path: string): boolean;
}

/** Returns the expiry cutoffs that concern these patterns, all as of the same moment. */
export type HiddenPoints = (patterns: readonly string[]) => readonly Expired[];

interface ReadViewParts {
  readonly metaState: MetaState;
  readonly reader: Pick<GroupReader, "read" | "readsHere">;
  /** The expired points, which count as deleted for the duration of the query. */
  readonly expired: HiddenPoints;
  /** Calls `ask` with a new view, and again if a group splits meanwhile. */
  readonly askLater: <T>(ask: (view: ReadView) => Promise<T>) => Promise<T>;
}

/** One query's view of the cluster, based on the partition table at the time the view was created. */
export class ReadView {
  readonly visible: readonly string[] | undefined;
  readonly #parts: ReadViewParts;
  readonly #how: ReadOptions;
  readonly #table: PartitionTable;

  constructor(parts: ReadViewParts, how: ReadOptions) {
    this.visible = how.visible?.paths;
    this.#parts = parts;
    this.#how = how;
    this.#table = parts.metaState.table;
  }

  /** Returns the groups that can hold matching devices: one per exact device, or all if any pattern has a wildcard. */
  groupsOf(devices: readonly PathPattern[]): readonly GroupNumber[] {
    if (!devices.every((device) => device.isExact)) return this.#table.groups.map(({ group }) => group);
    const { slotStrategy } = this.#parts.metaState.formation;
    return [...new Set(devices.map(({ text }) => this.#table.groupOfSlot(slotOf(text, slotStrategy))))];
  }

  /**
   * Runs a fragment on one replica of the group. Fails with SLOT_NOT_OWNED if the group has split since this view was
   * created. See FragmentOptions for continuing after a failure.
   */
  run(
    group: GroupNumber,
    fragment: SentFragment,
    options: Pick<FragmentOptions, "deadline" | "signal" | "damage" | "resumes">,
  ): AsyncIterable<ReadMessage> {
    const { consistency, onServed, query = 0 } = this.#how;
    const epoch = this.#table.plan(group)?.epoch ?? 0;
    const { deadline, signal, damage, resumes } = options;
    const how = { deadline, signal, damage, resumes, consistency, onServed, epoch, query };
    return this.#parts.reader.read(group, fragment, how);
  }

  /** For reads that a query makes after it has started: `ask` gets a current view. */
  askLater<T>(ask: (view: ReadView) => Promise<T>): Promise<T> {
    return this.#parts.askLater(ask);
  }

  /** True when `run` would most likely use a replica on this node. */
  isLocal(group: GroupNumber): boolean {
    return this.#parts.reader.readsHere(group, this.#how.consistency);
  }

  storageGroups(near = "root"): readonly string[] {
    const { visible } = this.#how;
    return this.#parts.metaState.storageGroupsNear(near).filter((group) => visible?.hasStorageGroup(group) ?? true);
  }

  databases(name: string | undefined): readonly PolicyDatabase[] {
    const { databases } = this.#parts.metaState;
    const { visible } = this.#how;
    const all = name === undefined ? databases.list() : [databases.find(name)].filter((one) => one !== undefined);
    return visible === undefined ? all : all.flatMap((database) => visiblePartOf(database, visible) ?? []);
  }

  expired(patterns: readonly string[]): readonly Expired[] {
    return this.#how.showsExpired === true ? [] : this.#parts.expired(patterns);
  }

  ttlMsOf(device: string): number | undefined {
    return this.#parts.metaState.ttlMsOf(device);
  }
}

/** Whoever sees a database also sees the name `autogen`, as in release 0.4.0. */
function visiblePartOf(database: PolicyDatabase, visible: VisiblePart): PolicyDatabase | undefined {
  const isVisible = (path: string): boolean => visible.hasStorageGroup(path);
  const policies = database.policies.flatMap((policy): RetentionPolicy[] => {
    const storageGroups = policy.storageGroups.filter(isVisible);
    if (storageGroups.length > 0) return [{ ...policy, storageGroups, paths: policy.paths.filter(isVisible) }];
    return policy.name === AUTOGEN ? [{ ...policy, storageGroups, paths: [], ttlMs: undefined }] : [];
  });
  const isEmpty = database.policies.every(({ paths }) => paths.length === 0);
  const isShown = isEmpty
    ? isVisible(`root.${plainNode(database.name)}`)
    : policies.some(({ paths }) => paths.length > 0);
  return isShown ? { ...database, policies } : undefined;
}
