import {
  type ErrorCode,
  type KeyProblem,
  type Logger,
  type Net,
  type NodeId,
  parseSeed,
  RingtideError,
} from "@ringtide/common";
import { isFencedError } from "../base/fenced.ts";
import { addressText, type MemberRecord, memberOf, type NodeAddresses, type NodeRecord } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { PeriodicTask } from "../base/periodic-task.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import { type Identity, type IdentityFile, membersIn } from "../formation/identity.ts";
import { distinctAddresses, meet, possibleAddresses, probe, requireSupportedReleaseAt } from "../formation/meet.ts";
import { keyProblemOf } from "../formation/open-keyring.ts";
import type { Peers } from "../health/peers.ts";
import type { MetaState } from "../meta/state.ts";
import type { Transport } from "../transport/transport.ts";
import type { Membership } from "./membership.ts";

interface AddressBookParts {
  readonly options: ClusterOptions;
  readonly nodeUuid: string;
  readonly identity: IdentityFile;
  readonly membership: Membership;
  readonly state: MetaState;
  readonly transport: Pick<Transport, "setMembers" | "avoid">;
  readonly peers: Pick<Peers, "mayHaveMoved">;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly logger: Logger;
  /** Called when a member reports that this node is fenced. */
  readonly onRemoved: (error: unknown) => void;
}

/** The node that answers at an address. */
interface Responder {
  readonly addresses: NodeAddresses;
  /** Empty if the node refuses Hello. */
  readonly nodeUuid: string;
  readonly description: string;
}

const OTHER_CLUSTER = "a node of another cluster";
const NO_MEMBER = "a node that is not a member";
/** What a refusal of Hello says about the responder. */
const REFUSING_NODES: Partial<Record<ErrorCode, string>> = {
  CLUSTER_MISMATCH: OTHER_CLUSTER,
  NODE_REMOVED: NO_MEMBER,
};
const KEYLESS_NODES: Readonly<Record<KeyProblem, string>> = {
  refused: "a node with another internal_secret",
  unsupported: "a node of an earlier release, or another program",
};

/** The pause between attempts, and how long a member must be silent before the seeds are queried. */
const INTERVAL_MS = 3000;
/** The pause between searches while an address is wrong. Its member gets no calls until a search finds it. */
const WRONG_INTERVAL_MS = 1000;
/** Generous, for busy machines: a joining node waits for the outcome. */
const JOIN_HELLO_TIMEOUT_MS = 5000;

/**
 * Tracks nodes whose addresses change. A node's identity is in its data directory; its addresses only say where it runs
 * now. Every internal call carries the caller's addresses, so the callee learns of a change immediately. This node also
 * records its own addresses in the cluster plan. If a member is unreachable, for example after all nodes have moved,
 * this node looks for it at the addresses of the seeds and of all members.
 */
export class AddressBook {
  readonly #parts: AddressBookParts;
  readonly #searchTask: PeriodicTask;
  readonly #publishTask: PeriodicTask;
  /** The addresses that members have sent with their calls. A stale host name can make them wrong for this node. */
  readonly #advertised = new Map<NodeId, NodeAddresses>();
  /** By address: the results of the last search, and the addresses that nodes have advertised since. */
  readonly #responders = new Map<string, Responder>();

