import type { Clock, Deadline, GroupNumber, Logger, NodeId, Timer } from "@ringtide/common";
import type { NodeStatus } from "../base/status.ts";
import type { Replicas } from "../group/replicas.ts";
import { askStatus } from "../transport/ask-status.ts";
import type { Transport } from "../transport/transport.ts";
import type { Leaders } from "./leaders.ts";

interface AppliedIndexesParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replicas: Replicas;
  readonly leaders: Leaders;
  readonly transport: Transport;
}

/** An unresponsive replica must leave the query enough time to read another one. */
const SHARE_OF_TIME = 0.25;

/**
 * Collects the applied indexes of a group's replicas. Without a leader, a read uses the replica with the highest one,
 * which has every write that any of the others has. A session therefore reads its own writes, although no node tracks
 * them.
 */
export class AppliedIndexes {
  readonly #parts: AppliedIndexesParts;
  /** By node: the last status request that was sent, and the next one. */
  readonly #sent = new Map<NodeId, Promise<NodeStatus | undefined>>();
  readonly #next = new Map<NodeId, Promise<NodeStatus | undefined>>();

  constructor(parts: AppliedIndexesParts) {
    this.#parts = parts;
  }

  /** Returns the applied index of each replica that serves reads and responds in time. */
  async of(group: GroupNumber, deadline: Deadline): Promise<ReadonlyMap<NodeId, number>> {
    const { self, clock, leaders, replicas } = this.#parts;
    const indexes = new Map<NodeId, number>();
    const others = leaders.membersOf(group).filter((node) => node !== self && leaders.isAlive(node));
    const answers = others.map(async (node) => {
      const replica = (await this.#statusOf(node))?.replicas.find((one) => one.group === group);
      if (replica?.serves === true) indexes.set(node, replica.appliedIndex);
    });
    let timer: Timer | undefined;
    const late = new Promise<void>((resolve) => {
      timer = clock.setTimer(deadline.leftMs * SHARE_OF_TIME, resolve);
    });
    await Promise.race([Promise.all(answers), late]).finally(() => timer?.cancel());
    const own = replicas.get(group)?.raft;
    if (own?.serves === true) indexes.set(self, own.status().applied);
    return new Map(indexes);
  }

  /** Returns a status that is newer than this call. Reads that arrive during one request share the next. */
  #statusOf(node: NodeId): Promise<NodeStatus | undefined> {
    const { transport, logger } = this.#parts;
    const send = () => {
      const status = askStatus(transport, node, logger);
      this.#next.delete(node);
      this.#sent.set(node, status);
      return status;
    };
    const next = this.#next.get(node) ?? (this.#sent.get(node) ?? Promise.resolve()).then(send);
    this.#next.set(node, next);
    return next;
  }
}
