import {
  asRingtideError,
  type Clock,
  counted,
  Deadline,
  type GroupNumber,
  groupName,
  listed,
  type NodeId,
  RingtideError,
  sleep,
  type Timer,
} from "@ringtide/common";
import type { ReplicaUsage, UsageCounts } from "@ringtide/engine";
import type { UsageReport } from "@ringtide/proto";
import type { DataGroupPlan } from "../base/members.ts";
import type { MetaState } from "../meta/state.ts";
import { JsonCall } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";
import type { GroupReader } from "./group-reader.ts";
import type { Leaders } from "./leaders.ts";

interface UsageRequest {
  readonly group: GroupNumber;
  readonly epoch: number;
  /** All storage groups. The replica's own node may not know the newest ones yet. */
  readonly storageGroups: readonly string[];
}

export const USAGE_CALL = new JsonCall<UsageRequest, ReplicaUsage>("Usage");

interface UsageParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly metaState: MetaState;
  readonly leaders: Leaders;
  readonly reader: GroupReader;
  readonly transport: Transport;
}

/** The first count after a start reads the index of every file. It continues after a timeout, so a retry gains. */
const COUNT_TIMEOUT_MS = 20_000;
/** How long the report waits for the parts of a group that has just split. */
const SPLIT_WAIT_MS = 3000;
const POLL_MS = 100;
const MAX_NAMED = 10;

/** Adds up the usage of the storage groups over one replica of each data group. It needs no majority. */
export class ClusterUsage {
  readonly #parts: UsageParts;

  constructor(parts: UsageParts) {
    this.#parts = parts;
  }

  /** Counts this node's replica. */
  async answer({ group, epoch, storageGroups }: UsageRequest): Promise<ReplicaUsage> {
    return this.#parts.reader.storageOf(group, epoch).usage(storageGroups);
  }

  /** Reports on the storage groups that this node knows. The cluster must have the feature `usage`. */
  async report(isWanted: (storageGroup: string) => boolean = () => true): Promise<UsageReport> {
    const { storageGroups: names } = this.#parts.metaState;
    const none = () => ({ devices: 0, series: 0, points: 0, unflushedPoints: 0, bytes: 0 });
    const totals = new Map<string, UsageCounts>(names.filter(isWanted).map((name) => [name, none()]));
    const answers = totals.size === 0 ? [] : await this.#askGroups(names);
    for (const { answer } of answers)
      for (const [name, counts] of answer instanceof RingtideError ? [] : answer.storageGroups) {
        const total = totals.get(name);
        if (total !== undefined)
          for (const key of Object.keys(total) as (keyof UsageCounts)[]) total[key] += counts[key];
      }
    const storageGroups = Array.from(totals, ([storageGroup, counts]) => ({ storageGroup, ...counts })).sort(
      (a, b) => b.bytes - a.bytes || b.points - a.points || (a.storageGroup < b.storageGroup ? -1 : 1),
    );
    const notes = answers.flatMap(({ plan, answer }) => this.#notesOn(plan, answer));
    const unflushed = storageGroups.flatMap(({ storageGroup, points, bytes }) =>
      points > 0 && bytes === 0 ? storageGroup : [],
    );
    if (unflushed.length > 0)
      notes.push(
        `the size of ${listed(unflushed, MAX_NAMED)} is 0 because all points are still in memory and in the log; a flush writes them to data files`,
      );
    return { storageGroups, notes };
  }

  #notesOn({ group, members }: DataGroupPlan, answer: ReplicaUsage | RingtideError): string[] {
    const name = groupName(group);
    if (answer instanceof RingtideError)
      return [`${name} is not counted, so the numbers are too low: ${answer.message}`];
    const hasMajority = members.filter((node) => this.#parts.leaders.isAlive(node)).length * 2 > members.length;
    const { damagedFiles } = answer;
    return [
      ...(hasMajority ? [] : [`${name} has no majority, so the replica that was counted may lack the latest writes`]),
      ...(damagedFiles > 0
        ? [`the numbers leave out ${counted(damagedFiles, "damaged data file")} of ${name}: see nodetool doctor`]
        : []),
    ];
  }

  /** All answers are for the epochs of one partition table, so no device counts twice. */
  async #askGroups(storageGroups: readonly string[]) {
    const { clock, metaState } = this.#parts;
    const patience = new Deadline(clock, SPLIT_WAIT_MS);
    for (let hasSplit = false; ; await sleep(clock, POLL_MS)) {
      const answers = await Promise.all(
        metaState.table.groups.map(async (plan) => ({ plan, answer: await this.#askGroup(plan, storageGroups) })),
      );
      const errors = answers.flatMap(({ answer }) => (answer instanceof RingtideError ? answer : []));
      hasSplit ||= errors.some(({ code }) => code === "SLOT_NOT_OWNED");
      if (errors.length === 0 || !hasSplit || patience.isOver) return answers;
    }
  }

  /** Asks the leader first, or the preferred leader if none is known, because it has every acknowledged write. */
  async #askGroup(plan: DataGroupPlan, storageGroups: readonly string[]): Promise<ReplicaUsage | RingtideError> {
    const { group, members, home, epoch = 0 } = plan;
    const { leaders } = this.#parts;
    const nodes = new Set([leaders.liveLeaderOf(group) || home, ...leaders.bestFirst(group, members)]);
    let failure: RingtideError | undefined;
    for (const node of nodes.values().filter((one) => leaders.isAlive(one))) {
      try {
        return await this.#askAt(node, { group, epoch, storageGroups });
      } catch (error) {
        failure = asRingtideError(error);
        if (failure.code === "SLOT_NOT_OWNED") break;
      }
    }
    return failure ?? new RingtideError("NO_LEADER", `none of its nodes (${members.join(", ")}) responds`);
  }

  /** A count may take long, so the wait ends early only if the node stops sending heartbeats. */
  #askAt(node: NodeId, request: UsageRequest): Promise<ReplicaUsage> {
    const { self, clock, leaders, transport } = this.#parts;
    const deadline = new Deadline(clock, COUNT_TIMEOUT_MS);
    const answer =
      node === self
        ? this.answer(request)
        : USAGE_CALL.send(transport.readConnection(node), request, COUNT_TIMEOUT_MS + 2 * POLL_MS);
    let timer: Timer | undefined;
    const givenUp = new Promise<never>((_, reject) => {
      const watch = () => {
        if (!leaders.isAlive(node)) reject(new RingtideError("NET_TIMEOUT", `node ${node} does not respond`));
        else if (deadline.isOver) reject(new RingtideError("NET_TIMEOUT", `node ${node} is still counting; try again`));
        else timer = clock.setTimer(POLL_MS, watch);
      };
      watch();
    });
    return Promise.race([answer, givenUp]).finally(() => timer?.cancel());
  }
}
