import {
  asRingtideError,
  type Clock,
  type Connection,
  Deadline,
  type GroupNumber,
  groupName,
  hasCode,
  type Logger,
  type NodeId,
  RingtideError,
  sleep,
} from "@ringtide/common";
import { type FileLoss, positionOf, type SalvageReport } from "@ringtide/engine";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import type { Replicas } from "../group/replicas.ts";
import type { MetaState } from "../meta/state.ts";
import { type Empty, JsonCall, retryOnReset } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";
import type { LostFiles, SalvagedFile } from "./lost-files.ts";

interface LossesParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly membership: { readonly list: readonly { readonly id: NodeId }[] };
  readonly transport: Pick<Transport, "bulkConnection">;
  readonly replicas: Replicas;
  readonly lostFiles: Pick<LostFiles, "take" | "salvage">;
  readonly metaState: MetaState;
  readonly statuses: () => Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
}

export interface LossCommand {
  readonly file: string;
  /** Accepts the loss that an earlier response reported. If undefined, the loss is only reported. */
  readonly lossId: string | undefined;
  /** Proceeds even if another node may have the missing data. */
  readonly losesOthers: boolean;
}

/** The JSON form of a FileLoss. */
type SentLoss = Omit<FileLoss, "rows"> & {
  readonly rows?: Omit<NonNullable<FileLoss["rows"]>, "from" | "to"> & { readonly from: string; readonly to: string };
};

/** The part of a file that one group loses. */
export interface GroupLoss extends Omit<SalvageReport, "losses"> {
  readonly group: GroupNumber;
  readonly losses: readonly SentLoss[];
}

/** The part of a file that is lost, in all groups that have the file. */
export interface AcceptedLoss {
  /** Identifies exactly these losses. */
  readonly lossId: string;
  readonly groups: readonly GroupLoss[];
}

/**
 * A replica's state of a file. `gone`: it has compacted the file. `later`: it does not have the file yet. `unknown`:
 * the replica is not running.
 */
interface Look {
  readonly group: GroupNumber;
  readonly has: "damaged" | "whole" | "gone" | "later" | "unknown";
  /** The first and last index of its log. */
  readonly firstIndex: number;
  readonly lastIndex: number;
}

type LossRequest =
  | { readonly do: "look"; readonly file: string }
  | { readonly do: "take"; readonly spare: SalvagedFile }
  | {
      readonly do: "salvage";
      readonly group: GroupNumber;
      readonly file: string;
      readonly peers: readonly NodeId[];
      readonly lossId?: string | undefined;
      readonly losesOthers: boolean;
    };

/** The response to `look`, `take` and `salvage`, in that order. */
type LossResponse = readonly Look[] | Empty | GroupLoss;

export const LOSSES_CALL = new JsonCall<LossRequest, LossResponse>("Losses");

/** The file may be a gigabyte in size, and is sent to all replicas. */
const TIMEOUT_MS = 3_600_000;
/** Limits the results that are kept for callers who never return. */
const MOST_ORDERS = 8;
const LEADER_WAIT_MS = 10_000;
const SALVAGE_ATTEMPTS = 3;
const LOOK_AGAIN_MS = 500;
/** A loss id consists of one id per group. */
const BETWEEN_IDS = "-";

export function askOfLosses(connection: Connection, request: LossRequest): Promise<LossResponse> {
  return LOSSES_CALL.send(connection, request, TIMEOUT_MS);
}

/**
 * Coordinates `nodetool repair --accept-loss` for a data file that the replicas cannot repair: reports what is lost,
 * and lets the groups continue without it.
 */
export class Losses {
  readonly #parts: LossesParts;

  /** Running and finished requests, kept until a caller has collected the result. */
  readonly #orders = new Map<string, Promise<AcceptedLoss>>();

  constructor(parts: LossesParts) {
    this.#parts = parts;
  }

