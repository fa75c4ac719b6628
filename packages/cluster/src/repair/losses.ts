import {
  asRingtideError,
  type Clock,
  type Connection,
  Deadline,
  type GroupNumber,
  groupName,
  knows,
  type Logger,
  type NodeId,
  RingtideError,
  sleep,
} from "@ringtide/common";
import { type FileLoss, positionOf, type SalvageReport } from "@ringtide/engine";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import type { Replicas } from "../group/replicas.ts";
import type { MetaState } from "../meta/state.ts";
import { askJson } from "../transport/json-call.ts";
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

export interface LossOrder {
  readonly file: string;
  /** Accepts what an earlier answer named. Undefined: only says what is lost. */
  readonly lossId: string | undefined;
  /** Also if another node may have what is missing. */
  readonly losesOthers: boolean;
}

/** Losses as JSON has them. */
type SentLoss = Omit<FileLoss, "rows"> & {
  readonly rows?: Omit<NonNullable<FileLoss["rows"]>, "from" | "to"> & { readonly from: string; readonly to: string };
};

/** What a group loses of a file. */
export interface GroupLoss extends Omit<SalvageReport, "losses"> {
  readonly group: GroupNumber;
  readonly losses: readonly SentLoss[];
}

/** What is lost of a file. */
export interface AcceptedLoss {
  /** Stands for just these losses. */
  readonly lossId: string;
  readonly groups: readonly GroupLoss[];
}

/**
 * What a replica has of a file. `gone`: it has merged the file with others. `later`: it does not know the file yet.
 * `unknown`: the replica does not run at the moment.
 */
interface Look {
  readonly group: GroupNumber;
  readonly has: "damaged" | "whole" | "gone" | "later" | "unknown";
  /** The first and the last entry of its log. */
  readonly firstIndex: number;
  readonly lastIndex: number;
}

export type LossQuestion =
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

/** The file may have a gigabyte, and goes to all replicas. */
const TIMEOUT_MS = 3_600_000;
/** Answers for which nobody asks again are forgotten. */
const MOST_ORDERS = 8;
const LEADER_WAIT_MS = 10_000;
const LOOK_AGAIN_MS = 500;
/** Each loss of an order belongs to one group. */
const BETWEEN_IDS = "-";

export function askOfLosses(connection: Connection, question: LossQuestion): Promise<unknown> {
  return askJson(connection, "Losses", question, TIMEOUT_MS);
}

/** Data files of which no replica has all: says what is lost of them, and has the groups go on without it. */
export class Losses {
  readonly #parts: LossesParts;

  /** By what was ordered. They stay until somebody has asked for the answer. */
  readonly #orders = new Map<string, Promise<AcceptedLoss>>();

  constructor(parts: LossesParts) {
    this.#parts = parts;
  }

