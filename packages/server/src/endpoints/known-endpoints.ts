import { endpointAddress, type NodeStatus, type RunningCluster } from "@ringtide/cluster";
import type { Address, Clock, EndpointName, NodeId } from "@ringtide/common";

/** How long the addresses are cached. */
const KNOWN_MS = 10_000;

/** Caches all nodes' listener addresses. It fills in the background, so the first writes get no redirect. */
export class KnownEndpoints {
  readonly #cluster: RunningCluster;
  readonly #clock: Clock;
  #statuses: ReadonlyMap<NodeId, NodeStatus | undefined> = new Map();
  #asked: Promise<void> = Promise.resolve();
  #nextMs = Number.NEGATIVE_INFINITY;

  constructor(cluster: RunningCluster, clock: Clock) {
    this.#cluster = cluster;
    this.#clock = clock;
  }

  of(endpoint: EndpointName, node: NodeId): Address | undefined {
    void this.#ask();
    return endpointAddress(this.#statuses.get(node), endpoint);
  }

  /** Returns the address of `endpoint` on every other node that responds. */
  async others(endpoint: EndpointName): Promise<ReadonlyMap<NodeId, Address>> {
    await this.#ask();
    const others = new Map<NodeId, Address>();
    for (const [node, status] of this.#statuses) {
      const address = endpointAddress(status, endpoint);
      if (node !== this.#cluster.self && address !== undefined) others.set(node, address);
    }
    return others;
  }

  /** Refreshes an expired cache. Never rejects: a node that does not respond has no status. */
  #ask(): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#nextMs) {
      this.#nextMs = nowMs + KNOWN_MS;
      this.#asked = this.#cluster.clusterStatus().then((statuses) => {
        this.#statuses = statuses;
      });
    }
    return this.#asked;
  }
}
