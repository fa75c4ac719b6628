import {
  asRingtideError,
  type Clock,
  type Deadline,
  type GroupNumber,
  groupName,
  hasCode,
  msText,
  type NodeId,
  RingtideError,
  sleep,
} from "@ringtide/common";
import type { Leaders } from "./leaders.ts";

export interface LeaderCallOptions {
  readonly consistency: "strong" | "mid";
  /** Deadline of the whole query. */
  readonly deadline: Deadline;
  readonly signal: AbortSignal;
  /** DISK_CORRUPT, each time as a replica answered to this read. */
  readonly damage?: readonly RingtideError[] | undefined;
  /** How long to look for a leader. Default: a share of the deadline. */
  readonly withinMs?: number;
}

type AfterDamage = Pick<LeaderCallOptions, "deadline" | "signal"> & { readonly damage: readonly RingtideError[] };

/**
 * When all replicas are damaged, a read waits this long for the repair of one. New damage is mostly repaired within
 * `NEW_DAMAGE_MS`, also on a busy machine. Damage that stays must not hold up many queries for long.
 */
const REPAIR_WAIT_MS = 5000;
const NEW_DAMAGE_MS = 20_000;
/** When no read has met damage for so long, the next damage is new. */
const FORGET_MS = 60_000;
const RETRY_PAUSE_MS = 40;
/** After damage, the pause doubles with each attempt, up to this often. */
const LONGEST_PAUSE_DOUBLINGS = 5;
/**
 * Time for a node to confirm. It doubles with every second time-out of a node that sends heartbeats, up to
 * LONGEST_ATTEMPT_DOUBLINGS times, so that a busy cluster has enough time in the end.
 */
const FIRST_ATTEMPT_MS = 1000;
const LONGEST_ATTEMPT_DOUBLINGS = 6;
/**
 * `strong` gives up shortly before the query's deadline, so that the caller gets an error that says what was missing.
 */
export const STRONG_SHARE = 0.95;
/** `mid` keeps the other half of the query's time for the read at a replica. */
export const MID_SHARE = 0.5;
/** A member counts as down after this many of the longest election time-outs without a heartbeat. It may be busy until then. */
const DOWN_ELECTIONS = 2;
/** Members that answer and have no leader after this many of those time-outs cannot elect one: too few have a vote. */
const LEADERLESS_ELECTIONS = 5;

/** Finds the leader of a group that confirms its leadership. */
export class LeaderCall {
  readonly #leaders: Leaders;
  readonly #clock: Clock;
  readonly #electionMaxMs: number;
  /** Since when no replica of a group was without a flaw, as far as reads have met that. */
  readonly #unfit = new Map<GroupNumber, { readonly sinceMs: number; readonly lastMs: number }>();

  constructor(leaders: Leaders, clock: Clock, electionMaxMs: number) {
    this.#leaders = leaders;
    this.#clock = clock;
    this.#electionMaxMs = electionMaxMs;
  }

