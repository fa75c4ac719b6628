import {
  type Connection,
  Exclusive,
  isLoopback,
  type Net,
  type PeerKey,
  type PeerKeys,
  RingtideError,
} from "@ringtide/common";
import type { ClusterOptions } from "../base/options.ts";
import type { SecretStatus } from "../base/status.ts";
import type { IdentityFile } from "./identity.ts";
import { deleteSecrets, parseSecrets, writeSecrets } from "./secret-file.ts";
import {
  accepts,
  closedWith,
  isPlaceholder,
  isWeak,
  knows,
  merged,
  newClusterSecret,
  newestOf,
  openWith,
  peerKeyOf,
  type Secrets,
  secretIdOf,
  secretInUse,
  withNew,
} from "./secrets.ts";

/** The header with which calls in the protocol of 0.6.0 send the secret. */
export const SECRET_HEADER = "ringtide-secret";

/** What members send each other during a rotation. */
export interface SecretsMessage {
  /** Absent if the sender has lost its secret file. */
  readonly secrets?: Secrets | undefined;
  /** The empty secret would not protect the sender. */
  readonly needsSecret: boolean;
}

export interface KeyringStart {
  readonly secrets: Secrets;
  /** The value of `internal_secret` or `internal_secret_file`. */
  readonly configured: string;
  /** `joining` and `lost` nodes have only the configured secret, until a member sends the cluster's. */
  readonly state: "known" | "joining" | "lost";
}

/** A node's secrets, as the keys of its internal ports and calls. Each change is on disk before it takes effect. */
export class Keyring implements PeerKeys {
  calling: PeerKey | undefined;
  accepted: readonly PeerKey[] = [];
  readonly configured: string;
  /** Set while this node leads a rotation. */
  progress: Pick<SecretStatus, "step" | "waitingFor"> | undefined;
  readonly #options: ClusterOptions;
  readonly #identity: IdentityFile;
  readonly #listeners = new Set<() => void>();
  readonly #changes = new Exclusive();
  #secrets: Secrets;
  #state: KeyringStart["state"];

  constructor(options: ClusterOptions, identity: IdentityFile, { secrets, configured, state }: KeyringStart) {
    this.#options = options;
    this.#identity = identity;
    this.configured = configured;
    this.#state = state;
    this.#secrets = secrets;
    this.#apply(secrets);
  }

  get secrets(): Secrets {
    return this.#secrets;
  }

  get acceptsOldProtocol(): boolean {
    return this.#secrets.isOpen;
  }

  /** The secret of the protocol of 0.6.0. */
  get oldestSecret(): string {
    return this.#secrets.accepted[0].value;
  }

  get isLost(): boolean {
    return this.#state === "lost";
  }

  /** False while a rotation or the upgrade is due or unfinished. */
  get isSettled(): boolean {
    const { accepted, isOpen } = this.#secrets;
    if (isOpen || accepted.length > 1) return false;
    return this.oldestSecret !== "" || (this.configured === "" && !this.#needsSecret);
  }

  get #needsSecret(): boolean {
    return !isLoopback(this.#options.bindHost) || this.#needsCertificate(this.#secrets);
  }

  /** With tls=required, certificates have protected the node so far, also from the other users of its machine. */
  #needsCertificate({ isOpen }: Secrets): boolean {
    return isOpen && this.#options.tls === "required";
  }

  get status(): SecretStatus {
    const secrets = this.#secrets;
    const inUse = secretInUse(secrets);
    const isSwitched = secrets.callingId !== undefined && inUse === newestOf(secrets).value;
    const isChanging = secrets.accepted.length > 1 || (secrets.isOpen && isSwitched);
    return {
      id: secrets.callingId,
      isOpen: secrets.isOpen,
      isEmpty: inUse === "",
      isWeak: inUse !== "" && isWeak(inUse),
      ...(isChanging && { step: isSwitched ? "switch" : "distribute" }),
      ...this.progress,
    };
  }

