import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { StateDigest } from "@ringtide/engine";
import type { SimLogLine } from "../../ports/sim-logger.ts";
import { Violation } from "./violation.ts";

/** A replica that applied the entry at `index` differently from the others. */
export interface Difference {
  readonly node: NodeId;
  readonly group: GroupNumber;
  readonly index: number;
}

const FOUND = "replicas differ, though they have applied the same log";
const UNCOMPARED = "sending a snapshot not compared with a majority of replicas; any divergence is copied too";
const REPLACED = /^the state of a replica (is kept aside|cannot be kept)$/;

/**
 * Tracks the replicas into which a fault has injected a difference. Checks that nodes report no other difference, and
 * that only those replicas discard their state.
 */
export class DifferenceCheck {
  readonly #planted: Difference[] = [];
  /** The difference that has not been repaired yet. */
  #open: Difference | undefined;
  /** The nodes that currently carry the open difference, and the state digests that it produced. */
  readonly #carriers = new Set<NodeId>();
  readonly #wrongDigests = new Set<string>();
  /** Set when a carrier has logged that it sent an unverified snapshot. Only then may the difference spread. */
  #maySpread = false;
  /** Groups in which an operator has named the good node. A lagging replica may then discard its state too. */
  readonly #decided = new Set<string>();
  /** Groups in which an injected difference has spread to all replicas. */
  readonly #overrun = new Set<GroupNumber>();
  /** The groups of `plantSeveral`. */
  readonly #several = new Map<GroupNumber, (node: NodeId) => boolean>();

  /**
   * Announces that any number of a group's replicas will differ. `isWrong` says which do at the moment; the others must
   * still be identical. A correct replica can be outvoted then, so the caller has to check whose state prevails.
   */
  plantSeveral(group: GroupNumber, isWrong: (node: NodeId) => boolean): void {
    this.#several.set(group, isWrong);
  }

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

  /** Call when a node deletes its replica. The difference ends with the last replica that carries it. */
  deleted(node: NodeId, group: GroupNumber): void {
    if (this.#open?.group !== group) return;
    this.#carriers.delete(node);
    if (this.#carriers.size === 0) this.#open = undefined;
  }

  /** Closes the open difference if it has spread to all of these nodes, because no comparison can detect it then. */
  endIfEverywhere(members: readonly NodeId[]): void {
    if (this.#open === undefined || !members.every((node) => this.#carriers.has(node))) return;
    this.#overrun.add(this.#open.group);
    this.#carriers.clear();
    this.#open = undefined;
  }

  get open(): Difference | undefined {
    return this.#open;
  }

  /**
   * True if the group ever had a difference. While one replica differs and another is down, the correct one cannot be
   * determined.
   */
  hadAny(group: GroupNumber): boolean {
    return this.#several.has(group) || this.#planted.some((one) => one.group === group);
  }

  /** True if this replica ever had a difference. A replica that differs twice within a day stays out of service. */
  had(node: NodeId, group: GroupNumber): boolean {
    return this.#several.has(group) || this.#planted.some((one) => one.node === node && one.group === group);
  }

  /**
   * True while the replica has the injected difference, that is, until it agrees with the others at a checkpoint after
   * the entry. `known` returns their digest at an index.
   */
  differs(
    node: NodeId,
    group: GroupNumber,
    digests: readonly StateDigest[],
    known: (index: number) => string | undefined,
  ): boolean {
    const open = this.#open;
    if (this.#overrun.has(group) || this.#several.get(group)?.(node)) return true;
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
    if (this.#several.keys().some((one) => groupName(one) === group)) return;
    const ofGroup = this.#planted.filter((one) => groupName(one.group) === group);
    if (message === UNCOMPARED && this.#open !== undefined && groupName(this.#open.group) === group)
      this.#maySpread ||= this.carries(node);
    if (message === FOUND && ofGroup.length === 0)
      throw new Violation("no difference that was not injected", `${process}: ${JSON.stringify(fields)}`);
    if (REPLACED.test(message) && !this.#decided.has(group) && !ofGroup.some((one) => one.node === node))
      throw new Violation("only a minority replaces itself", `${process}, ${group}, agrees with the majority`);
  }
}
