import {
  asRingtideError,
  type Clock,
  type Deadline,
  drive,
  type GroupNumber,
  groupName,
  hasCode,
  msText,
  type NodeId,
  RingtideError,
  type Steps,
  sleep,
  waitFor,
} from "@ringtide/common";
import { asClientError } from "./client-error.ts";
import type { Leaders } from "./leaders.ts";

export interface LeaderCallOptions {
  readonly consistency: "strong" | "mid";
  /** Deadline of the whole query. */
  readonly deadline: Deadline;
  readonly signal: AbortSignal;
  /** The DISK_CORRUPT errors that replicas have returned for this read. */
  readonly damage?: readonly RingtideError[] | undefined;
  /** How long to look for a leader. Defaults to a share of the remaining time. */
  readonly withinMs?: number;
}

type AfterDamage = Pick<LeaderCallOptions, "deadline" | "signal"> & { readonly damage: readonly RingtideError[] };

/**
 * When all replicas are damaged, a read waits this long for a repair, or until the damage is `NEW_DAMAGE_MS` old. Most
 * damage is repaired by then, even on a busy machine, and permanent damage must not delay many queries for long.
 */
const REPAIR_WAIT_MS = 5000;
const NEW_DAMAGE_MS = 20_000;
/** Damage counts as new if no read has encountered any for this long. */
const FORGET_MS = 60_000;
const RETRY_PAUSE_MS = 40;
/** After damage, the retry delay doubles with each attempt, at most this many times. */
const LONGEST_PAUSE_DOUBLINGS = 5;
/**
 * The time that a node gets to confirm. While the node sends heartbeats, it doubles with every second timeout, up to
 * LONGEST_ATTEMPT_DOUBLINGS times, so that a busy cluster eventually has enough time.
 */
const FIRST_ATTEMPT_MS = 1000;
const LONGEST_ATTEMPT_DOUBLINGS = 6;
/** `strong` gives up shortly before the query's deadline, so that the caller gets a specific error. */
export const STRONG_SHARE = 0.95;
/** `mid` reserves the other half of the query's time for reading from a replica. */
export const MID_SHARE = 0.5;
/**
 * A member counts as down after this many maximum election timeouts without a heartbeat. It may just be busy before.
 */
const DOWN_ELECTIONS = 2;
/** If responsive members have no leader after this many maximum election timeouts, too few of them can vote. */
const LEADERLESS_ELECTIONS = 5;

/** Finds a leader of a group that can confirm its leadership. */
export class LeaderCall {
  readonly #leaders: Leaders;
  readonly #clock: Clock;
  readonly #electionMaxMs: number;
  /** By group: when reads first and last found all replicas unfit. */
  readonly #unfit = new Map<GroupNumber, { readonly sinceMs: number; readonly lastMs: number }>();

  constructor(leaders: Leaders, clock: Clock, electionMaxMs: number) {
    this.#leaders = leaders;
    this.#clock = clock;
    this.#electionMaxMs = electionMaxMs;
  }

  /**
   * Calls `attempt` with one node at a time, and returns the first result. `strong` searches until the query's time is
   * nearly over, then throws CONSISTENCY_UNAVAILABLE. `mid` returns undefined once it has evidence that no majority can
   * confirm a leader, or after half of the time. Knowing no leader is not evidence: this node may have been paused, or
   * an election may be in progress.
   *
   * After damage, both levels wait for an undamaged leader.
   */
  async ask<T>(
    group: GroupNumber,
    options: LeaderCallOptions,
    attempt: (node: NodeId, withinMs: number) => Promise<T>,
  ): Promise<T | undefined> {
    return await drive(this.askInSteps(group, options, (node, withinMs) => waitFor(attempt(node, withinMs))));
  }

