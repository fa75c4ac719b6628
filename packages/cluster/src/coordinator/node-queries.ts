import { asRingtideError, type NodeId } from "@ringtide/common";
import type { QueriesReport, ReportedQuery } from "@ringtide/proto";
import type { MetaState } from "../meta/state.ts";
import { JsonCall } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";
import type { Coordinator } from "./coordinator.ts";

/** A running or queued query, on the node that its client is connected to. */
export interface ListedQuery {
  /** Unique within the cluster. */
  readonly id: string;
  /** The time of the request, in ticks. */
  readonly since: string;
  readonly sql: string;
  /** The database of an InfluxQL request. */
  readonly database?: string;
}

export interface QueriesRequest {
  /** If absent, the request applies to all queries. */
  readonly id?: string;
  readonly kills: boolean;
  /** Requests a `NodeReport` with at most this many slow queries. */
  readonly maxSlow?: number;
}

/** The queries that a node coordinates. */
export interface OwnQueries {
  /** `number` identifies the query on its node, and `bytes` is its memory on that node as the coordinator. */
  readonly running: readonly (ReportedQuery & {
    readonly id: string;
    readonly number: number;
    readonly bytes: number;
  })[];
  /** The number of running and waiting queries, including those that `running` leaves out. */
  readonly runningCount: number;
  readonly slow: QueriesReport["slow"];
  /** The number of slow queries that the node remembers, including those that `slow` leaves out. */
  readonly slowCount: number;
}

interface NodeReport extends OwnQueries {
  /** The memory that the node's replicas hold for the queries of any node. */
  readonly fragments: readonly (readonly [node: NodeId, query: number, bytes: number])[];
}

type QueriesResponse = readonly ListedQuery[] | NodeReport;

export const QUERIES_CALL = new JsonCall<QueriesRequest, QueriesResponse>("Queries");

interface NodeQueriesParts {
  readonly self: NodeId;
  readonly metaState: MetaState;
  readonly coordinator: Pick<Coordinator, "isAlive" | "reader">;
  readonly transport: Transport;
}

const TIMEOUT_MS = 2000;
/** Reports are polled, so they skip a node sooner than statements do. */
const REPORT_TIMEOUT_MS = 1000;

/** Lists and kills the queries of all nodes. */
export class NodeQueries {
  /** The queries of this node. The layer that runs them sets it. */
  own: { answer(request: QueriesRequest): readonly ListedQuery[]; report(maxSlow: number): OwnQueries } = {
    answer: () => [],
    report: () => ({ running: [], runningCount: 0, slow: [], slowCount: 0 }),
  };
  readonly #parts: NodeQueriesParts;

  constructor(parts: NodeQueriesParts) {
    this.#parts = parts;
  }

  /** Handles a request for this node. */
  answer(request: QueriesRequest): QueriesResponse {
    if (request.maxSlow === undefined) return this.own.answer(request);
    const { running } = this.#parts.coordinator.reader;
    const fragments = Array.from(running, ({ node, query, bufferedBytes }) => [node, query, bufferedBytes()] as const);
    return { ...this.own.report(request.maxSlow), fragments };
  }

  /** Returns the matching queries of each member, or of `only` one, or the reason why it did not report them. */
  ask(
    request: Omit<QueriesRequest, "maxSlow">,
    only?: NodeId,
  ): Promise<ReadonlyMap<NodeId, readonly ListedQuery[] | string>> {
    return this.#askAll((node) => this.#askAt<readonly ListedQuery[]>(node, request, TIMEOUT_MS), only);
  }

  /** Like `ask`, with details and slow queries from the nodes that have them. */
  report(maxSlow: number): Promise<ReadonlyMap<NodeId, NodeReport | string>> {
    return this.#askAll(async (node) =>
      this.#parts.coordinator.isAlive(node)
        ? this.#askAt<NodeReport>(node, { kills: false, maxSlow }, REPORT_TIMEOUT_MS)
        : "it does not respond",
    );
  }

  async #askAll<T>(ask: (node: NodeId) => Promise<T>, only?: NodeId): Promise<ReadonlyMap<NodeId, T>> {
    const members = this.#parts.metaState.members.filter(({ id }) => only === undefined || id === only);
    return new Map(await Promise.all(members.map(async ({ id }) => [id, await ask(id)] as const)));
  }

  async #askAt<T extends QueriesResponse>(
    node: NodeId,
    request: QueriesRequest,
    timeoutMs: number,
  ): Promise<T | string> {
    const { self, transport } = this.#parts;
    if (node === self) return this.answer(request) as T;
    try {
      return (await QUERIES_CALL.send(transport.readConnection(node), request, timeoutMs)) as T;
    } catch (error) {
      return asRingtideError(error).message;
    }
  }
}