  /** Like `accept`, but returns undefined after `limitMs`. Repeating the same request then collects the result. */
  async acceptWithin(order: LossCommand, limitMs: number): Promise<AcceptedLoss | undefined> {
    const { file, lossId, losesOthers } = order;
    const key = [file, lossId, losesOthers].join();
    const found = this.#orders.get(key) ?? this.accept(order);
    found.catch(() => undefined); // the next caller gets the error
    this.#orders.set(key, found);
    for (const [oldest] of this.#orders) if (this.#orders.size > MOST_ORDERS) this.#orders.delete(oldest);
    const isLate = Symbol("late");
    const waited = new AbortController();
    const late = sleep(this.#parts.clock, limitMs, waited.signal).then(
      () => isLate,
      () => isLate,
    );
    try {
      const answer = await Promise.race([found, late]);
      if (typeof answer === "symbol") return undefined;
      this.#orders.delete(key);
      return answer;
    } catch (error) {
      this.#orders.delete(key);
      throw error;
    } finally {
      waited.abort();
    }
  }

  /**
   * Reports or accepts the loss in a file. Throws LOSS_REFUSED if the file is intact, or while another node may have
   * the missing data. After a split, one file may belong to several groups.
   */
  async accept({ file, lossId, losesOthers }: LossCommand): Promise<AcceptedLoss> {
    const { metaState, membership } = this.#parts;
    const looks = new Map(
      await Promise.all(membership.list.map(async ({ id }) => [id, await this.#look(id, file)] as const)),
    );
    const groups = groupsWith(looks);
    if (groups.length === 0) throw unknownFile(file, looks);
    const ids = lossId?.split(BETWEEN_IDS);
    if (ids !== undefined && ids.length !== groups.length)
      throw new RingtideError("LOSS_REFUSED", `a split changed which groups have ${file}: run the command again`);
    const answers: GroupLoss[] = [];
    for (const [i, group] of groups.entries()) {
      const members = metaState.membersOf(group);
      const obstacles = members.flatMap((node) => obstacleOf(node, looks, group, file));
      if (obstacles.length > 0 && !losesOthers)
        throw new RingtideError("LOSS_REFUSED", `the data may still be recoverable: ${obstacles.join("; ")}`, {
          details: { obstacles },
        });
      const holders = members.filter((node) => hasFile(lookOf(node, looks, group)));
      answers.push(await this.#salvageAtLeader(group, holders, { file, lossId: ids?.[i], losesOthers }));
    }
    return { lossId: answers.map((one) => one.lossId).join(BETWEEN_IDS), groups: answers };
  }

  /** A leader that has just found its file damaged hands over, possibly in the middle of the salvage. */
  async #salvageAtLeader(group: GroupNumber, holders: readonly NodeId[], order: LossCommand): Promise<GroupLoss> {
    for (let attempt = 1; ; attempt++) {
      const leader = await this.#leaderOf(group);
      const peers = holders.filter((node) => node !== leader);
      try {
        return (await this.#ask(leader, { do: "salvage", group, peers, ...order })) as GroupLoss;
      } catch (error) {
        if (!hasCode(error, "NOT_LEADER") || attempt === SALVAGE_ATTEMPTS) throw error;
      }
      await sleep(this.#parts.clock, LOOK_AGAIN_MS);
    }
  }

  /** Leaders with damaged files transfer leadership, so the group may briefly have no leader. */
  async #leaderOf(group: GroupNumber): Promise<NodeId> {
    const { statuses, clock } = this.#parts;
    const deadline = new Deadline(clock, LEADER_WAIT_MS);
    for (;;) {
      for (const [node, status] of await statuses()) if (replicaIn(status, group)?.role === "leader") return node;
      if (deadline.isOver) throw new RingtideError("NO_LEADER", `${groupName(group)} has no leader`);
      await sleep(clock, LOOK_AGAIN_MS);
    }
  }

  /** Returns undefined if the node does not respond. */
  async #look(node: NodeId, file: string): Promise<readonly Look[] | undefined> {
    try {
      return (await retryOnReset(() => this.#ask(node, { do: "look", file }))) as readonly Look[];
    } catch (error) {
      const { code, message } = asRingtideError(error);
      this.#parts.logger.warn("failed to get the state of a file from a node", { node, file, code, reason: message });
      return undefined;
    }
  }

  #ask(node: NodeId, request: LossRequest): Promise<LossResponse> {
    const { self, transport } = this.#parts;
    return node === self ? this.answer(request) : askOfLosses(transport.bulkConnection(node), request);
  }

  async answer(request: LossRequest): Promise<LossResponse> {
    const { lostFiles } = this.#parts;
    switch (request.do) {
      case "look":
        return this.#lookHere(request.file);
      case "take":
        await lostFiles.take(request.spare);
        return {};
      case "salvage": {
        const { group, file } = request;
        const report = await lostFiles.salvage(group, file, request);
        return { ...report, group, losses: report.losses.map(sentLoss) } satisfies GroupLoss;
      }
    }
  }

  /** Reads the whole file, because its damage may not have been detected yet. */
  async #lookHere(file: string): Promise<readonly Look[]> {
    const looks: Look[] = [];
    for (const { storage, raft } of this.#parts.replicas) {
      if (storage === undefined) continue;
      const { group } = storage;
      const { firstIndex, lastIndex } = raft.status();
      const log = { group, firstIndex, lastIndex };
      if (raft.stopped !== undefined || raft.isSuspended) looks.push({ ...log, has: "unknown" });
      else if (storage.files().some(({ name }) => name === file)) {
        await storage.verify(new AbortController().signal, { name: file });
        const isDamaged = storage.damagedFiles().some(({ name }) => name === file);
        looks.push({ ...log, has: isDamaged ? "damaged" : "whole" });
      } else looks.push({ ...log, has: positionOf(file) <= storage.checkpointIndex ? "gone" : "later" });
    }
    return looks;
  }
}

type Looks = ReadonlyMap<NodeId, readonly Look[] | undefined>;

function lookOf(node: NodeId, looks: Looks, group: GroupNumber): Look | undefined {
  return looks.get(node)?.find((one) => one.group === group);
}

function hasFile(look: Look | undefined): boolean {
  return look?.has === "damaged" || look?.has === "whole";
}

/**
 * Whether a replica that does not have the file yet can build it from its own log or from entries that others still
 * have. A replica that needs a snapshot cannot: it is waiting for the file itself.
 */
function canMake(look: Look | undefined, looks: Looks, group: GroupNumber, file: string): boolean {
  const lastIndex = look?.lastIndex ?? 0;
  if (lastIndex >= positionOf(file)) return true;
  const others = Array.from(looks.keys(), (node) => lookOf(node, looks, group));
  return others.some(
    (other) => other !== undefined && other.firstIndex <= lastIndex + 1 && other.lastIndex > lastIndex,
  );
}

function groupsWith(looks: Looks): readonly GroupNumber[] {
  const having = Array.from(looks.values()).flatMap((of = []) => of.filter(hasFile));
  return Array.from(new Set(having.map(({ group }) => group))).sort((a, b) => a - b);
}

function unknownFile(file: string, looks: Looks): RingtideError {
  const silent = Array.from(looks).flatMap(([node, of]) => (of === undefined ? [node] : []));
  const others = silent.length === 0 ? "" : ` on the nodes that respond; no response from: ${silent.join(", ")}`;
  return new RingtideError(
    "DISK_NOT_FOUND",
    `no replica has a data file ${file}${others}. It may have been compacted or replaced: nodetool verify lists the damaged files`,
  );
}

/** Returns why the file may still be repaired with this node's help, if it may. */
function obstacleOf(node: NodeId, looks: Looks, group: GroupNumber, file: string): readonly string[] {
  const look = lookOf(node, looks, group);
  if (looks.get(node) === undefined) return [`node ${node} does not answer, and may have an intact copy of ${file}`];
  switch (look?.has) {
    case "damaged":
      return [];
    case "whole":
      return [`node ${node} has an intact copy of ${file}`];
    case "gone":
      return [`node ${node} has compacted ${file} and still has its rows`];
    case "unknown":
      return [`the replica on node ${node} is not running, and may have an intact copy of ${file}`];
    case "later":
    case undefined:
      return canMake(look, looks, group, file) ? [`node ${node} has not written ${file} yet`] : [];
  }
}

function sentLoss({ rows, ...loss }: FileLoss): SentLoss {
  return rows === undefined ? loss : { ...loss, rows: { ...rows, from: String(rows.from), to: String(rows.to) } };
}
