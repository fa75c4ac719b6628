import {
  type Address,
  type Caller,
  type GroupNumber,
  groupName,
  type Listener,
  type NodeId,
  RingtideError,
  type ServiceHandlers,
  supports,
} from "@ringtide/common";
import {
  BlockDigestsRequest,
  decodeMessage,
  encodeMessage,
  FilePartRequest,
  ForceRequest,
  HelloMessage,
  HoldSnapshotRequest,
  MembersRequest,
  Nothing,
  OpenSnapshotRequest,
  ReadIndexRequest,
  ReadIndexResponse,
  ReadRequest,
} from "@ringtide/proto";
import { fencedError, type RemovalEvidence, removedError } from "../base/fenced.ts";
import type { GroupPort } from "../base/group-port.ts";
import { DATA_SERVICE, HEARTBEAT_SERVICE, META_SERVICE } from "../base/group-port.ts";
import { addressText, type FormationRecord, memberOf } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { CONSOLE_CALL } from "../coordinator/console-calls.ts";
import { LEADER_READ_CALL } from "../coordinator/leader-reads.ts";
import { QUERIES_CALL } from "../coordinator/node-queries.ts";
import { USAGE_CALL } from "../coordinator/usage.ts";
import type { Generations } from "../formation/generations.ts";
import { type IdentityFile, isFencedIn, knownMembersIn, membersIn } from "../formation/identity.ts";
import type { JoinResponse } from "../formation/join.ts";
import { type Keyring, SECRET_HEADER } from "../formation/keyring.ts";
import { olderReleaseError } from "../formation/older-release.ts";
import { checkAgreement, helloOf, type SelfDescription } from "../formation/seed-formation.ts";
import { CONTENT_CALL } from "../repair/comparison.ts";
import { EXAMINE_CALL } from "../repair/examination.ts";
import { JOB_CALL } from "../repair/jobs.ts";
import { LOSSES_CALL } from "../repair/losses.ts";
import { MAX_MESSAGE_BYTES, RECEIVER_KEY } from "../transport/call-options.ts";
import { serveForward } from "../transport/forwarder.ts";
import { encodeJson, type JsonCall } from "../transport/json-call.ts";
import { wrongNodeError } from "../transport/peer-connection.ts";
import { serveReads } from "../transport/serve-reads.ts";
import { admitNode } from "./admission.ts";
import { FENCE_CALL, RECREATE_CALL } from "./force-quorum.ts";
import { HISTORY_CALL } from "./node-status.ts";
import type { RunningCluster } from "./running-cluster.ts";
import { SECRETS_CALL } from "./secret-rotation.ts";

type MemberHandler = (cluster: RunningCluster, bytes: Uint8Array, caller: Caller) => Promise<Uint8Array>;

/** The unary calls that only members may make, by port and method. The caller is checked before a handler runs. */
const MEMBER_CALLS: Record<GroupPort, Record<string, MemberHandler>> = {
  meta: {
    LocalStatus: async (cluster, bytes, caller) => {
      decodeMessage(Nothing, bytes, `status request of ${caller.remote}`);
      return encodeJson(cluster.localStatus());
    },
    ReadIndex: async (cluster, bytes) => {
      const { withinMs } = decodeMessage(ReadIndexRequest, bytes, "read index request");
      return encodeMessage(ReadIndexResponse, { index: await cluster.coordinator.metaReadIndex(withinMs) });
    },
    Force: async (cluster, bytes) => {
      const { group, term } = decodeMessage(ForceRequest, bytes, "force-quorum request");
      await cluster.forceHere(group, term);
      return encodeMessage(Nothing, {});
    },
    ...jsonHandler(HISTORY_CALL, async (cluster) => cluster.localHistory()),
    ...jsonHandler(FENCE_CALL, async (cluster, request) => {
      await cluster.fence.serve(request);
      return {};
    }),
    ...jsonHandler(RECREATE_CALL, async (cluster, { group }) => {
      await cluster.recreateHere(group);
      return {};
    }),
  },
  data: {
    HoldSnapshot: async (cluster, bytes) => {
      cluster.snapshots.hold(decodeMessage(HoldSnapshotRequest, bytes, "request to hold a snapshot"));
      return encodeMessage(Nothing, {});
    },
    States: async (cluster, bytes) => cluster.stateReports.answer(bytes),
    Members: async (cluster, bytes) => {
      const { group, withinMs } = decodeMessage(MembersRequest, bytes, "request for the members of a group");
      return encodeJson(await cluster.membersHere(group, withinMs));
    },
    ...jsonHandler(EXAMINE_CALL, (cluster, request) => cluster.examination.own(request)),
    ...jsonHandler(CONTENT_CALL, (cluster, request) => cluster.comparison.own(request)),
    ...jsonHandler(JOB_CALL, (cluster, request) => cluster.jobs.answer(request)),
    ...jsonHandler(LOSSES_CALL, (cluster, request) => cluster.losses.answer(request)),
    ...jsonHandler(QUERIES_CALL, async (cluster, request) => cluster.queries.answer(request)),
    ...jsonHandler(CONSOLE_CALL, (cluster, request) => cluster.consoleCalls.answer(request)),
    ...jsonHandler(LEADER_READ_CALL, (cluster, request) => cluster.coordinator.leaderReads.answer(request)),
    ...jsonHandler(USAGE_CALL, (cluster, request) => cluster.coordinator.usage.answer(request)),
  },
};

