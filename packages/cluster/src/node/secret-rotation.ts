import {
  asRingtideError,
  type Connection,
  META_GROUP,
  type NodeId,
  RingtideError,
  supports,
  unlessAborted,
} from "@ringtide/common";
import { MAX_CONTROL_BYTES, META_SERVICE } from "../base/group-port.ts";
import type { NodeRecord } from "../base/members.ts";
import { requireFeature } from "../base/older-nodes.ts";
import type { ClusterOptions } from "../base/options.ts";
import { PeriodicTask } from "../base/periodic-task.ts";
import type { NodeStatus, SecretStatus } from "../base/status.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { IdentityFile } from "../formation/identity.ts";
import type { Keyring, SecretsMessage } from "../formation/keyring.ts";
import {
  callingWith,
  isWeak,
  newClusterSecret,
  newestOf,
  peerKeyOf,
  retiredBefore,
  secretIdOf,
  withNew,
} from "../formation/secrets.ts";
import type { Replicas } from "../group/replicas.ts";
import type { MetaState } from "../meta/state.ts";
import { askStatus } from "../transport/ask-status.ts";
import { callMetadata, RECEIVER_KEY } from "../transport/call-options.ts";
import { JsonCall } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";
import type { Membership } from "./membership.ts";

/** Both sides store the steps that the other has taken. */
export const SECRETS_CALL = new JsonCall<SecretsMessage, SecretsMessage>("Secrets");

interface RotationParts {
  readonly options: ClusterOptions;
  readonly keyring: Keyring;
  readonly identity: IdentityFile;
  readonly membership: Membership;
  readonly replicas: Replicas;
  readonly transport: Transport;
  readonly metaState: MetaState;
  readonly coordinator: Pick<Coordinator, "confirmMeta">;
  readonly clusterStatus: () => Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
}

const CALL_TIMEOUT_MS = 5000;
const RETRY_MS = 1000;
/** Calls that were running when their node switched get this long to finish. Reads and snapshots resume after that. */
const DRAIN_MS = 3000;
const MAX_ACCEPTED = 8;

/**
 * Replaces the cluster secret, or the protocol of 0.6.0, in three steps: all members accept the new secret, they call
 * with it, and they retire the old one. The meta leader takes a step once every member has stored the previous one.
 * The steps are in the members' secret files and not in the meta log, which force-quorum may cut short.
 */
export class SecretRotation {
  readonly task: PeriodicTask;
  readonly #parts: RotationParts;
  /** The secret with which all members were first seen calling, and when. */
  #switched: { readonly id: string; readonly atMs: number } | undefined;

  constructor(parts: RotationParts) {
    const { options, keyring, transport, metaState } = parts;
    this.#parts = parts;
    this.task = new PeriodicTask(options.ports, {
      name: "rotate_secret",
      failureMessage: "failed to continue the change of the cluster secret; retrying",
      intervalMs: RETRY_MS,
      isWanted: () =>
        keyring.isLost ||
        keyring.progress !== undefined ||
        (!keyring.isSettled && supports(metaState, "clusterSecret")),
      run: () => this.#run(),
    });
    let callingId = keyring.calling?.id;
    keyring.onChange(() => {
      if (keyring.calling?.id === callingId) return;
      callingId = keyring.calling?.id;
      transport.renewStreams();
      options.ports.logger.info("calling other nodes with a new cluster secret", { id: callingId });
    });
  }

  /** Starts a rotation, and returns the id of the new secret once this node has stored it. */
  async start(): Promise<string> {
    const { options, keyring } = this.#parts;
    await requireFeature(this.#parts, "clusterSecret", "the secret can be rotated");
    const secret = newClusterSecret(options.ports.random);
    await keyring.change((secrets) => {
      if (keyring.isLost)
        throw new RingtideError(
          "CONFIG_CHANGE_PENDING",
          "this node is still fetching its lost secrets: use another one",
        );
      if (secrets.accepted.length >= MAX_ACCEPTED)
        throw new RingtideError(
          "CONFIG_CHANGE_PENDING",
          `${MAX_ACCEPTED - 1} rotations are unfinished: start or remove the members that nodetool doctor names`,
        );
      return withNew(secrets, secret);
    });
    this.task.runSoon();
    return secretIdOf(secret);
  }

  get #others(): readonly NodeRecord[] {
    const { list, self } = this.#parts.membership;
    return list.filter(({ id, isLost }) => id !== self && isLost !== true);
  }