  /** Like `accept`. Undefined when that takes longer: the same order again then gets the answer. */
  async acceptWithin(order: LossOrder, limitMs: number): Promise<AcceptedLoss | undefined> {
    const { file, lossId, losesOthers } = order;
    const key = [file, lossId, losesOthers].join();
    const found = this.#orders.get(key) ?? this.accept(order);
    found.catch(() => undefined); // whoever asks next hears of it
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
   * Says what is lost of a file, or accepts that. LOSS_REFUSED when the file is whole, or while another node may have what is
   * missing. One file may belong to several groups, after a split.
   */
  async accept({ file, lossId, losesOthers }: LossOrder): Promise<AcceptedLoss> {
    const { metaState, membership } = this.#parts;
    if (!knows(metaState, "replacedFiles"))
      throw new RingtideError("UNSUPPORTED", "losses can be accepted once all nodes have this version");
    const looks = new Map(
      await Promise.all(membership.list.map(async ({ id }) => [id, await this.#look(id, file)] as const)),
    );
    const groups = groupsWith(looks);
    if (groups.length === 0) throw unknownFile(file, looks);
    const ids = lossId?.split(BETWEEN_IDS);
    if (ids !== undefined && ids.length !== groups.length)
      throw new RingtideError("LOSS_REFUSED", `other groups have ${file} than before, after a split: look again`);
    const answers: GroupLoss[] = [];
    for (const [i, group] of groups.entries()) {
      const members = metaState.membersOf(group);
      const obstacles = members.flatMap((node) => obstacleOf(node, looks, group, file));
      if (obstacles.length > 0 && !losesOthers)
        throw new RingtideError("LOSS_REFUSED", `nothing has to be lost yet: ${obstacles.join("; ")}`, {
          details: { obstacles },
        });
      const leader = await this.#leaderOf(group);
      const peers = members.filter((node) => node !== leader && hasFile(lookOf(node, looks, group)));
      const question = { do: "salvage", group, file, peers, lossId: ids?.[i], losesOthers } as const;
      answers.push((await this.#ask(leader, question)) as GroupLoss);
    }
    return { lossId: answers.map((one) => one.lossId).join(BETWEEN_IDS), groups: answers };
  }

  /** Damage makes leaders hand over, so there may be none for a moment. */
  async #leaderOf(group: GroupNumber): Promise<NodeId> {
    const { statuses, clock } = this.#parts;
    const deadline = new Deadline(clock, LEADER_WAIT_MS);
    for (;;) {
      for (const [node, status] of await statuses()) if (replicaIn(status, group)?.role === "leader") return node;
      if (deadline.isOver) throw new RingtideError("NO_LEADER", `${groupName(group)} has no leader`);
      await sleep(clock, LOOK_AGAIN_MS);
    }
  }

  /** Undefined when the node does not answer. */
  async #look(node: NodeId, file: string): Promise<readonly Look[] | undefined> {
    try {
      return (await this.#ask(node, { do: "look", file })) as readonly Look[];
    } catch (error) {
      const { code, message } = asRingtideError(error);
      this.#parts.logger.warn("a node does not say what it has of a file", { node, file, code, reason: message });
      return undefined;
    }
  }

  #ask(node: NodeId, question: LossQuestion): Promise<unknown> {
    const { self, transport } = this.#parts;
    return node === self ? this.answer(question) : askOfLosses(transport.bulkConnection(node), question);
  }

  /** Serves questions of other nodes. */
  async answer(question: LossQuestion): Promise<unknown> {
    const { lostFiles } = this.#parts;
    switch (question.do) {
      case "look":
        return this.#lookHere(question.file);
      case "take":
        await lostFiles.take(question.spare);
        return {};
      case "salvage": {
        const { group, file } = question;
        const report = await lostFiles.salvage(group, file, question);
        return { ...report, group, losses: report.losses.map(sentLoss) } satisfies GroupLoss;
      }
    }
  }

  /** Reads the whole file: its damage may not be known yet. */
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
 * True when a replica that does not know the file yet can make it of the log: of its own, or of what others still have. One
 * that needs a snapshot waits for the file itself.
 */
function canMake(look: Look | undefined, looks: Looks, group: GroupNumber, file: string): boolean {
  const lastIndex = look?.lastIndex ?? 0;
  if (lastIndex >= positionOf(file)) return true;
  const others = Array.from(looks.keys(), (node) => lookOf(node, looks, group));
  return others.some(
    (other) => other !== undefined && other.firstIndex <= lastIndex + 1 && other.lastIndex > lastIndex,
  );
}

/** The groups in which a replica has the file. */
function groupsWith(looks: Looks): readonly GroupNumber[] {
  const having = Array.from(looks.values()).flatMap((of = []) => of.filter(hasFile));
  return Array.from(new Set(having.map(({ group }) => group))).sort((a, b) => a - b);
}

function unknownFile(file: string, looks: Looks): RingtideError {
  const silent = Array.from(looks).flatMap(([node, of]) => (of === undefined ? [node] : []));
  const others = silent.length === 0 ? "" : ` on the nodes that answer; these do not: ${silent.join(", ")}`;
  return new RingtideError(
    "DISK_NOT_FOUND",
    `no replica has a data file ${file}${others}. It may be merged or replaced by now: nodetool verify names damaged ones`,
  );
}

/** Why the file may still be mended with the help of a node. */
function obstacleOf(node: NodeId, looks: Looks, group: GroupNumber, file: string): readonly string[] {
  const look = lookOf(node, looks, group);
  if (looks.get(node) === undefined) return [`node ${node} does not answer, and may have a whole copy of ${file}`];
  switch (look?.has) {
    case "damaged":
      return [];
    case "whole":
      return [`node ${node} has a whole copy of ${file}`];
    case "gone":
      return [`node ${node} has merged ${file} with others, and has its rows`];
    case "unknown":
      return [`the replica on node ${node} does not run, and may have a whole copy of ${file}`];
    case "later":
    case undefined:
      return canMake(look, looks, group, file) ? [`node ${node} does not know ${file} yet`] : [];
  }
}

function sentLoss({ rows, ...loss }: FileLoss): SentLoss {
  return rows === undefined ? loss : { ...loss, rows: { ...rows, from: String(rows.from), to: String(rows.to) } };
}