function jsonHandler<Request, Response>(
  call: JsonCall<Request, Response>,
  handle: (cluster: RunningCluster, request: Request) => Promise<NoInfer<Response>>,
): Record<string, MemberHandler> {
  return { [call.method]: async (cluster, bytes) => encodeJson(await handle(cluster, call.decodeRequest(bytes))) };
}

/** The response to a request for a replica that this node has lost too. */
function lostReplica(group: GroupNumber): RingtideError {
  return new RingtideError(
    "DISK_CORRUPT",
    `that node has lost its replica of ${groupName(group)} too, and is itself waiting for a snapshot`,
    {
      details: { lostGroup: group },
    },
  );
}

export function isLostReplica(error: RingtideError, group: GroupNumber): boolean {
  return error.details["lostGroup"] === group;
}

/**
 * The four internal ports of a node. They listen from startup, so that a port in use is noticed immediately. Until the
 * cluster has formed, they serve only Hello.
 */
export class PeerServices {
  readonly #options: ClusterOptions;
  readonly #self: SelfDescription;
  readonly #generations: Pick<Generations, "heardOf" | "hear" | "known">;
  readonly #identity: IdentityFile;
  readonly #keyring: Keyring;
  readonly #listeners: Listener[] = [];
  /** Aborts file transfers. Receivers continue with another node, so a shutdown does not wait for them. */
  readonly #stopping = new AbortController();
  #record: FormationRecord | undefined;
  #running: RunningCluster | undefined;
  /** Groups whose replica this node has lost, and fetches from other nodes during startup. */
  #lost: ReadonlySet<GroupNumber> = new Set();
  /** The members that have called with a release that is too old. */
  readonly #olderMembers = new Set<NodeId>();

  constructor(
    options: ClusterOptions,
    self: SelfDescription,
    generations: Pick<Generations, "heardOf" | "hear" | "known">,
    identity: IdentityFile,
    keyring: Keyring,
  ) {
    this.#options = options;
    this.#self = self;
    this.#generations = generations;
    this.#identity = identity;
    this.#keyring = keyring;
  }

  async open(): Promise<void> {
    const { metaPort, dataPort } = this.#options.addresses;
    await this.#listen(metaPort, META_SERVICE, this.#metaHandlers());
    await this.#listen(metaPort + 1, HEARTBEAT_SERVICE, this.#heartbeatHandlers("meta"));
    await this.#listen(dataPort, DATA_SERVICE, this.#dataHandlers());
    await this.#listen(dataPort + 1, HEARTBEAT_SERVICE, this.#heartbeatHandlers("data"));
  }