  /** Like `ask`, for attempts that may not have to wait. */
  *askInSteps<T>(
    group: GroupNumber,
    options: LeaderCallOptions,
    attempt: (node: NodeId, withinMs: number) => Steps<T>,
  ): Steps<T | undefined> {
    const { deadline, signal, damage = [] } = options;
    const isStrong = options.consistency === "strong";
    const trial = deadline.part(options.withinMs ?? deadline.leftMs * (isStrong ? STRONG_SHARE : MID_SHARE));
    if (damage.length > 0) {
      const afterDamage = { damage, deadline: trial, signal };
      if (isStrong) yield this.#handedOver(group, afterDamage);
      else if (!(yield* waitFor(this.#hasFitLeader(group, afterDamage)))) return undefined;
    }
    const tried = new Tried();
    for (let attempts = 0; !trial.isOver; attempts++) {
      const node = (isStrong ? undefined : this.#lastChance(group, tried)) ?? this.#nextNode(group, attempts);
      if (node === 0) break;
      try {
        const result = yield* attempt(node, Math.min(trial.leftMs, this.#attemptMs(node, tried)));
        this.#leaders.remember(group, node);
        return result;
      } catch (error) {
        const known = asRingtideError(error);
        if (signal.aborted || !mayAskAgain(known)) throw asClientError(known);
        this.#leaders.learn(group, known);
        tried.add(node, known);
      }
      if (!isStrong && this.#lastChance(group, tried) === 0) break;
      yield sleep(this.#clock, Math.min(RETRY_PAUSE_MS, trial.leftMs), signal);
    }
    if (!isStrong) return undefined;
    throw new RingtideError(
      "CONSISTENCY_UNAVAILABLE",
      `strong: no leader of ${groupName(group)} confirmed within ${msText(trial.timeoutMs)} that it leads (${tried})`,
    );
  }

  /** Without a majority, unreachable voters are tried too: a refused connection shows at once that one is down. */
  #nextNode(group: GroupNumber, attempts: number): NodeId {
    if (attempts % 4 === 3) {
      const voters = this.#leaders.votersOf(group);
      const hasMajority = voters.filter((node) => this.#leaders.reaches(node, group)).length * 2 > voters.length;
      if (!hasMajority) return voters[Math.floor(attempts / 4) % voters.length] ?? 0;
    }
    return this.#leaders.likelyLeader(group, attempts);
  }

  #attemptMs(node: NodeId, tried: Tried): number {
    const doublings = this.#leaders.isAlive(node) ? Math.floor(tried.timeoutsOf(node) / 2) : 0;
    return FIRST_ATTEMPT_MS * 2 ** Math.min(doublings, LONGEST_ATTEMPT_DOUBLINGS);
  }

  /**
   * Returns undefined while a majority may still confirm a leader. Otherwise returns a live voter that has not been
   * tried, because it may reach nodes that this one cannot, or 0 if there is none.
   */
  #lastChance(group: GroupNumber, tried: Tried): NodeId | undefined {
    // Count responses, not time, so that a slow node does not mistake its own delay for the group's.
    if (tried.refusals * RETRY_PAUSE_MS >= LEADERLESS_ELECTIONS * this.#electionMaxMs) return 0;
    const voters = this.#leaders.votersOf(group);
    const up = voters.filter((node) => !this.#isDown(node, tried));
    return up.length * 2 > voters.length ? undefined : (up.find((node) => !tried.has(node)) ?? 0);
  }

  #isDown(node: NodeId, tried: Tried): boolean {
    if (this.#leaders.silentMs(node) >= DOWN_ELECTIONS * this.#electionMaxMs) return true;
    return tried.isClosed(node) && !this.#leaders.isAlive(node);
  }

  /** Returns false if no undamaged leader appears soon. Another replica may still have an intact copy of the file. */
  async #hasFitLeader(group: GroupNumber, options: AfterDamage): Promise<boolean> {
    try {
      await this.#handedOver(group, { ...options, deadline: options.deadline.part(REPAIR_WAIT_MS) });
      return true;
    } catch (error) {
      if (hasCode(error, "DISK_CORRUPT")) return false;
      throw error;
    }
  }

  /** Waits until the leader is not known to be damaged. A damaged leader hands over or is repaired. */
  async #handedOver(group: GroupNumber, options: AfterDamage): Promise<void> {
    for (;;) {
      const fit = await this.fitMembers(group, options);
      const leader = this.#leaders.leaderOf(group);
      if (leader === 0 || fit.includes(leader)) return;
    }
  }

  /**
   * After damage: returns the live members that are not known to be unfit. If there are none, waits for a repair, and
   * throws the last DISK_CORRUPT error if that takes too long.
   */
  async fitMembers(group: GroupNumber, { damage, deadline, signal }: AfterDamage): Promise<readonly NodeId[]> {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#unfit.get(group);
    const sinceMs = known !== undefined && nowMs - known.lastMs < FORGET_MS ? known.sinceMs : nowMs;
    this.#unfit.set(group, { sinceMs, lastMs: nowMs });
    const maxWaitMs = Math.max(REPAIR_WAIT_MS, sinceMs + NEW_DAMAGE_MS - nowMs);
    const waitDeadline = deadline.part(Math.min(maxWaitMs, deadline.leftMs * STRONG_SHARE));
    const pauseMs = RETRY_PAUSE_MS * 2 ** Math.min(damage.length - 1, LONGEST_PAUSE_DOUBLINGS);
    const members = this.#leaders.membersOf(group);
    while (members.length > 1 && !waitDeadline.isOver) {
      // Sleep before the first check too, because the heartbeat that reports the damage may still be in flight.
      await sleep(this.#clock, Math.min(pauseMs, waitDeadline.leftMs), signal);
      const fit = members.filter((node) => this.#leaders.isAlive(node) && this.#leaders.isFit(node, group));
      if (fit.length === 0) continue;
      this.#unfit.delete(group);
      return fit;
    }
    throw damage.at(-1);
  }
}

function mayAskAgain(error: RingtideError): boolean {
  if (error.code === "SLOT_NOT_OWNED") return false;
  return error.spec.retryable || hasCode(error, "CONSISTENCY_UNAVAILABLE");
}

/** Records the nodes that were tried, and their errors. */
class Tried {
  readonly #answers = new Map<NodeId, { readonly code: string; readonly isClosed: boolean; readonly times: number }>();
  readonly #timeouts = new Map<NodeId, number>();
  /** The number of attempts that failed without timing out. */
  refusals = 0;

  add(node: NodeId, error: RingtideError): void {
    const { code, details } = error;
    const isLate = hasCode(error, "NET_TIMEOUT", "CONSISTENCY_UNAVAILABLE") || details["isSilent"] === true;
    if (isLate) this.#timeouts.set(node, this.timeoutsOf(node) + 1);
    else this.refusals++;
    const known = this.#answers.get(node);
    const times = known?.code === code ? known.times + 1 : 1;
    this.#answers.set(node, { code, times, isClosed: code === "NET_UNREACHABLE" && !isLate });
  }

  timeoutsOf(node: NodeId): number {
    return this.#timeouts.get(node) ?? 0;
  }

  /** True when the node's port refused the last connection. */
  isClosed(node: NodeId): boolean {
    return this.#answers.get(node)?.isClosed === true;
  }

  has(node: NodeId): boolean {
    return this.#answers.has(node);
  }

  toString(): string {
    if (this.#answers.size === 0) return "no node was available";
    return Array.from(this.#answers, ([node, { code, times }]) => `node ${node}: ${code} × ${times}`).join(", ");
  }
}
