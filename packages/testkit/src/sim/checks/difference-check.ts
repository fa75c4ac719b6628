import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { StateDigest } from "@ringtide/engine";
import type { SimLogLine } from "../../ports/sim-logger.ts";
import { Violation } from "./violation.ts";

/** A replica that has applied the entry at `index` in another way than the others. */
export interface Difference {
  readonly node: NodeId;
  readonly group: GroupNumber;
  readonly index: number;
}

const FOUND = "replicas differ, though they have applied the same log";
const UNCOMPARED = "a snapshot goes out that no majority could compare";
const REPLACED = /^the state of a replica (is kept aside|cannot be kept)$/;

/**
 * Knows in which replicas a fault has planted a difference. Nodes may find no other replica to differ, and only such a
 * replica may give up its state.
 */
export class DifferenceCheck {
  readonly #planted: Difference[] = [];
  /** The one that does not have the state of the others yet. */
  #open: Difference | undefined;
  /** The nodes that have it now, and the state digests that they had with it. */
  readonly #carriers = new Set<NodeId>();
  readonly #wrongDigests = new Set<string>();
  /** A carrier has said that it gave a snapshot while nobody could compare. Only then may others get the difference. */
  #maySpread = false;
  /** Groups for which a person has said who is right. A replica that is far behind may then give up its state too. */
  readonly #decided = new Set<string>();
  /** Groups whose replicas all have a planted difference. */
  readonly #overrun = new Set<GroupNumber>();

  plant(difference: Difference): void {
    this.#planted.push(difference);
    this.#open = difference;
    this.#carriers.add(difference.node);
    this.#wrongDigests.clear();
    this.#maySpread = false;
  }

  /** True while the replica on this node has the open difference. */
  carries(node: NodeId): boolean {
    return this.#carriers.has(node);
  }

  decide(group: GroupNumber): void {
    this.#decided.add(groupName(group));
  }

  /** Ends the open difference if it has spread to all of these nodes. Nothing is left that could tell. */
  endIfEverywhere(members: readonly NodeId[]): void {
    if (this.#open === undefined || !members.every((node) => this.#carriers.has(node))) return;
    this.#overrun.add(this.#open.group);
    this.#carriers.clear();
    this.#open = undefined;
  }

  get open(): Difference | undefined {
    return this.#open;
  }

  /** While one replica of a group differs, and another one is away, nobody can say which of the others is right. */
  hadAny(group: GroupNumber): boolean {
    return this.#planted.some((one) => one.group === group);
  }

  /** A replica that has differed once, and does so again within a day, would stay out of service. */
  had(node: NodeId, group: GroupNumber): boolean {
    return this.#planted.some((one) => one.node === node && one.group === group);
  }

  /**
   * True while the replica has the planted difference. That is over when it agrees with the others at a checkpoint behind
   * the entry. `known` gives their digest at an index.
   */
  differs(
    node: NodeId,
    group: GroupNumber,
    digests: readonly StateDigest[],
    known: (index: number) => string | undefined,
  ): boolean {
    const open = this.#open;
    if (this.#overrun.has(group)) return true;
    if (open?.group !== group) return false;
    const behind = digests.filter(({ index }) => index >= open.index);
    if (behind.some(({ index, digest }) => digest === known(index))) this.#carriers.delete(node);
    else if (this.#maySpread && !this.carries(node) && behind.some(({ digest }) => this.#wrongDigests.has(digest))) {
      this.#carriers.add(node);
      this.#planted.push({ ...open, node });
    }
    if (this.#carriers.size === 0) this.#open = undefined;
    if (!this.carries(node)) return false;
    for (const { digest } of behind) this.#wrongDigests.add(digest);
    return true;
  }

  /** Checks what a node logs. */
  look({ process, message, fields }: SimLogLine, node: NodeId): void {
    const group = String(fields["group"]);
    const ofGroup = this.#planted.filter((one) => groupName(one.group) === group);
    if (message === UNCOMPARED && this.#open !== undefined && groupName(this.#open.group) === group)
      this.#maySpread ||= this.carries(node);
    if (message === FOUND && ofGroup.length === 0)
      throw new Violation("no difference that was not planted", `${process}: ${JSON.stringify(fields)}`);
    if (REPLACED.test(message) && !this.#decided.has(group) && !ofGroup.some((one) => one.node === node))
      throw new Violation("only a minority replaces itself", `${process}, ${group}, agrees with the majority`);
  }
}