  async #run(): Promise<void> {
    const { keyring, replicas } = this.#parts;
    const { leader, leaderReady } = replicas.require(META_GROUP).raft.status();
    if (keyring.isLost) {
      // If all members have lost their files, the secret with which they reach each other is the cluster's.
      if ((await this.#exchange(this.#others)).length === 0) await keyring.change((secrets) => secrets);
    } else if (leaderReady && !keyring.isSettled) await this.#lead();
    else {
      keyring.progress = undefined;
      if (!keyring.isSettled) await this.#exchange(this.#others.filter(({ id }) => id === leader));
    }
  }

  async #lead(): Promise<void> {
    const { options, keyring } = this.#parts;
    const { clock, logger } = options.ports;
    await keyring.replaceUnfit();
    const { value } = newestOf(keyring.secrets);
    const id = secretIdOf(value);
    const isCalling = keyring.calling?.id === id;
    const isRetiring = isCalling && this.#switched?.id === id;
    if (!(await this.#allStore(isRetiring ? "retire" : isCalling ? "switch" : "distribute"))) return;
    this.task.runSoon();
    if (newestOf(keyring.secrets).value !== value) return;
    if (!isCalling) return keyring.change((secrets) => callingWith(secrets, value));
    if (this.#switched?.id !== id) this.#switched = { id, atMs: clock.monotonicMs() };
    const waitMs = this.#others.length === 0 ? 0 : this.#switched.atMs + DRAIN_MS - clock.monotonicMs();
    if (waitMs > 0) return this.task.reschedule(waitMs);
    await keyring.change((secrets) => retiredBefore(secrets, value));
    keyring.progress = undefined;
    logger.info("all members use the new cluster secret; earlier ones are refused from now on", { id });
    // A member that misses this call asks the leader by itself.
    await this.#exchange(this.#others);
  }

  /** Returns true if every member has stored this node's secrets. */
  async #allStore(step: SecretStatus["step"]): Promise<boolean> {
    const { options, keyring, coordinator } = this.#parts;
    const earlier = keyring.progress?.waitingFor ?? [];
    const members = this.#others;
    // A member may be down for days, so the others are asked again only when it is back.
    let waitingFor = await this.#exchange(members.filter(({ id }) => earlier.includes(id)));
    if (waitingFor.length === 0) waitingFor = await this.#exchange(members);
    keyring.progress = { step, ...(waitingFor.length > 0 && { waitingFor }) };
    if (waitingFor.some((id) => !earlier.includes(id)))
      options.ports.logger.warn("the change of the cluster secret waits for members", { step, nodes: waitingFor });
    if (waitingFor.length > 0) return false;
    // A node that joins after this point gets its secrets from a member that has answered.
    await unlessAborted(coordinator.confirmMeta(), this.task.signal);
    return this.#others.every(({ uuid }) => members.some((member) => member.uuid === uuid));
  }

  /** Returns the members that did not answer. */
  async #exchange(members: readonly NodeRecord[]): Promise<readonly NodeId[]> {
    const { options, keyring } = this.#parts;
    const calls = members.map((member) =>
      this.#call(member).catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        options.ports.logger.debug("failed to send the secrets to a member", {
          code,
          node: member.id,
          reason: message,
        });
        return undefined;
      }),
    );
    const answers = await unlessAborted(Promise.all(calls), this.task.signal);
    for (const answer of answers) if (answer !== undefined) await keyring.receive(answer, "response of a member");
    return members.filter((_, i) => answers[i] === undefined).map(({ id }) => id);
  }

  async #call(member: NodeRecord): Promise<SecretsMessage> {
    const { keyring, transport } = this.#parts;
    if (keyring.calling !== undefined)
      return SECRETS_CALL.send(transport.statusConnection(member.id), keyring.message, CALL_TIMEOUT_MS);
    const connection = await this.#encryptedConnection(member);
    try {
      return await SECRETS_CALL.send(connection, keyring.message, CALL_TIMEOUT_MS);
    } finally {
      connection.close();
    }
  }

  /** The protocol of 0.6.0 is encrypted only with tls=required, and such a node does not accept a weak secret's key. */
  async #encryptedConnection({ id, uuid, addresses }: NodeRecord): Promise<Connection> {
    const { options, keyring, identity, membership, transport, metaState } = this.#parts;
    const { oldestSecret } = keyring;
    const status = isWeak(oldestSecret) ? await askStatus(transport, id, options.ports.logger) : undefined;
    const net = keyring.netWith(status?.settings?.tls === "required" ? undefined : peerKeyOf(oldestSecret));
    const metadata = callMetadata(metaState.formation.clusterUuid, membership.self, identity.now.nodeUuid, options);
    return net.connect(
      { host: addresses.host, port: addresses.metaPort },
      {
        service: META_SERVICE,
        metadata: { ...metadata, [RECEIVER_KEY]: uuid },
        maxMessageBytes: MAX_CONTROL_BYTES,
        connectTimeoutMs: CALL_TIMEOUT_MS,
      },
    );
  }
}