  /** True for a key, or the old protocol, that this node has stopped calling with. */
  isRetiring(keyId: string | undefined): boolean {
    const ids = this.#secrets.accepted.map(({ value }) => secretIdOf(value));
    const { callingId } = this.#secrets;
    return callingId !== undefined && ids.indexOf(keyId ?? "") < ids.indexOf(callingId);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #apply(secrets: Secrets): void {
    this.#secrets = secrets;
    // Anybody can derive the key of an empty or weak secret, so it must not admit more callers than 0.6.0 did.
    const admitsAnybody = secrets.isOpen || this.#state === "joining";
    this.accepted = secrets.accepted
      .filter(({ value }) => !isWeak(value) || !this.#needsCertificate(secrets))
      .map(({ value }) => peerKeyOf(value, value === "" && !admitsAnybody));
    this.calling = secrets.callingId === undefined ? undefined : peerKeyOf(secretInUse(secrets));
    for (const listener of Array.from(this.#listeners)) listener();
  }

  /** The network for all internal ports and calls. */
  get net(): Net {
    const { net } = this.#options.ports;
    return {
      resolves: (host) => net.resolves(host),
      listen: (address, options) => net.listen(address, { ...options, keys: this }),
      connect: (address, options) => {
        const connectWithKey = (): Connection => net.connect(address, { ...options, keys: this });
        if (this.calling !== undefined) return connectWithKey();
        return upgrading(this, this.netWith(undefined).connect(address, options), connectWithKey);
      },
    };
  }

  /** A network for calls with one key, whichever this node calls with. Without one, they use the old protocol. */
  netWith(key: PeerKey | undefined): Net {
    const { net } = this.#options.ports;
    const keys: PeerKeys = { calling: key, accepted: [], acceptsOldProtocol: false, onChange: () => () => undefined };
    const header = key === undefined ? { [SECRET_HEADER]: this.oldestSecret } : {};
    return {
      ...this.net,
      connect: (address, options) =>
        net.connect(address, { ...options, metadata: { ...options.metadata, ...header }, keys }),
    };
  }

  /** Chooses the protocol in which a joining node calls the next seed, and accepts that seed's calls. */
  joinWith(protocol: "key" | "old"): void {
    this.#apply(protocol === "key" ? closedWith(this.configured) : openWith(this.#options.internalSecret));
  }

  /** Closes a node whose secrets are from before an upgrade or a rotation, and treats them as lost. */
  distrust(): void {
    this.#state = "lost";
    this.#apply(closedWith(this.configured));
  }

  /** Stores a new node's secrets: those of the member that has admitted it, or else its own. */
  async storeFirst(secrets: Secrets = this.#secrets): Promise<void> {
    const { ports, dataDirectory, internalSecret } = this.#options;
    // Like an upgraded directory, this one follows internal_secret, which may change after a return to 0.6.0.
    if (areSame(secrets, openWith(internalSecret))) {
      await deleteSecrets(ports.disk, dataDirectory);
      if (this.#identity.now.secret !== undefined) await this.#identity.change({ secret: undefined });
    } else await storeSecrets(this.#options, this.#identity, secrets);
    this.#state = "known";
    this.#apply(secrets);
  }

  /** Applies a step. The secrets of a node that had lost them count as known afterward. */
  change(step: (secrets: Secrets) => Secrets): Promise<void> {
    return this.#changes.run(async () => {
      const changed = step(this.#secrets);
      if (!this.isLost && areSame(changed, this.#secrets)) return;
      await storeSecrets(this.#options, this.#identity, changed);
      this.#state = "known";
      this.#apply(changed);
    });
  }

  /** Starts to replace the empty secret if this node needs or has a real one, and an unfit one of 0.6.0. */
  replaceUnfit(): Promise<void> {
    return this.change((secrets) => this.#withoutUnfit(secrets, this.#needsSecret));
  }

  #withoutUnfit(secrets: Secrets, needsSecret: boolean): Secrets {
    const isEmpty = accepts(secrets, "");
    if (isEmpty && !knows(secrets, this.configured)) return withNew(secrets, this.configured);
    const isUnfit = isEmpty ? needsSecret : this.#endsWithUpgrade(secrets);
    if (!isUnfit || secrets.accepted.length > 1) return secrets;
    return withNew(secrets, newClusterSecret(this.#options.ports.random));
  }

  /** Everybody knows the placeholder, and a weak secret must not take the place of certificates. */
  #endsWithUpgrade(secrets: Secrets): boolean {
    const { value } = newestOf(secrets);
    return (secrets.isOpen && isPlaceholder(value)) || (this.#needsCertificate(secrets) && isWeak(value));
  }

  get message(): SecretsMessage {
    return { secrets: this.isLost ? undefined : this.#secrets, needsSecret: this.#needsSecret };
  }

  /** Takes the steps that another member has taken. */
  async receive(message: SecretsMessage, source: string): Promise<void> {
    if (message.secrets === undefined) return;
    const theirs = parseSecrets(message.secrets, source);
    await this.change((own) => {
      if (!this.isLost) return this.#withoutUnfit(merged(own, theirs), message.needsSecret);
      return { ...theirs, isOpen: theirs.isOpen && this.#identity.now.secret !== "closed" };
    });
  }
}

function areSame(one: Secrets, other: Secrets): boolean {
  const textOf = ({ accepted, callingId, isOpen, retiredIds }: Secrets): string =>
    JSON.stringify([accepted.map(({ value, serial }) => [value, serial]), callingId, isOpen, retiredIds]);
  return textOf(one) === textOf(other);
}

/** Writes the secret file, and notes in the identity that the directory has one. */
export async function storeSecrets(options: ClusterOptions, identity: IdentityFile, secrets: Secrets): Promise<void> {
  await writeSecrets(options.ports.disk, options.dataDirectory, secrets);
  await noteSecrets(identity, secrets);
  if (await identity.deleteSecretsIfRemoved())
    throw new RingtideError("NODE_REMOVED", "this node was removed from the cluster");
}

export async function noteSecrets(identity: IdentityFile, { isOpen }: Secrets): Promise<void> {
  const secret = isOpen ? "open" : "closed";
  if (identity.now.secret !== secret) await identity.change({ secret });
}

/** Uses `old`, whose calls carry the secret in a header, only until the node calls with a key. */
function upgrading(keys: PeerKeys, old: Connection, connectWithKey: () => Connection): Connection {
  let keyed: Connection | undefined;
  let isClosed = false;
  const current = (): Connection => {
    if (keys.calling !== undefined && !isClosed) keyed ??= connectWithKey();
    return keyed ?? old;
  };
  return {
    unary: (...call) => current().unary(...call),
    serverStream: (...call) => current().serverStream(...call),
    duplex: (method) => current().duplex(method),
    close: () => {
      isClosed = true;
      old.close();
      keyed?.close();
    },
  };
}
