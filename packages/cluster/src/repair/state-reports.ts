import {
  asRingtideError,
  type GroupNumber,
  hexBytes,
  hexText,
  isNodeAway,
  type Logger,
  type NodeId,
  RingtideError,
} from "@ringtide/common";
import type { StateDigest } from "@ringtide/engine";
import { decodeMessage, encodeMessage, StatesRequest, StatesResponse } from "@ringtide/proto";
import type { ReportedStates, States } from "../base/state-difference.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Transport } from "../transport/transport.ts";
import type { SuspectReplicas } from "./suspect-replicas.ts";

interface StateReportsParts {
  readonly replicas: Replicas;
  readonly transport: Pick<Transport, "readConnection">;
  readonly suspects: Pick<SuspectReplicas, "gaveUncompared">;
  readonly logger: Logger;
}

const TIMEOUT_MS = 1000;
const DIGEST_BYTES = 8;

/**
 * Exchanges the state digests of selected groups with other nodes. The full node status also contains them, but is
 * eight times as large.
 */
export class StateReports {
  readonly #parts: StateReportsParts;

  constructor(parts: StateReportsParts) {
    this.#parts = parts;
  }

  /** Omits replicas that are not running. */
  own(groups: Iterable<GroupNumber>): ReportedStates {
    const replicas = Array.from(groups).flatMap((group) => {
      const { raft, storage } = this.#parts.replicas.get(group) ?? {};
      if (raft === undefined || storage === undefined || raft.stopped !== undefined || raft.isSuspended) return [];
      return [
        { group, stateDigests: storage.stateDigests, gaveUncompared: this.#parts.suspects.gaveUncompared(group) },
      ];
    });
    return { replicas };
  }

  /** Serves the States RPC. */
  answer(bytes: Uint8Array): Uint8Array {
    const { groups } = decodeMessage(StatesRequest, bytes, "request for state digests");
    return encodeMessage(StatesResponse, {
      groups: this.own(groups).replicas.map(({ group, stateDigests = [], gaveUncompared = false }) => ({
        group,
        gaveUncompared,
        indexes: stateDigests.map(({ index }) => index),
        digests: hexBytes(stateDigests.map(({ digest }) => digest).join("")),
      })),
    });
  }

  /** Requests each node's digests for these groups. A node that does not respond within 1 s maps to undefined. */
  async ask(groupsOf: ReadonlyMap<NodeId, readonly GroupNumber[]>): Promise<States> {
    const answers = Array.from(groupsOf, async ([node, groups]) => [node, await this.#ask(node, groups)] as const);
    return new Map(await Promise.all(answers));
  }

  async #ask(node: NodeId, groups: readonly GroupNumber[]): Promise<ReportedStates | undefined> {
    const { transport, logger } = this.#parts;
    try {
      const request = encodeMessage(StatesRequest, { groups });
      const reply = await transport.readConnection(node).unary("States", request, { timeoutMs: TIMEOUT_MS });
      const { groups: found } = decodeMessage(StatesResponse, reply, `state digests of node ${node}`);
      return {
        replicas: found.map((one) => ({
          group: one.group,
          stateDigests: digestsIn(one, node),
          gaveUncompared: one.gaveUncompared,
        })),
      };
    } catch (error) {
      if (!isNodeAway(error))
        logger.warn("failed to get the state digests of a member", { node, reason: asRingtideError(error).message });
      return undefined;
    }
  }
}

function digestsIn({ indexes, digests }: StatesResponse["groups"][number], node: NodeId): readonly StateDigest[] {
  if (digests.length !== indexes.length * DIGEST_BYTES)
    throw new RingtideError(
      "FRAME_MALFORMED",
      `node ${node} sent ${indexes.length} state digests in ${digests.length} bytes`,
    );
  return indexes.map((index, i) => ({
    index,
    digest: hexText(digests.subarray(i * DIGEST_BYTES, (i + 1) * DIGEST_BYTES)),
  }));
}
