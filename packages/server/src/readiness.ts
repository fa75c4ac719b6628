import { addressText, type NodeStatus, type RunningCluster, type SeedWait } from "@ringtide/cluster";
import {
  type Clock,
  type Config,
  listed,
  type NodeId,
  type Random,
  RingtideError,
  type Setting,
} from "@ringtide/common";
import type { SessionService } from "@ringtide/session";

/** The status that each node reported, or undefined if it did not respond. */
export type Statuses = ReadonlyMap<NodeId, NodeStatus | undefined>;

/** The parts that serve clients. */
export interface Serving {
  readonly cluster: RunningCluster;
  readonly sessions: SessionService;
  readonly clock: Clock;
  readonly random: Random;
  readonly config: Config;
  /** The source of each value in `config`. */
  readonly settings: () => readonly Setting[];
  /** Returns why writes at this node would fail, if there is a reason. */
  readonly writeProblem: () => string | undefined;
}

/** The maximum number of seeds that a message lists. The rest are only counted. */
const NAMED_SEEDS = 10;

/** Tracks whether the node serves clients and, if not, why. /ready and nodetool show the same reason. */
export class Readiness {
  readonly #since: string;
  #wait: SeedWait | undefined;
  #reason: string | undefined;
  #serving: Serving | undefined;
  #isStopping = false;

  constructor(clock: Clock) {
    this.#since = new Date(clock.wallMs()).toISOString();
  }

  waitsFor(wait: SeedWait | undefined): void {
    this.#wait = wait;
  }

  /** Sets what else the start is waiting for, or clears it with undefined. */
  waitsBecause(reason: string | undefined): void {
    this.#reason = reason;
  }

  /** Call when the cluster has formed and this node is a member. */
  serves(serving: Serving): void {
    this.#serving = serving;
  }

  stops(): void {
    this.#isStopping = true;
  }

  /** Returns the parts that serve clients. Throws NOT_FORMED until they exist. */
  require(): Serving {
    if (this.#serving === undefined) throw this.#notFormed();
    return this.#serving;
  }

  /**
   * Like `require`, for a client that opens a session. It throws NET_UNREACHABLE, which makes the client retry or try
   * another node, as if this one were down.
   */
  requireForSession(): Serving {
    if (this.#serving === undefined) throw new RingtideError("NET_UNREACHABLE", this.#notFormed().message);
    return this.#serving;
  }

  get serving(): Serving | undefined {
    return this.#serving;
  }

  /** Returns why clients should use other nodes for now, or undefined if this node is ready. */
  problem(): string | undefined {
    if (this.#isStopping) return "this node is stopping";
    if (this.#serving === undefined) return this.#notFormed().message;
    const { cluster } = this.#serving;
    // Replicas that are moving in or out serve no client. After a node has died, all others receive some at once.
    const replicas = cluster
      .localStatus()
      .replicas.filter(({ group }) => cluster.metaState.table.plan(group)?.members.includes(cluster.self) !== false);
    const behind = replicas.filter(({ serves, stopped }) => !serves && stopped === "").map(({ name }) => name);
    return behind.length === 0
      ? undefined
      : `this node is catching up: its replicas of ${behind.join(", ")} are behind`;
  }

  /** Returns why writers should use other nodes for now. A node that is catching up can still forward writes. */
  writeProblem(): string | undefined {
    const reason = this.#isStopping || this.#serving === undefined ? this.problem() : this.#serving.writeProblem();
    return reason === undefined ? undefined : `not ready for writes: ${reason}`;
  }

  #notFormed(): RingtideError {
    const since = this.#since;
    const reason = this.#reason;
    if (this.#wait === undefined)
      return new RingtideError(
        "NOT_FORMED",
        `this node is starting (since ${since}): ${reason ?? "see its log for progress"}`,
      );
    const heard = this.#wait.heard.map(addressText);
    const missing = this.#wait.missing.map(addressText);
    const waits = `this node is waiting for the other seeds to form the cluster (since ${since})`;
    const text =
      missing.length === 0
        ? `${waits}: all seeds respond, and the first node in seed_nodes is about to form it`
        : `${waits}: no response from ${listed(missing, NAMED_SEEDS)}${heard.length === 0 ? "" : `; heard from ${listed(heard, NAMED_SEEDS)}`}`;
    return new RingtideError("NOT_FORMED", reason === undefined ? text : `${text}; ${reason}`, {
      details: { waiting: { since, missing, heard } },
    });
  }
}
