import { asRingtideError, type NodeId } from "@ringtide/common";
import type { AppliedMark, SlotRun } from "@ringtide/engine";
import { folderName } from "../hard-links/trash.ts";
import type { MetaState } from "../meta/state.ts";
import type { ListedFolder, TrashCalls } from "./trash-calls.ts";

/** A trash folder with the nodes that have a copy of it. */
export interface KnownFolder {
  readonly name: string;
  /** The log index of its checkpoint. Splits keep log indexes, so it orders all folders that share a slot. */
  readonly index: number;
  readonly slots: readonly SlotRun[];
  /** Only those of listed deletions. */
  readonly marks: readonly AppliedMark[];
  readonly isPending: boolean;
  readonly nodes: NodeId[];
}

/** The trash of all nodes that respond. */
export class Inventory {
  /** Why each of the other nodes did not. */
  readonly absent = new Map<NodeId, string>();
  readonly #metaState: MetaState;
  /** A group that has never split does not store its slots. */
  readonly #formedSlots: ReadonlyMap<number, readonly SlotRun[]>;
  readonly #byName = new Map<string, KnownFolder>();
  readonly #byNumber = new Map<number, KnownFolder[]>();

  private constructor(metaState: MetaState) {
    this.#metaState = metaState;
    this.#formedSlots = new Map(metaState.plan.formed.store().map(({ group, slots }) => [group, slots]));
  }

  static async collect(metaState: MetaState, calls: TrashCalls, signal: AbortSignal): Promise<Inventory> {
    const inventory = new Inventory(metaState);
    const ask = async (node: NodeId): Promise<void> => {
      try {
        for await (const folder of calls.list(node, signal)) inventory.#add(node, folder);
      } catch (error) {
        inventory.absent.set(node, asRingtideError(error).message);
      }
    };
    await Promise.all(metaState.members.map(({ id }) => ask(id)));
    signal.throwIfAborted();
    return inventory;
  }

  #add(node: NodeId, listed: ListedFolder): void {
    const { deletions } = this.#metaState;
    const { group, index, isPending } = listed;
    // Replicas with the same last deletion may have saved different numbers of earlier ones.
    const name = isPending ? `${folderName(listed)}-${listed.marks.length}` : folderName(listed);
    const known = this.#byName.get(name);
    if (known !== undefined) {
      known.nodes.push(node);
      return;
    }
    const marks = listed.marks.filter((mark) => deletions.find(mark.number)?.name === mark.name);
    const slots = listed.slots ?? this.#formedSlots.get(group) ?? [];
    const folder = { name, index, slots, marks, isPending, nodes: [node] };
    this.#byName.set(name, folder);
    for (const { number } of marks) {
      const others = this.#byNumber.get(number);
      if (others === undefined) this.#byNumber.set(number, [folder]);
      else others.push(folder);
    }
  }

  get folders(): readonly KnownFolder[] {
    return Array.from(this.#byName.values());
  }

  /** Returns the slots for which no usable folder has the deletion. Nobody knows what it removed there. */
  missingSlots(number: number, isUsable: (folder: KnownFolder) => boolean): readonly SlotRun[] {
    const present = (this.#byNumber.get(number) ?? []).filter(isUsable).flatMap(({ slots }) => slots);
    const { slotCount } = this.#metaState.formation.slotStrategy;
    const missing: SlotRun[] = [];
    let next = 0;
    for (const [from, to] of present.sort((a, b) => a[0] - b[0])) {
      if (from > next) missing.push([next, from]);
      next = Math.max(next, to);
    }
    return next < slotCount ? [...missing, [next, slotCount]] : missing;
  }

  /** Explains missing slots. */
  get reason(): string {
    const other = "the trash was released for lack of disk space, or the deletion did not reach every group";
    return this.absent.size === 0 ? other : `no answer from node ${Array.from(this.absent.keys()).join(", ")}`;
  }
}

export function shareSlots(some: readonly SlotRun[], others: readonly SlotRun[]): boolean {
  return some.some(([from, to]) => others.some((other) => other[0] < to && other[1] > from));
}

export function countSlots(runs: readonly SlotRun[]): number {
  return runs.reduce((sum, [from, to]) => sum + to - from, 0);
}