  constructor(parts: AddressBookParts) {
    const { options, nodeUuid, membership, transport } = parts;
    this.#parts = parts;
    transport.avoid(({ uuid, addresses }) => this.#otherNodeAt(addresses, uuid) !== undefined);
    this.#advertise(membership.self, nodeUuid, options.addresses);
    this.#searchTask = new PeriodicTask(options.ports, {
      name: "find_members",
      failureMessage: "failed to look for unreachable members; retrying",
      isWanted: (idleMs) => idleMs >= (membership.wrongAddresses.length > 0 ? WRONG_INTERVAL_MS : INTERVAL_MS),
      run: () => this.#searchOrReportFence(),
    });
    this.#publishTask = new PeriodicTask(options.ports, {
      name: "publish_address",
      failureMessage: "failed to update this node's address in the cluster; retrying",
      firstDelayMs: INTERVAL_MS,
      pauseMs: INTERVAL_MS,
      run: () => this.#publish(),
    });
  }

  /** Records the address that a member sent with a call. */
  heard({ id, uuid }: MemberRecord, address: string | undefined): void {
    const addresses = parseSeed(address ?? "");
    if (addresses === undefined || id === this.#parts.membership.self) return;
    const earlier = this.#advertised.get(id);
    if (earlier === undefined || addressText(earlier) !== addressText(addresses)) this.#advertise(id, uuid, addresses);
    else if (this.#otherNodeAt(addresses, uuid) === undefined && this.#found(id, addresses)) this.#reconnect();
  }

  #advertise(node: NodeId, nodeUuid: string, addresses: NodeAddresses): void {
    this.#advertised.set(node, addresses);
    this.#responders.set(addressText(addresses), { addresses, nodeUuid, description: `node ${node}` });
    this.#found(node, addresses);
    this.#reconnect();
  }

  #otherNodeAt(addresses: NodeAddresses, expectedUuid: string): Responder | undefined {
    const responder = this.#responders.get(addressText(addresses));
    return responder?.nodeUuid === expectedUuid ? undefined : responder;
  }

  #advertisedBy({ id, addresses }: MemberRecord): NodeAddresses {
    return this.#advertised.get(id) ?? addresses;
  }

  /** The members that call these addresses their own. With stale host names, this node may reach them at others. */
  ownersOf(addresses: NodeAddresses): readonly NodeRecord[] {
    const { membership, state } = this.#parts;
    return membership.list.filter((member) => {
      const recorded = memberOf(state.members, member.uuid) ?? member;
      return addressText(this.#advertisedBy(recorded)) === addressText(addresses);
    });
  }

  get #others(): readonly NodeRecord[] {
    const { list, self } = this.#parts.membership;
    return list.filter(({ id, isLost }) => id !== self && isLost !== true);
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

  /** Returns true if the member's address has changed. */
  #found(node: NodeId, addresses: NodeAddresses): boolean {
    const { membership, logger } = this.#parts;
    if (!membership.met(node, addresses)) return false;
    logger.info("node address changed", { node, addresses: addressText(addresses) });
    return true;
  }

  /** Updates the list of wrong addresses, and the transport's connections. */
  #reconnect(): void {
    const { membership, transport, logger } = this.#parts;
    const earlier = membership.wrongAddresses;
    membership.wrongAddresses = this.#others.flatMap((member) => {
      const addresses = this.#advertisedBy(member);
      const found = this.#otherNodeAt(addresses, member.uuid)?.description;
      const address = `${addresses.host}:${addresses.metaPort}`;
      return found === undefined ? [] : [{ node: member.id, address, found }];
    });
    for (const { node, address, found } of membership.wrongAddresses)
      if (!earlier.some((wrong) => wrong.node === node && wrong.found === found))
        logger.warn("the wrong node answers at a member's address", { node, address, found });
    transport.setMembers(membership.list);
  }

  /**
   * Checks that a joining node is reachable at the address that it claims. A wrong address thus never displaces a live
   * member, and is noticed before replicas move there. `net` calls with the key that the node has used.
   */
  async checkReachable(newUuid: string, addresses: NodeAddresses, net: Net): Promise<void> {
    const { identity } = this.#parts;
    const options = { ...this.#parts.options, ports: { ...this.#parts.options.ports, net } };
    const found = await meet(addresses, options, identity.now, { timeoutMs: JOIN_HELLO_TIMEOUT_MS });
    if (found?.nodeUuid === newUuid) return requireSupportedReleaseAt(addresses, options);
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

  /** The search does not wait for the update of the plan, which may need the missing members for a majority. */
  tick(): void {
    this.search();
    this.#publishTask.tick();
  }

  /** Looks for missing members, if that is due. */
  search(): void {
    this.#searchTask.tick();
  }

  async #searchOrReportFence(): Promise<void> {
    try {
      await this.#search();
    } catch (error) {
      if (!isFencedError(error)) throw error;
      this.#parts.onRemoved(error);
    }
  }

  /** Records this node's addresses, location and weight in the plan. */
  async #publish(): Promise<void> {
    const { options, identity, membership, state, coordinator } = this.#parts;
    const { self } = membership;
    const record = state.members.find(({ id }) => id === self);
    const isCatchingUp = state.appliedIndex < (identity.now.known?.index ?? 0);
    if (record === undefined || isCatchingUp) return;
    const { addresses, location, weight = 1 } = options;
    if ((record.weight ?? 1) !== weight)
      await coordinator.writeMeta(undefined, { kind: "setWeight", node: self, weight });
    if (addressText(record.addresses) === addressText(addresses) && record.location === location) return;
    await coordinator.writeMeta(undefined, {
      kind: "setAddresses",
      node: self,
      addresses,
      ...(location !== undefined && { location }),
      mayShare: true,
    });
  }

  /** Whether the member may be elsewhere. The nodes that know its new address may be unable to pass it on. */
  #isMissing(node: NodeId): boolean {
    const { peers, membership } = this.#parts;
    return peers.mayHaveMoved(node) || membership.wrongAddresses.some((wrong) => wrong.node === node);
  }

  async #search(): Promise<void> {
    const missing = this.#others.filter(({ id }) => this.#isMissing(id));
    if (missing.length === 0 && this.#responders.size === 0) return;
    const answers = await Promise.all(this.#addressesToSearch(missing).map((at) => this.#whoAnswers(at)));
    const responders = answers.filter((responder) => responder !== undefined);
    this.#responders.clear();
    for (const responder of responders) this.#responders.set(addressText(responder.addresses), responder);
    for (const member of missing) {
      const places = responders.filter(({ nodeUuid }) => nodeUuid === member.uuid).map(({ addresses }) => addresses);
      const advertised = addressText(this.#advertisedBy(member));
      const place = places.find((addresses) => addressText(addresses) === advertised) ?? places[0];
      if (place !== undefined) this.#found(member.id, place);
    }
    this.#reconnect();
  }

  #addressesToSearch(missing: readonly NodeRecord[]): readonly NodeAddresses[] {
    if (missing.length === 0) return [];
    const { options, identity, membership } = this.#parts;
    // A missing member cannot be at the address of one that is reached, and each question costs a new connection.
    const reached = this.#others.filter(({ id }) => !missing.some((member) => member.id === id));
    const taken = new Set(reached.map(({ addresses }) => addressText(addresses)));
    // If host names are stale, even this node's own name may lead to a member.
    if (membership.wrongAddresses.length === 0) taken.add(addressText(options.addresses));
    return distinctAddresses([
      ...missing.flatMap((member) => [member.addresses, this.#advertisedBy(member)]),
      ...possibleAddresses(options, membersIn(identity.now)).filter((at) => !taken.has(addressText(at))),
    ]);
  }

  async #whoAnswers(addresses: NodeAddresses): Promise<Responder | undefined> {
    const { options, identity, membership, state } = this.#parts;
    const answer = await probe(addresses, options, identity.now);
    if (answer instanceof RingtideError) {
      const problem = keyProblemOf(answer);
      const description = problem === undefined ? REFUSING_NODES[answer.code] : KEYLESS_NODES[problem];
      return description === undefined ? undefined : { addresses, nodeUuid: "", description };
    }
    const { nodeUuid, clusterUuid } = answer;
    const member = memberOf(membership.list, nodeUuid);
    if (member !== undefined) return { addresses, nodeUuid, description: `node ${member.id}` };
    const isForeign = clusterUuid !== "" && clusterUuid !== state.formation.clusterUuid;
    return { addresses, nodeUuid, description: isForeign ? OTHER_CLUSTER : NO_MEMBER };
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
  if (hasMoved && (await meet(last, options, identity))?.nodeUuid === nodeUuid)
    throw new RingtideError(
      "DATA_DIR_IN_USE",
      `the node of ${dataDirectory} is already running at ${addressText(last)}: this directory is a copy of its data directory`,
    );
  if (join === undefined) return;
  const met = await Promise.all(seeds.map((seed) => meet(seed, options, identity)));
  const other = met.findIndex((hello) => ![clusterUuid, "", undefined].includes(hello?.clusterUuid));
  // If the seeds also lead to this node's own cluster, the foreign one only has a member's earlier address.
  if (other < 0 || met.some((hello) => hello?.clusterUuid === clusterUuid)) return;
  throw new RingtideError(
    "DATA_DIR_FOREIGN",
    `${dataDirectory} belongs to cluster ${clusterUuid}, but ${addressText(seeds[other] as NodeAddresses)} in seed_nodes belongs to ${met[other]?.clusterUuid}: add the node with an empty data directory`,
  );
}
