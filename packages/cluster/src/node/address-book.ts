import { asRingtideError, knows, type Logger, type NodeId, parseSeed, RingtideError } from "@ringtide/common";
import { isFencedError } from "../base/fenced.ts";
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
  /** Called when a seed reports that this node is fenced. */
  readonly onRemoved: (error: unknown) => void;
}

/** The pause between attempts, and how long a member must be silent before the seeds are queried. */
const INTERVAL_MS = 3000;
/** Generous, for busy machines: a joining node waits for the outcome. */
const JOIN_HELLO_TIMEOUT_MS = 5000;

/**
 * Tracks nodes whose addresses change. A node's identity is in its data directory; its addresses only say where it runs
 * now. Every internal call carries the caller's addresses, so the callee learns of a change immediately. This node also
 * records its own addresses in the cluster plan. If a member is silent, for example after all nodes have moved, this
 * node looks for it at the seed addresses.
 */
export class AddressBook {
  readonly #parts: AddressBookParts;
  #nextMs: number;
  #running: Promise<void> | undefined;

  constructor(parts: AddressBookParts) {
    this.#parts = parts;
    this.#nextMs = parts.options.ports.clock.monotonicMs() + INTERVAL_MS;
  }

  /** Records the address that a member sent with a call. Nodes of release 0.1.0 send none. */
  heard(from: NodeId, address: string | undefined): void {
    const addresses = parseSeed(address ?? "");
    if (addresses !== undefined) this.#found(from, addresses);
  }

  /**
   * Handles a call from a node that this node does not know as a member. It may have joined recently, and may even lead
   * the meta group that would announce it. If so, it counts as a member from now on.
   */
  heardFromNewer(id: NodeId, uuid: string, address: string | undefined): NodeRecord | undefined {
    const { membership, transport, logger } = this.#parts;
    const addresses = parseSeed(address ?? "");
    if (addresses === undefined || !Number.isSafeInteger(id) || uuid === "") return undefined;
    const node = { id, uuid, addresses };
    if (!membership.meetNewer(node)) return undefined;
    logger.info("discovered a node that joined recently", { node: id, addresses: addressText(addresses) });
    transport.setMembers(membership.list);
    return node;
  }

  #found(node: NodeId, addresses: NodeAddresses): void {
    const { membership, transport, logger } = this.#parts;
    if (!membership.met(node, addresses)) return;
    logger.info("node address changed", { node, addresses: addressText(addresses) });
    transport.setMembers(membership.list);
  }

  /**
   * Checks that a joining node is reachable at the address that it claims. A wrong address thus never displaces a live
   * member, and is noticed before replicas move there.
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
        `another node answers at ${at}: give the new node an address of its own`,
      );
    throw new RingtideError(
      "NET_UNREACHABLE",
      `this node cannot reach the new node at ${at}: check its cluster_rpc_ip and internal_meta_port, and the firewall`,
    );
  }

  tick(): void {
    const { options, logger } = this.#parts;
    const nowMs = options.ports.clock.monotonicMs();
    if (this.#running !== undefined || nowMs < this.#nextMs) return;
    this.#running = this.#look()
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        if (isFencedError(error)) this.#parts.onRemoved(error);
        else logger.warn("failed to update this node's address in the cluster; retrying", { code, reason: message });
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
    const { addresses, location, weight = 1 } = options;
    if (knows(state, "weights") && (record.weight ?? 1) !== weight)
      await coordinator.writeMeta(undefined, { kind: "setWeight", node: self, weight });
    if (addressText(record.addresses) === addressText(addresses) && record.location === location) return;
    const where = { addresses, ...(location !== undefined && { location }) };
    await coordinator.writeMeta(undefined, { kind: "setAddresses", node: self, ...where });
  }

  /**
   * Whether any member has been silent for a while. It may have moved, and the nodes that know its new address may be
   * unable to pass it on to this node.
   */
  #missesSome(): boolean {
    return this.#parts.membership.others.some((id) => this.#isSilent(id));
  }

  #isSilent(node: NodeId): boolean {
    const { peers } = this.#parts;
    return Math.min(peers.sinceHeartbeatMs(node, "meta"), peers.sinceHeartbeatMs(node, "data")) > INTERVAL_MS;
  }

  async #askSeeds(): Promise<void> {
    const { options, membership, nodeUuid, state } = this.#parts;
    const { clusterUuid } = state.formation;
    // A silent member cannot be at the address of one that is heard, and each question costs a new connection.
    const heard = membership.list.filter(({ id }) => !this.#isSilent(id));
    const taken = new Set([options, ...heard].map(({ addresses }) => addressText(addresses)));
    const seeds = options.seeds.filter((seed) => !taken.has(addressText(seed)));
    const answers = await Promise.all(seeds.map((seed) => meet(seed, options, nodeUuid, clusterUuid)));
    for (const [i, hello] of answers.entries()) {
      const member = memberOf(membership.list, hello?.nodeUuid ?? "");
      if (member !== undefined) this.#found(member.id, seeds[i] as NodeAddresses);
    }
  }
}

/**
 * Refuses to start a member with a misplaced data directory. Throws DATA_DIR_IN_USE if the node still runs at its last
 * address: the directory is then a copy, and two nodes with one identity would both vote. Throws DATA_DIR_FOREIGN if
 * the node is configured to join a different cluster.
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
      `the node of ${dataDirectory} is already running at ${addressText(last)}: this directory is a copy of its data directory`,
    );
  if (join === undefined) return;
  const met = await Promise.all(seeds.map((seed) => meet(seed, options, nodeUuid, clusterUuid)));
  const other = met.findIndex((hello) => ![clusterUuid, "", undefined].includes(hello?.clusterUuid));
  if (other < 0) return;
  throw new RingtideError(
    "DATA_DIR_FOREIGN",
    `${dataDirectory} belongs to cluster ${clusterUuid}, but ${addressText(seeds[other] as NodeAddresses)} in seed_nodes belongs to ${met[other]?.clusterUuid}: add the node with an empty data directory`,
  );
}
