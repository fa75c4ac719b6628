import { assert, dataGroup, type GroupNumber, type NodeId, RingtideError } from "@ringtide/common";
import { type KnownSplit, ownsSlot, type SlotRun } from "@ringtide/engine";
import { type DataGroupPlan, type FormationRecord, holdersOf, type StoredGroup } from "../base/members.ts";

/** Divides ranges of slots into at most `count` parts of about equal size. */
function divide(runs: readonly SlotRun[], count: number): readonly (readonly SlotRun[])[] {
  const total = runs.reduce((sum, [from, to]) => sum + to - from, 0);
  const parts: SlotRun[][] = [];
  let seen = 0;
  for (const [from, to] of runs)
    for (let at = from; at < to; ) {
      const part = Math.floor((seen * count) / total);
      const end = Math.min(to, at + Math.ceil(((part + 1) * total) / count) - seen);
      const known = parts[part];
      if (known === undefined) parts.push([[at, end]]);
      else known.push([at, end]);
      seen += end - at;
      at = end;
    }
  return parts;
}

/** Maps slots to data groups, and data groups to nodes. It is immutable, and the same on all nodes. */
export class PartitionTable {
  /** Ordered by group number. */
  readonly groups: readonly DataGroupPlan[];
  /** slots[i] is the group that owns slot i. */
  readonly slots: Uint32Array;
  /** The groups with a planned split, in the order in which they split. */
  readonly splitting: readonly DataGroupPlan[];
  readonly #byGroup: ReadonlyMap<GroupNumber, DataGroupPlan>;
  #stored: readonly StoredGroup[] | undefined;
  #slotCounts: Map<GroupNumber, number> | undefined;

  constructor(groups: readonly DataGroupPlan[], slots: Uint32Array) {
    this.groups = groups.toSorted((a, b) => a.group - b.group);
    this.slots = slots;
    this.splitting = this.groups.filter(({ parts }) => parts !== undefined);
    this.#byGroup = new Map(groups.map((plan) => [plan.group, plan]));
    for (const group of slots) assert(this.#byGroup.has(group), `slot owned by unknown group ${group}`);
  }

  /**
   * Builds a new cluster's table. Every node is the header of `groupsPerHeader` groups, whose members are `replicas`
   * consecutive nodes on the ring (the nodes ordered by id). The groups' slot counts differ by at most one. A restored
   * cluster starts with the groups of its backup instead.
   */
  static formed({ members, replicas, groupsPerHeader, slotStrategy, restored }: FormationRecord): PartitionTable {
    if (restored !== undefined) return PartitionTable.restore(restored.groups, slotStrategy.slotCount);
    const ring = members.map(({ id }) => id).sort((a, b) => a - b);
    assert(ring.length >= 1, "a partition table needs a node");
    const copies = Math.min(replicas, ring.length);
    const groups = ring.flatMap((home, position) => {
      const holders = Array.from({ length: copies }, (_, step) => ring[(position + step) % ring.length] as NodeId);
      return Array.from({ length: groupsPerHeader }, (_, k) => ({ group: dataGroup(home, k), home, members: holders }));
    });
    const { slotCount } = slotStrategy;
    const slots = Uint32Array.from({ length: slotCount }, (_, slot) => {
      return (groups[Math.floor((slot * groups.length) / slotCount)] as DataGroupPlan).group;
    });
    return new PartitionTable(groups, slots);
  }

  static restore(stored: readonly StoredGroup[], slotCount: number): PartitionTable {
    const slots = new Uint32Array(slotCount);
    for (const { group, slots: runs } of stored) for (const [from, to] of runs) slots.fill(group, from, to);
    return new PartitionTable(
      stored.map(({ slots: _, ...plan }) => plan),
      slots,
    );
  }

  store(): readonly StoredGroup[] {
    this.#stored ??= this.#withSlots();
    return this.#stored;
  }

  #withSlots(): readonly StoredGroup[] {
    const runs = new Map<GroupNumber, [number, number][]>(this.groups.map(({ group }) => [group, []]));
    this.slots.forEach((group, slot) => {
      const last = runs.get(group)?.at(-1);
      if (last?.[1] === slot) last[1] = slot + 1;
      else runs.get(group)?.push([slot, slot + 1]);
    });
    return this.groups.map((plan) => ({ ...plan, slots: runs.get(plan.group) ?? [] }));
  }

  groupOfSlot(slot: number): GroupNumber {
    const group = this.slots[slot];
    if (group === undefined) throw new RingtideError("INTERNAL", `slot ${slot} does not exist`);
    return group;
  }

  /** Returns undefined for a group that is not in the table. */
  plan(group: GroupNumber): DataGroupPlan | undefined {
    return this.#byGroup.get(group);
  }

