import { type Deadline, type GroupNumber, type PathPattern, slotOf, ttlFinder } from "@ringtide/common";
import type { Expired } from "@ringtide/engine";
import type { PartitionTable } from "../meta/partition-table.ts";
import type { MetaState } from "../meta/state.ts";
import type { Consistency, FragmentOptions, GroupReader, OnServed } from "./group-reader.ts";

/** How a query reads. */
export interface ReadOptions {
  readonly consistency: Consistency;
  /** Deadline of the whole query. */
  readonly deadline: Deadline;
  readonly signal: AbortSignal;
  /** Called for each group, with the place where it answered. */
  readonly onServed: OnServed;
  /** What the query may see: it answers as if there was nothing else. Undefined: everything. */
  readonly visible: VisiblePart | undefined;
}

/** A part of all series. */
interface VisiblePart {
  /** The series at and below these paths. */
  readonly paths: readonly string[];
  hasStorageGroup(path: string): boolean;
}

interface ReadViewParts {
  readonly metaState: MetaState;
  readonly reader: Pick<GroupReader, "read" | "readsHere">;
  /** Points that count as deleted, for as long as the query runs. */
  readonly expired: readonly Expired[];
  /** Asks again, with a new view, when a group has split meanwhile. */
  readonly askLater: <T>(ask: (view: ReadView) => Promise<T>) => Promise<T>;
}

/** The cluster as one query sees it. It has the groups of the moment at which it was made. */
export class ReadView {
  readonly clusterVersion: number;
  readonly visible: readonly string[] | undefined;
  readonly #parts: ReadViewParts;
  readonly #how: ReadOptions;
  readonly #table: PartitionTable;
  #ttlMsOf: ((device: string) => number | undefined) | undefined;

  constructor(parts: ReadViewParts, how: ReadOptions) {
    this.clusterVersion = parts.metaState.clusterVersion;
    this.visible = how.visible?.paths;
    this.#parts = parts;
    this.#how = how;
    this.#table = parts.metaState.table;
  }

  /**
   * The groups that can hold devices of the patterns: one group for each exact device, all groups for anything with a
   * wildcard.
   */
  groupsOf(devices: readonly PathPattern[]): readonly GroupNumber[] {
    if (!devices.every((device) => device.isExact)) return this.#table.groups.map(({ group }) => group);
    const { slotStrategy } = this.#parts.metaState.formation;
    return [...new Set(devices.map(({ text }) => this.#table.groupOfSlot(slotOf(text, slotStrategy))))];
  }

  /**
   * Runs a fragment at one replica of the group. SLOT_NOT_OWNED when the group has split since this view was made. After
   * DISK_CORRUPT, `run` may be called again with all such errors so far: see FragmentOptions.
   */
  run(
    group: GroupNumber,
    fragment: Uint8Array,
    { deadline, signal, damage }: Pick<FragmentOptions, "deadline" | "signal" | "damage">,
  ): AsyncIterable<Uint8Array> {
    const { consistency, onServed } = this.#how;
    const epoch = this.#table.plan(group)?.epoch ?? 0;
    return this.#parts.reader.read(group, fragment, { consistency, deadline, signal, damage, onServed, epoch });
  }

  /** For what a query asks after it has begun: `ask` gets the cluster as it is then. */
  askLater<T>(ask: (view: ReadView) => Promise<T>): Promise<T> {
    return this.#parts.askLater(ask);
  }

  /** True when `run` would most likely ask a replica on this node. */
  isLocal(group: GroupNumber): boolean {
    return this.#parts.reader.readsHere(group, this.#how.consistency);
  }

  storageGroups(): readonly string[] {
    const { visible } = this.#how;
    return this.#parts.metaState.storageGroups.filter((group) => visible?.hasStorageGroup(group) ?? true);
  }

  expired(): readonly Expired[] {
    return this.#parts.expired;
  }

  ttlMsOf(device: string): number | undefined {
    this.#ttlMsOf ??= ttlFinder(this.#parts.metaState.ttls);
    return this.#ttlMsOf(device);
  }
}
