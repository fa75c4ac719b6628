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

/** What each node reported. Undefined for a node that did not answer. */
export type Statuses = ReadonlyMap<NodeId, NodeStatus | undefined>;

/** The parts that serve clients. */
export interface Serving {
  readonly cluster: RunningCluster;
  readonly sessions: SessionService;
  readonly clock: Clock;
  readonly random: Random;
  readonly config: Config;
  /** Where the values of `config` come from. */
  readonly settings: () => readonly Setting[];
}

/** Number of seeds that a message names. Further seeds are only counted. */
const NAMED_SEEDS = 10;

/** Knows whether the node serves clients, and why not yet. /ready and nodetool show the same reason. */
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

  /** What else the start waits for. Undefined: nothing any more. */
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

  /** The parts that serve clients. NOT_FORMED before they exist. */
  require(): Serving {
    if (this.#serving === undefined) throw this.#notFormed();
    return this.#serving;
  }

  /**
   * Like `require`, for a client that opens a session. Its error, NET_UNREACHABLE, makes the client go on to another
   * node or try again, as if this node were down.
   */
  requireForSession(): Serving {
    if (this.#serving === undefined) throw new RingtideError("NET_UNREACHABLE", this.#notFormed().message);
    return this.#serving;
  }

  get serving(): Serving | undefined {
    return this.#serving;
  }

  /** Why clients should use other nodes for now. Undefined when this node is ready for them. */
  problem(): string | undefined {
    if (this.#isStopping) return "this node is stopping";
    if (this.#serving === undefined) return this.#notFormed().message;
    const { replicas } = this.#serving.cluster.localStatus();
    const behind = replicas.filter(({ serves, stopped }) => !serves && stopped === "").map(({ name }) => name);
    return behind.length === 0 ? undefined : `this node catches up: its replicas of ${behind.join(", ")} are behind`;
  }

  #notFormed(): RingtideError {
    const since = this.#since;
    const reason = this.#reason;
    if (this.#wait === undefined)
      return new RingtideError(
        "NOT_FORMED",
        `this node is starting, since ${since}: ${reason ?? "its log says what it does"}`,
      );
    const heard = this.#wait.heard.map(addressText);
    const missing = this.#wait.missing.map(addressText);
    const waits = `this node waits for the other seeds to form the cluster, since ${since}`;
    const text =
      missing.length === 0
        ? `${waits}: all of them answer, and the first of seed_nodes is about to form it`
        : `${waits}: no answer from ${listed(missing, NAMED_SEEDS)}${heard.length === 0 ? "" : `; heard from ${listed(heard, NAMED_SEEDS)}`}`;
    return new RingtideError("NOT_FORMED", reason === undefined ? text : `${text}; ${reason}`, {
      details: { waiting: { since, missing, heard } },
    });
  }
}