  /** Returns the groups that this one descends from, nearest first, with the log index of each split. */
  originsOf(group: GroupNumber): readonly NonNullable<DataGroupPlan["origin"]>[] {
    const origins: NonNullable<DataGroupPlan["origin"]>[] = [];
    for (let origin = this.plan(group)?.origin; origin !== undefined; origin = this.plan(origin.group)?.origin)
      origins.push(origin);
    return origins;
  }

  /**
   * Returns the splits of a group, and those of its ancestors up to the split that it descends from. `epoch` is a
   * split's log index, and `parts` are the groups that it created.
   */
  splitsOf(group: GroupNumber): readonly KnownSplit[] {
    return [{ group, index: Number.POSITIVE_INFINITY }, ...this.originsOf(group)].flatMap(
      ({ group: from, index: last }) => {
        const made = this.groups.flatMap(({ group: part, origin }) =>
          origin?.group === from && origin.index <= last ? [{ part, index: origin.index }] : [],
        );
        const splits = Map.groupBy(made, ({ index }) => index);
        return Array.from(splits, ([epoch, some]) => ({ group: from, epoch, parts: some.map(({ part }) => part) }));
      },
    );
  }

  /** Returns the group whose planned split creates this one, as long as the table does not have it yet. */
  #parentOf(group: GroupNumber): DataGroupPlan | undefined {
    return this.groups.find(({ parts }) => parts?.some((part) => part.group === group));
  }

  /** Returns the preferred leader of a group, or 0 if there is none. */
  homeOf(group: GroupNumber): NodeId {
    return (this.#byGroup.get(group) ?? this.#parentOf(group))?.home ?? 0;
  }

  /**
   * Returns the nodes that have a replica of the group or are about to receive one. Empty for an unknown group, which
   * may come from a split that this node has not learned of yet.
   */
  holdersOf(group: GroupNumber): readonly NodeId[] {
    const plan = this.#byGroup.get(group) ?? this.#parentOf(group);
    return plan === undefined ? [] : holdersOf(plan);
  }

  with(changed: DataGroupPlan): PartitionTable {
    const groups = this.groups.map((plan) => (plan.group === changed.group ? changed : plan));
    return new PartitionTable(groups, this.slots);
  }

  /** Plans that every group splits into `count` parts. The new groups are numbered from `first` on. */
  planSplit(count: number, first: GroupNumber): PartitionTable {
    let next = first;
    const groups = this.store().map(({ slots, ...plan }) => {
      const divided = divide(slots, count);
      const parts = divided.map((runs, i) => ({ group: i === 0 ? plan.group : next++, slots: runs }));
      return parts.length < 2 ? plan : { ...plan, parts };
    });
    return new PartitionTable(groups, this.slots);
  }

  /**
   * Returns the table after a group has reported that it split at `index` and now has `slots`. Returns undefined if the
   * table already reflects that, or if the slots do not match it.
   */
  afterSplit(group: GroupNumber, index: number, slots: readonly SlotRun[]): PartitionTable | undefined {
    const plan = this.#byGroup.get(group);
    if (plan === undefined || index <= (plan.epoch ?? 0)) return undefined;
    if (JSON.stringify(this.plannedSlots(group)) === JSON.stringify(slots)) return this.split(group, index);
    // The group has repeated its last split, and kept its slots.
    const isKept = this.slots.every((owner, slot) => (owner === group) === ownsSlot(slots, slot));
    return isKept ? this.with({ ...plan, epoch: index }) : undefined;
  }

  /** Returns the slots that a group keeps in its planned split, or undefined if none is planned. */
  plannedSlots(group: GroupNumber): readonly SlotRun[] | undefined {
    return this.#byGroup.get(group)?.parts?.find((part) => part.group === group)?.slots;
  }

  /** Returns the table after the group's planned split at `index`. The parts have the same replicas. */
  split(group: GroupNumber, index: number): PartitionTable {
    const { parts = [], ...plan } = this.#byGroup.get(group) as DataGroupPlan;
    const slots = this.slots.slice();
    const made = parts.map((part) => {
      for (const [from, to] of part.slots) slots.fill(part.group, from, to);
      const origin = part.group === group ? plan.origin : { group, index, members: plan.members };
      return { ...plan, group: part.group, epoch: index, ...(origin && { origin }) };
    });
    return new PartitionTable([...this.groups.filter((other) => other.group !== group), ...made], slots);
  }

  /** Returns the groups that now own the slots that `group` owned in an earlier table. */
  heirsOf(group: GroupNumber, earlier: PartitionTable): readonly GroupNumber[] {
    return [...new Set(this.slots.filter((_, slot) => earlier.slots[slot] === group))];
  }

  slotsOf(group: GroupNumber): number {
    if (this.#slotCounts === undefined) {
      this.#slotCounts = new Map();
      for (const owner of this.slots) this.#slotCounts.set(owner, (this.#slotCounts.get(owner) ?? 0) + 1);
    }
    return this.#slotCounts.get(group) ?? 0;
  }
}