  /**
   * Calls `attempt` with one node after the other, and returns the first result. `strong` looks for the leader until
   * the query's time is nearly over, then throws CONSISTENCY_UNAVAILABLE. `mid` returns undefined once it has evidence that
   * no majority can confirm a leader, and after half of the time at the latest. That this node knows no leader is no
   * evidence: it may have been paused, or an election may be under way.
   *
   * After damage, both wait for a leader without it.
   */
  async ask<T>(
    group: GroupNumber,
    options: LeaderCallOptions,
    attempt: (node: NodeId, withinMs: number) => Promise<T>,
  ): Promise<T | undefined> {
    const { deadline, signal, damage = [] } = options;
    const isStrong = options.consistency === "strong";
    const trial = deadline.part(options.withinMs ?? deadline.leftMs * (isStrong ? STRONG_SHARE : MID_SHARE));
    if (damage.length > 0) {
      const afterDamage = { damage, deadline: trial, signal };
      if (isStrong) await this.#handedOver(group, afterDamage);
      else if (!(await this.#hasFitLeader(group, afterDamage))) return undefined;
    }
    const tried = new Tried();
    for (let attempts = 0; !trial.isOver; attempts++) {
      const node = (isStrong ? undefined : this.#lastChance(group, tried)) ?? this.#likelyLeader(group, attempts);
      if (node === 0) break;
      try {
        return await attempt(node, Math.min(trial.leftMs, this.#attemptMs(node, tried)));
      } catch (error) {
        const known = asRingtideError(error);
        if (signal.aborted || !mayAskAgain(known)) throw known;
        this.#leaders.learn(group, known);
        tried.add(node, known);
      }
      if (!isStrong && this.#lastChance(group, tried) === 0) break;
      await sleep(this.#clock, Math.min(RETRY_PAUSE_MS, trial.leftMs), signal);
    }
    if (!isStrong) return undefined;
    throw new RingtideError(
      "CONSISTENCY_UNAVAILABLE",
      `strong: no leader of ${groupName(group)} confirmed within ${msText(trial.timeoutMs)} that it leads (${tried})`,
    );
  }

  #attemptMs(node: NodeId, tried: Tried): number {
    const doublings = this.#leaders.isAlive(node) ? Math.floor(tried.timeoutsOf(node) / 2) : 0;
    return FIRST_ATTEMPT_MS * 2 ** Math.min(doublings, LONGEST_ATTEMPT_DOUBLINGS);
  }

  /**
   * Undefined while a majority may still confirm a leader. Otherwise a member that is up and was not asked yet, because it
   * may reach nodes that this one does not; 0 when there is none.
   */
  #lastChance(group: GroupNumber, tried: Tried): NodeId | undefined {
    // Counted in answers, not in time: a slow node must not take its own delay for the group's.
    if (tried.refusals * RETRY_PAUSE_MS >= LEADERLESS_ELECTIONS * this.#electionMaxMs) return 0;
    const members = this.#leaders.membersOf(group);
    const up = members.filter((node) => !this.#isDown(node, tried));
    return up.length * 2 > members.length ? undefined : (up.find((node) => !tried.has(node)) ?? 0);
  }

  #isDown(node: NodeId, tried: Tried): boolean {
    if (this.#leaders.silentMs(node) >= DOWN_ELECTIONS * this.#electionMaxMs) return true;
    return tried.isClosed(node) && !this.#leaders.isAlive(node);
  }

  /** False when no leader without damage comes soon. Another replica may still have the damaged file whole. */
  async #hasFitLeader(group: GroupNumber, options: AfterDamage): Promise<boolean> {
    try {
      await this.#handedOver(group, { ...options, deadline: options.deadline.part(REPAIR_WAIT_MS) });
      return true;
    } catch (error) {
      if (hasCode(error, "DISK_CORRUPT")) return false;
      throw error;
    }
  }

  /** Waits until the group may have a leader without damage: a damaged one hands over, or is repaired. */
  async #handedOver(group: GroupNumber, options: AfterDamage): Promise<void> {
    for (;;) {
      const fit = await this.fitMembers(group, options);
      const leader = this.#leaders.leaderOf(group);
      if (leader === 0 || fit.includes(leader)) return;
    }
  }

  /**
   * After damage: the members that are up and, as far as this node knows, without a flaw. When there is none, waits for a
   * repair. Throws the last damage when that takes too long.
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
      // Also before the first look: the heartbeat that tells of the damage may be on its way.
      await sleep(this.#clock, Math.min(pauseMs, waitDeadline.leftMs), signal);
      const fit = members.filter((node) => this.#leaders.isAlive(node) && this.#leaders.isFit(node, group));
      if (fit.length === 0) continue;
      this.#unfit.delete(group);
      return fit;
    }
    throw damage.at(-1);
  }

  /**
   * The node that is most likely to lead. When no leader is known, the members that are up take turns. Every fourth
   * attempt asks any member, in case what this node knows is wrong.
   */
  #likelyLeader(group: GroupNumber, attempts: number): NodeId {
    const members = this.#leaders.membersOf(group);
    if (attempts % 4 === 3) return members[Math.floor(attempts / 4) % members.length] ?? 0;
    const known = this.#leaders.liveLeaderOf(group);
    if (known !== 0) return known;
    const up = members.filter((member) => this.#leaders.isAlive(member));
    return up[attempts % up.length] ?? members[attempts % members.length] ?? 0;
  }
}

function mayAskAgain(error: RingtideError): boolean {
  if (error.code === "SLOT_NOT_OWNED") return false;
  return error.spec.retryable || hasCode(error, "CONSISTENCY_UNAVAILABLE");
}

/** The nodes that were asked, and what they answered. */
class Tried {
  readonly #answers = new Map<NodeId, { readonly code: string; readonly isClosed: boolean; readonly times: number }>();
  readonly #timeouts = new Map<NodeId, number>();
  /** Attempts that failed before their time was over. */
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
    if (this.#answers.size === 0) return "nobody was there to ask";
    return Array.from(this.#answers, ([node, { code, times }]) => `node ${node}: ${code} × ${times}`).join(", ");
  }
}
