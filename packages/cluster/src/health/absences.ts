import type { Clock, NodeId } from "@ringtide/common";
import { GROUP_PORTS } from "../base/group-port.ts";
import type { NodeRecord } from "../base/members.ts";
import type { Peers } from "./peers.ts";

interface AbsencesParts {
  readonly self: NodeId;
  readonly members: () => readonly NodeRecord[];
  readonly peers: Pick<Peers, "silentMs" | "livenessOf">;
  readonly options: { readonly electionMaxMs: number; readonly deadNodeAfterMs: number };
  readonly clock: Pick<Clock, "monotonicMs">;
}

const INTERVAL_MS = 500;

/**
 * Measures how long a majority has not heard each member. Every node measures this, so a change of the meta leader does
 * not restart the count, and no leader relies on time that it has not observed itself.
 *
 * Dead and lost nodes count neither toward the majority nor as silent, so a cluster can lose nodes one after the other.
 */
export class Absences {
  readonly #parts: AbsencesParts;
  #absentMs: ReadonlyMap<NodeId, number> = new Map();
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AbsencesParts) {
    this.#parts = parts;
  }

  tick(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#lastMs < INTERVAL_MS) return;
    // This node did not listen while it was paused.
    const listenedMs = Math.min(nowMs - this.#lastMs, 2 * INTERVAL_MS);
    this.#lastMs = nowMs;
    // The count stops without being reset, or a node that keeps restarting would prevent the replacement of another.
    if (this.areTooManySilent) {
      this.#absentMs = new Map([...this.#absentMs].filter(([node]) => this.isSilent(node)));
      return;
    }
    const absentMs = new Map<NodeId, number>();
    for (const { id } of this.#parts.members()) {
      const verdict = this.isSilent(id) ? this.#majorityVerdict(id) : "heard";
      if (verdict === "heard") continue;
      absentMs.set(id, (this.#absentMs.get(id) ?? 0) + (verdict === "unheard" ? listenedMs : 0));
    }
    this.#absentMs = absentMs;
  }

  /** The time until the node counts as dead, if it stays silent. Infinity if dead_node_after_ms is 0. */
  remainingMs(node: NodeId): number {
    const { deadNodeAfterMs } = this.#parts.options;
    if (deadNodeAfterMs === 0) return Number.POSITIVE_INFINITY;
    return Math.max(0, deadNodeAfterMs - (this.#absentMs.get(node) ?? 0));
  }

  /** Whether this node has not heard the other one for the longest election timeout. */
  isSilent(node: NodeId): boolean {
    const { peers, options } = this.#parts;
    return peers.silentMs(node) >= options.electionMaxMs;
  }

  /** Whether neither this node nor a majority hears the node. */
  isAbsent(node: NodeId): boolean {
    return this.isSilent(node) && this.#majorityVerdict(node) === "unheard";
  }

  /** Whether this node and a majority hear the node. Just after this node's start, no node is silent or present. */
  isPresent(node: NodeId): boolean {
    const { self, peers } = this.#parts;
    if (node === self) return true;
    return peers.livenessOf(node) !== undefined && !this.isSilent(node) && this.#majorityVerdict(node) === "heard";
  }

  /** More than a third is more likely a network fault than dead machines, and the rest may not have room for the data. */
  get areTooManySilent(): boolean {
    const counted = this.#counted;
    return counted.filter((node) => this.isSilent(node)).length * 3 > counted.length;
  }

  get #counted(): readonly NodeId[] {
    return this.#parts.members().flatMap(({ id, isDead, isLost }) => (isDead || isLost ? [] : [id]));
  }

  #majorityVerdict(node: NodeId): "heard" | "unheard" | undefined {
    const reports = this.#counted.map((observer) => this.#hears(observer, node));
    if (reports.filter((hears) => hears === false).length * 2 > reports.length) return "unheard";
    return reports.filter((hears) => hears === true).length * 2 >= reports.length ? "heard" : undefined;
  }

  /** Undefined without a current report from the observer. */
  #hears(observer: NodeId, node: NodeId): boolean | undefined {
    const { self, peers } = this.#parts;
    if (observer === self) return !this.isSilent(node);
    const links = this.isSilent(observer) ? undefined : peers.livenessOf(observer)?.links;
    return links && GROUP_PORTS.some((port) => !links[port].unheard.includes(node));
  }
}
