import { RingtideError } from "@ringtide/common";
import type { OpenSessionResponse } from "@ringtide/proto";

/** Keeps a session in its cluster when a node of another cluster gets the address of a member. */
export class ClusterCheck {
  /** The addresses that the application gave, each with the UUID of the cluster that last answered there. */
  readonly #given = new Map<string, string | undefined>();
  /** The addresses of the session's cluster, as of its first response. */
  #members: ReadonlySet<string> = new Set();
  #clusterUuid: string | undefined;

  addGiven(address: string): void {
    this.#given.set(address, undefined);
  }

  /** Returns a retryable error if the session must not use the node that sent this response. */
  refusalOf(address: string, { clusterUuid, nodes }: OpenSessionResponse): RingtideError | undefined {
    const isGiven = this.#given.has(address);
    if (isGiven) this.#given.set(address, clusterUuid);
    if (clusterUuid === this.#clusterUuid) return undefined;
    // A restored cluster has a new UUID. If it answers at all given addresses, a new session would use it too.
    const isReplaced = Array.from(this.#given.values()).every((uuid) => uuid === clusterUuid);
    // An application may list a standby cluster after its own.
    const isStandby = isGiven && !this.#members.has(address);
    if (this.#clusterUuid !== undefined && !isReplaced && !isStandby)
      return new RingtideError(
        "NET_UNREACHABLE",
        `${address} now belongs to cluster ${clusterUuid}, but this session to cluster ${this.#clusterUuid}: correct the address, or connect again to use that cluster`,
      );
    this.#clusterUuid = clusterUuid;
    this.#members = new Set([address, ...nodes.map((node) => node.address)]);
    return undefined;
  }
}
