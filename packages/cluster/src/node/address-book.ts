import { asRingtideError, knows, type Logger, type NodeId, parseSeed, RingtideError } from "@ringtide/common";
import { addressText, memberOf, type NodeAddresses, type NodeRecord } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import { type Identity, membersIn } from "../formation/identity.ts";
import { meet } from "../formation/meet.ts";
import type { Peers } from "../health/peers.ts";
import type { MetaState } from "../meta/state.ts";
import type { Transport } from "../transport/transport.ts";
import type { Membership } from "./membership.ts";

interface AddressBookParts {
  readonly options: ClusterOptions;
  readonly nodeUuid: string;
  readonly membership: Membership;
  readonly state: MetaState;
  readonly transport: Pick<Transport, "setMembers">;
  readonly peers: Pick<Peers, "sinceHeartbeatMs">;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly logger: Logger;
}

/** Pause between two attempts, and the silence after which the seeds are asked. */
const INTERVAL_MS = 3000;
/** A node that joins waits for the answer, so a busy machine gets more time. */
const JOIN_HELLO_TIMEOUT_MS = 5000;

/**
 * Keeps track of nodes whose addresses change. A node is who its data directory says; its addresses are only where it is
 * now. Each internal call tells them, so the called node finds the caller at once. This node also tells the plan of the
 * cluster where it is. When it misses a member, as after all have moved, it looks for it at the seeds.
 */
export class AddressBook {
  readonly #parts: AddressBookParts;
  #nextMs: number;
  #running: Promise<void> | undefined;

  constructor(parts: AddressBookParts) {
    this.#parts = parts;
    this.#nextMs = parts.options.ports.clock.monotonicMs() + INTERVAL_MS;
  }

  /** A member has called, and says that this is its address. Nodes of the first release do not say it. */
  heard(from: NodeId, address: string | undefined): void {
    const addresses = parseSeed(address ?? "");
    if (addresses !== undefined) this.#found(from, addresses);
  }

  /**
   * A node has called that is no member as far as this node knows. It may have joined since, and even lead the group that
   * would tell of it. Then it is a member from now on.
   */
  heardFromNewer(id: NodeId, uuid: string, address: string | undefined): NodeRecord | undefined {
    const { membership, transport, logger } = this.#parts;
    const addresses = parseSeed(address ?? "");
    if (addresses === undefined || !Number.isSafeInteger(id) || uuid === "") return undefined;
    const node = { id, uuid, addresses };
    if (!membership.meetNewer(node)) return undefined;
    logger.info("a node has joined meanwhile", { node: id, addresses: addressText(addresses) });
    transport.setMembers(membership.list);
    return node;
  }

  #found(node: NodeId, addresses: NodeAddresses): void {
    const { membership, transport, logger } = this.#parts;
    if (!membership.met(node, addresses)) return;
    logger.info("a node has another address", { node, addresses: addressText(addresses) });
    transport.setMembers(membership.list);
  }

  /**
   * Makes sure that a node which wants to join is where it says. So a wrong address never takes the place of a member
   * that lives, and is noticed before replicas move there.
   */
  async checkReachable(newUuid: string, addresses: NodeAddresses): Promise<void> {
    const { options, nodeUuid, state } = this.#parts;
    const found = await meet(addresses, options, nodeUuid, state.formation.clusterUuid, {
      timeoutMs: JOIN_HELLO_TIMEOUT_MS,
    });
    if (found?.nodeUuid === newUuid) return;
    const at = addressText(addresses);
    if (found !== undefined)
      throw new RingtideError(
        "ADDRESS_IN_USE",
        `another node answers at ${at}: give the new one an address of its own`,
      );
    throw new RingtideError(
      "NET_UNREACHABLE",
      `this node cannot reach the new one at ${at}: check its cluster_rpc_ip and internal_meta_port, and the firewall`,
    );
  }

  /** Called at each tick. */
  tick(): void {
    const { options, logger } = this.#parts;
    const nowMs = options.ports.clock.monotonicMs();
    if (this.#running !== undefined || nowMs < this.#nextMs) return;
    this.#running = this.#look()
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("the cluster is told again where this node is", { code, reason: message });
      })
      .finally(() => {
        this.#nextMs = options.ports.clock.monotonicMs() + INTERVAL_MS;
        this.#running = undefined;
      });
  }

  async #look(): Promise<void> {
    const { options, membership, state, coordinator } = this.#parts;
    if (this.#missesSome()) await this.#askSeeds();
    const { self } = membership;
    const record = membership.find(self);
    if (record === undefined || !knows(state, "plan")) return;
    const { addresses, location } = options;
    if (addressText(record.addresses) === addressText(addresses) && record.location === location) return;
    const where = { addresses, ...(location !== undefined && { location }) };
    await coordinator.writeMeta(undefined, { kind: "setAddresses", node: self, ...where });
  }

  /**
   * A member has sent no heartbeat for a while. It may have moved, and those that hear from it need not be those that can
   * tell this node.
   */
  #missesSome(): boolean {
    const { membership, peers } = this.#parts;
    const { others } = membership;
    const isSilent = (id: NodeId) =>
      Math.min(peers.sinceHeartbeatMs(id, "meta"), peers.sinceHeartbeatMs(id, "data")) > INTERVAL_MS;
    return others.some(isSilent);
  }

  async #askSeeds(): Promise<void> {
    const { options, membership, nodeUuid, state } = this.#parts;
    const { clusterUuid } = state.formation;
    const own = addressText(options.addresses);
    const seeds = options.seeds.filter((seed) => addressText(seed) !== own);
    const answers = await Promise.all(seeds.map((seed) => meet(seed, options, nodeUuid, clusterUuid)));
    for (const [i, hello] of answers.entries()) {
      const member = memberOf(membership.list, hello?.nodeUuid ?? "");
      if (member !== undefined) this.#found(member.id, seeds[i] as NodeAddresses);
    }
  }
}

/**
 * Refuses to start a member whose directory is in the wrong place. DATA_DIR_IN_USE: its node runs at its last address, so
 * the directory is a copy, and two nodes with one identity would both vote. DATA_DIR_FOREIGN: the node was told to join
 * another cluster.
 */
export async function checkPlace(options: ClusterOptions, identity: Identity): Promise<void> {
  const { formation, nodeUuid } = identity;
  if (formation === undefined) return;
  const { clusterUuid } = formation;
  const { dataDirectory, addresses, seeds, join } = options;
  const last = memberOf(membersIn(identity), nodeUuid)?.addresses ?? addresses;
  const hasMoved = addressText(last) !== addressText(addresses);
  if (hasMoved && (await meet(last, options, nodeUuid, clusterUuid))?.nodeUuid === nodeUuid)
    throw new RingtideError(
      "DATA_DIR_IN_USE",
      `the node of ${dataDirectory} runs at ${addressText(last)}: this directory is a copy of its own`,
    );
  if (join === undefined) return;
  const met = await Promise.all(seeds.map((seed) => meet(seed, options, nodeUuid, clusterUuid)));
  const other = met.findIndex((hello) => ![clusterUuid, "", undefined].includes(hello?.clusterUuid));
  if (other < 0) return;
  throw new RingtideError(
    "DATA_DIR_FOREIGN",
    `${dataDirectory} belongs to cluster ${clusterUuid}, and ${addressText(seeds[other] as NodeAddresses)} of seed_nodes to ${met[other]?.clusterUuid}: add the node with an empty data directory`,
  );
}
