import { asRingtideError, knows, type NodeId } from "@ringtide/common";
import type { MetaState } from "../meta/state.ts";
import { askJson } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";

/** A running or queued query, on the node that its client is connected to. */
export interface ListedQuery {
  /** Unique within the cluster. */
  readonly id: string;
  /** The time of the request, in ticks. */
  readonly since: string;
  readonly sql: string;
}

export interface QueriesQuestion {
  /** If absent, the request applies to all queries. */
  readonly id?: string;
  readonly kills: boolean;
}

interface NodeQueriesParts {
  readonly self: NodeId;
  readonly metaState: MetaState;
  readonly transport: Transport;
}

const TIMEOUT_MS = 2000;

/** Lists and kills the queries of all nodes. */
export class NodeQueries {
  /** Handles a request for this node. The layer that runs the queries sets it. */
  answer: (question: QueriesQuestion) => readonly ListedQuery[] = () => [];
  readonly #parts: NodeQueriesParts;

  constructor(parts: NodeQueriesParts) {
    this.#parts = parts;
  }

  /** Returns each member's matching queries, or the reason why it did not report them. */
  async ask(question: QueriesQuestion): Promise<ReadonlyMap<NodeId, readonly ListedQuery[] | string>> {
    const { members } = this.#parts.metaState;
    return new Map(await Promise.all(members.map(async ({ id }) => [id, await this.#askAt(id, question)] as const)));
  }

  async #askAt(node: NodeId, question: QueriesQuestion): Promise<readonly ListedQuery[] | string> {
    const { self, metaState, transport } = this.#parts;
    if (node === self) return this.answer(question);
    if (!knows(metaState, "nodeQueries")) return "not all nodes have this version";
    try {
      return await askJson<ListedQuery[]>(transport.readConnection(node), "Queries", question, TIMEOUT_MS);
    } catch (error) {
      return asRingtideError(error).message;
    }
  }
}
