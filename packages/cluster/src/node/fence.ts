import { type NodeId, RingtideError, sleep } from "@ringtide/common";
import type { MemberRecord } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { PeriodicTask } from "../base/periodic-task.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import { type IdentityFile, isFencedIn } from "../formation/identity.ts";
import { meet } from "../formation/meet.ts";
import { type Peers, SILENT_HEARTBEATS, SPARSE_HEARTBEATS } from "../health/peers.ts";
import type { MetaState } from "../meta/state.ts";
import type { Transport } from "../transport/transport.ts";
import type { Membership } from "./membership.ts";

interface FenceParts {
  readonly options: ClusterOptions;
  readonly identity: IdentityFile;
  readonly membership: Membership;
  readonly state: MetaState;
  readonly peers: Pick<Peers, "sendsHeartbeats">;
  readonly transport: Pick<Transport, "setMembers">;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
}

export interface FenceRequest {
  /** `check` fails with NODE_NOT_LOST if one of the nodes is running. `store` fences them. */
  readonly step: "check" | "store";
  readonly nodes: readonly MemberRecord[];
}

const RETRY_MS = 1000;

/**
 * This node's part in fencing lost nodes. The lost nodes still form a majority of their old groups, so they would accept
 * writes and overwrite the survivors' logs if they returned. The fence is in the identity file, because it must be
 * durable before the meta group has a leader again.
 */
export class Fence {
  readonly task: PeriodicTask;
  readonly #parts: FenceParts;

  constructor(parts: FenceParts) {
    this.#parts = parts;
    this.task = new PeriodicTask(parts.options.ports, {
      name: "mark_lost_nodes",
      failureMessage: "failed to mark a fenced node as lost in the plan; retrying",
      logFields: () => ({ node: this.#unmarkedNode() }),
      retryMs: RETRY_MS,
      isWanted: () => this.#unmarkedNode() !== undefined,
      run: () => this.#markLost(),
    });
  }

  async serve({ step, nodes }: FenceRequest): Promise<void> {
    const added = nodes.filter(({ uuid }) => !isFencedIn(this.#parts.identity.now, uuid));
    if (added.length === 0) return;
    if (step === "store") await this.#store(added);
    else await Promise.all(added.map((node) => this.#requireLost(node)));
  }

  async #requireLost({ id, uuid, addresses }: MemberRecord): Promise<void> {
    const { options, identity, membership } = this.#parts;
    // A node that is still starting sends no heartbeats, but responds to Hello.
    const [hello, isHeard] = await Promise.all([meet(addresses, options, identity.now), this.#sendsHeartbeats(id)]);
    if (hello?.nodeUuid !== uuid && !isHeard) return;
    throw new RingtideError(
      "NODE_NOT_LOST",
      `node ${id} is not lost: node ${membership.self} still hears it. Wait until it has started, repair the network, or stop it. Nothing was changed`,
    );
  }

  async #sendsHeartbeats(node: NodeId): Promise<boolean> {
    const { options, peers } = this.#parts;
    if (!peers.sendsHeartbeats(node)) return false;
    // A script may have stopped the node just before the command.
    await sleep(options.ports.clock, (SILENT_HEARTBEATS + SPARSE_HEARTBEATS) * options.heartbeatMs);
    return peers.sendsHeartbeats(node);
  }

  async #store(nodes: readonly MemberRecord[]): Promise<void> {
    const { options, identity, membership, transport } = this.#parts;
    await identity.fence(nodes.map(({ uuid }) => uuid));
    transport.setMembers(membership.list);
    options.ports.logger.warn("lost nodes fenced, as requested", { nodes: nodes.map(({ id }) => id) });
  }

  /** Marks fenced nodes as lost in the plan, from which absent and future members learn of the fence. */
  async #markLost(): Promise<void> {
    const node = this.#unmarkedNode();
    if (node !== undefined) await this.#parts.coordinator.writeMeta(undefined, { kind: "markLost", node });
  }

  #unmarkedNode(): NodeId | undefined {
    const { identity, state } = this.#parts;
    if (identity.now.fenced === undefined) return undefined;
    return state.members.find(({ uuid, isLost }) => isLost !== true && isFencedIn(identity.now, uuid))?.id;
  }
}