  async #listen(port: number, service: string, handlers: ServiceHandlers): Promise<void> {
    const address: Address = { host: this.#options.bindHost, port };
    const listener = await this.#options.ports.net.listen(address, {
      service,
      handlers,
      maxConnections: this.#options.maxConnections,
      maxMessageBytes: MAX_MESSAGE_BYTES,
      authorize: (caller) => this.#authorize(caller),
    });
    this.#listeners.push(listener);
  }

  /** From now on, the response to Hello identifies the cluster. */
  formed(record: FormationRecord): void {
    this.#record = record;
  }

  /** From now on, requests for a snapshot of these groups are told that this node has lost its replica. */
  lack(groups: ReadonlySet<GroupNumber>): void {
    this.#lost = groups;
  }

  /** From now on, all calls are served. */
  run(cluster: RunningCluster): void {
    this.#running = cluster;
  }

  /** A member that has called with a release that is too old, if there is one. */
  get olderMember(): NodeId | undefined {
    return this.#olderMembers.values().next().value;
  }

  #refuseOlder(node: NodeId): RingtideError {
    const error = olderReleaseError(`node ${node}`);
    if (!this.#olderMembers.has(node))
      this.#options.ports.logger.error("refusing the calls of a member", { code: error.code, reason: error.message });
    this.#olderMembers.add(node);
    return error;
  }

  /** The port has checked the key. Calls without one arrive only while the node accepts the protocol of 0.6.0. */
  #authorize({ keyId, metadata, remote }: Caller): void {
    if (keyId === undefined && (metadata[SECRET_HEADER] ?? "") !== this.#keyring.oldestSecret)
      throw new RingtideError("UNAUTHENTICATED", `${remote} sent a wrong internal_secret`);
  }

  #isEncrypted({ keyId }: Caller): boolean {
    return keyId !== undefined || this.#options.tls === "required";
  }

  async #exchangeSecrets(request: Uint8Array, caller: Caller): Promise<Uint8Array> {
    this.#member(caller);
    if (!this.#isEncrypted(caller))
      throw new RingtideError("UNAUTHENTICATED", `${caller.remote} asked for the secrets without encryption`);
    await this.#keyring.receive(SECRETS_CALL.decodeRequest(request), `request of ${caller.remote}`);
    return encodeJson(this.#keyring.message);
  }

  #rejectFenced(nodeUuid = ""): void {
    if (isFencedIn(this.#identity.now, nodeUuid)) throw fencedError("this node", this.#evidenceFor(nodeUuid));
  }

  #evidenceFor(nodeUuid: string): RemovalEvidence {
    const senderUuid = this.#self.nodeUuid;
    return { nodeUuid, senderId: memberOf(membersIn(this.#identity.now), senderUuid)?.id ?? 0, senderUuid };
  }

  /** After addresses were swapped, or with a stale host name, calls arrive that are meant for another node. */
  #rejectMisdirected({ metadata }: Caller): void {
    const { nodeUuid } = this.#self;
    if (metadata["ringtide-uuid"] === nodeUuid) throw wrongNodeError("the node has called itself");
    const receiver = metadata[RECEIVER_KEY] ?? nodeUuid;
    if (receiver !== nodeUuid) throw wrongNodeError(`its UUID is ${nodeUuid}, not ${receiver}`);
  }

  async #ping(padding: Uint8Array, caller: Caller): Promise<Uint8Array> {
    this.#rejectMisdirected(caller);
    return padding;
  }

  /**
   * Returns the calling member. Throws CLUSTER_MISMATCH, NODE_REMOVED or NODE_MISMATCH for any other caller,
   * UNSUPPORTED if its release is too old, and NET_UNREACHABLE if the call is meant for another node.
   */
  #member(caller: Caller): { readonly cluster: RunningCluster; readonly from: NodeId } {
    this.#rejectFenced(caller.metadata["ringtide-uuid"]);
    const cluster = this.#running;
    if (cluster === undefined) {
      this.#rejectMisdirected(caller);
      throw new RingtideError("NOT_FORMED", "this node is starting");
    }
    const { metadata, remote } = caller;
    if (metadata["ringtide-cluster"] !== cluster.record.clusterUuid) {
      throw new RingtideError(
        "CLUSTER_MISMATCH",
        `${remote} belongs to cluster ${metadata["ringtide-cluster"] ?? "(none)"}, this node to ${cluster.record.clusterUuid}`,
      );
    }
    const from = Number(metadata["ringtide-node"]);
    const { "ringtide-uuid": uuid = "", "ringtide-address": address } = metadata;
    if (cluster.isRemoved(from)) throw removedError(from, this.#evidenceFor(uuid));
    const member =
      cluster.members.find((candidate) => candidate.id === from) ??
      cluster.addressBook.heardFromNewer(from, uuid, address);
    if (member === undefined || member.uuid !== uuid) {
      throw new RingtideError(
        "NODE_MISMATCH",
        `${remote} claims to be node ${from}, but its data directory is not that node's`,
      );
    }
    if (!(RECEIVER_KEY in metadata)) throw this.#refuseOlder(from);
    // A misdirected call shows where its caller is, too. Nodes with rotated addresses find each other this way.
    cluster.addressBook.heard(member, address);
    this.#rejectMisdirected(caller);
    return { cluster, from };
  }

  #memberHandlers(port: GroupPort): NonNullable<ServiceHandlers["unary"]> {
    return Object.fromEntries(
      Object.entries(MEMBER_CALLS[port]).map(([method, handle]) => [
        method,
        async (bytes: Uint8Array, caller: Caller) => handle(this.#member(caller).cluster, bytes, caller),
      ]),
    );
  }

  #metaHandlers(): ServiceHandlers {
    return {
      unary: {
        ...this.#memberHandlers("meta"),
        Hello: async (request, caller) => this.#hello(request, caller),
        Ping: (nothing, caller) => this.#ping(nothing, caller),
        Echo: (padding, caller) => this.#ping(padding, caller),
        Join: (request, caller) => this.#join(request, caller),
        Replace: (request, caller) => this.#join(request, caller),
        [SECRETS_CALL.method]: (request, caller) => this.#exchangeSecrets(request, caller),
      },
      duplex: this.#groupHandlers("meta"),
    };
  }

  async #join(request: Uint8Array, caller: Caller): Promise<Uint8Array> {
    const keyring = this.#keyring;
    if (this.#running?.hasMinimumVersion !== true || keyring.isLost)
      throw new RingtideError("NOT_FORMED", "this node is starting");
    const isEncrypted = this.#isEncrypted(caller);
    if (!isEncrypted && supports(this.#running.metaState, "clusterSecret"))
      throw new RingtideError(
        "UNAUTHENTICATED",
        "the cluster is upgraded, and admits only nodes of 0.7.0 or later that have the cluster secret",
      );
    const answer = await admitNode(this.#running, this.#self, keyring, request, caller);
    if (answer === undefined) return encodeJson({});
    // Read after the node has become a member, because no step is taken without it from then on.
    const secrets = isEncrypted ? keyring.secrets : undefined;
    return encodeJson({ ...answer, ages: this.#generations.known, secrets } satisfies JoinResponse);
  }

  #groupHandlers(port: GroupPort): NonNullable<ServiceHandlers["duplex"]> {
    return {
      Raft: (stream, caller) => {
        const { cluster, from } = this.#member(caller);
        cluster.transport.acceptRaft(stream, from, caller, port);
      },
      Forward: (stream, caller) => {
        const { cluster } = this.#member(caller);
        serveForward(stream, (request) => {
          // The stream may be older than the fence.
          this.#rejectFenced(caller.metadata["ringtide-uuid"]);
          if (port === "data" && !cluster.hasMinimumVersion)
            throw new RingtideError("NO_LEADER", `node ${cluster.self} is waiting for the cluster version`);
          return cluster.coordinator.serve(request, this.#options.writeTimeoutMs);
        });
      },
    };
  }

  #dataHandlers(): ServiceHandlers {
    return {
      duplex: {
        ...this.#groupHandlers("data"),
        Reads: (stream, caller) => {
          this.#member(caller);
          serveReads(stream, (bytes, signal) => this.#read(bytes, caller, signal));
        },
      },
      unary: {
        ...this.#memberHandlers("data"),
        Ping: (nothing, caller) => this.#ping(nothing, caller),
        Echo: (padding, caller) => this.#ping(padding, caller),
        OpenSnapshot: async (bytes, caller) => {
          const request = decodeMessage(OpenSnapshotRequest, bytes, "request for a snapshot");
          this.#rejectMisdirected(caller);
          if (this.#running === undefined && this.#lost.has(request.group)) throw lostReplica(request.group);
          const { cluster } = this.#member(caller);
          return encodeJson(await cluster.snapshots.open(request));
        },
      },
      serverStream: this.#streamHandlers(),
    };
  }

  #streamHandlers(): NonNullable<ServiceHandlers["serverStream"]> {
    return {
      FilePart: (bytes, caller, signal) => {
        const { cluster } = this.#member(caller);
        const request = decodeMessage(FilePartRequest, bytes, "request for a file");
        const source = request.snapshotIndex === 0 ? cluster.dataFiles : cluster.snapshots;
        return source.part(request, AbortSignal.any([signal, this.#stopping.signal]));
      },
      BlockDigests: (bytes, caller, signal) => {
        const { cluster } = this.#member(caller);
        const request = decodeMessage(BlockDigestsRequest, bytes, "request for the digests of a file");
        return cluster.dataFiles.blockDigests(request, AbortSignal.any([signal, this.#stopping.signal]));
      },
      Trash: (bytes, caller, signal) =>
        this.#member(caller).cluster.deletions.calls.serve(bytes, AbortSignal.any([signal, this.#stopping.signal])),
      Read: (bytes, caller, signal) => this.#read(bytes, caller, signal),
    };
  }

  #read(bytes: Uint8Array, caller: Caller, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const { cluster, from } = this.#member(caller);
    const request = decodeMessage(ReadRequest, bytes, "read request");
    return cluster.coordinator.reader.serve(request, { node: from, term: request.witnessedTerm }, signal);
  }

  #heartbeatHandlers(port: GroupPort): ServiceHandlers {
    return {
      duplex: {
        Beats: (stream, caller) => {
          const { cluster, from } = this.#member(caller);
          cluster.transport.acceptHeartbeats(stream, from, caller, port);
        },
      },
    };
  }

  #hello(request: Uint8Array, caller: Caller): Uint8Array {
    const other = decodeMessage(HelloMessage, request, `hello of ${caller.remote}`);
    this.#rejectFenced(other.nodeUuid);
    const record = this.#record;
    const isForming = record === undefined && other.clusterUuid === "";
    const joins = this.#options.join !== undefined;
    checkAgreement(this.#self, other, caller.remote, !isForming || joins);
    if (isForming && joins)
      throw new RingtideError(
        "ALREADY_FORMED",
        `seed ${addressText(this.#options.addresses)} was started to join an existing cluster, so no new cluster can form with it. If the cluster exists, restore this node's data directory, or add the node with add-node.sh. Otherwise start all seeds with start-node.sh`,
      );
    if (record === undefined) return encodeMessage(HelloMessage, helloOf(this.#self));
    const known = memberOf(record.members, other.nodeUuid) !== undefined;
    // A node with a stale data directory does not start, so it sends no heartbeat from which others could detect it.
    if (other.clusterUuid === record.clusterUuid) this.#generations.hear(other.nodeUuid, other.age);
    const member = memberOf(this.#running?.members ?? [], other.nodeUuid);
    if (member !== undefined) this.#running?.peers.heardHello(member.id, other.missingDirectory);
    return encodeMessage(HelloMessage, {
      ...helloOf(this.#self),
      clusterUuid: record.clusterUuid,
      formation: known ? JSON.stringify(record) : "",
      heardAge: this.#generations.heardOf(other.nodeUuid),
      knownMembers: other.asksMembers ? JSON.stringify(knownMembersIn(this.#identity.now)) : "",
    });
  }

  async close(graceMs: number): Promise<void> {
    this.#stopping.abort(new RingtideError("NET_CLOSED", "the node is stopping"));
    await Promise.all(this.#listeners.map((listener) => listener.close(graceMs)));
  }
}
