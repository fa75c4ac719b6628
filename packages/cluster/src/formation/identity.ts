import {
  asRingtideError,
  type Disk,
  Exclusive,
  type GroupNumber,
  type Kv,
  type NodeId,
  type Random,
  RingtideError,
  randomUuid,
  readSealedJson,
  sealedJson,
  utf8Bytes,
  utf8Text,
} from "@ringtide/common";
import { type FormationRecord, memberOf, type NodeRecord } from "../base/members.ts";
import { deleteSecrets } from "./secret-file.ts";

/**
 * The content of `identity.json`. The node UUID is created at the first start and never changes, so a wiped directory
 * becomes a different node.
 */
export interface Identity {
  readonly format: 1;
  readonly nodeUuid: string;
  readonly formation: FormationRecord | undefined;
  /** The cluster's members as of a meta log index. If absent, those of the formation record apply. */
  readonly known?: KnownMembers;
  /** The data groups of which the node has a replica. If absent, they follow from the formation record. */
  readonly replicas?: readonly GroupNumber[];
  /** The data directories other than the first. Absent if there are none. */
  readonly disks?: readonly NotedDisk[];
  readonly isRemoved?: true;
  /** This node has learned that it is fenced. `isRemoved` is set too, so that earlier releases refuse to start. */
  readonly isFenced?: true;
  /** Another member has reported the fence. Release 0.5.0 never sets this, and also fenced a node that called itself. */
  readonly isFenceConfirmed?: true;
  /** The UUIDs of the nodes that this node has fenced. Ids would not do: a forced meta group can assign one again. */
  readonly fenced?: readonly string[];
  /**
   * The directory has a secret file, which is `open` while it accepts the protocol of 0.6.0. This tells a lost file from
   * a directory of that release.
   */
  readonly secret?: "open" | "closed" | undefined;
  /**
   * The log and the key-value store have been created. From then on, the node needs both to honor its votes and
   * acknowledgments.
   */
  readonly storesMade: boolean;
}

/** A data directory other than the first, and the replicas that are in it. */
export interface NotedDisk {
  /** The id in the directory's marker. It identifies the disk, even at another path. */
  readonly id: string;
  /** The path at the last start. */
  readonly directory: string;
  readonly groups: readonly GroupNumber[];
}

/** The members as of a log index of the meta group. */
export interface KnownMembers {
  readonly index: number;
  readonly nodes: readonly NodeRecord[];
  /** The highest node id ever assigned. If absent, the highest id in `nodes` applies. */
  readonly lastNode?: NodeId;
}

export function knownMembersIn(identity: Identity): KnownMembers {
  return { index: identity.known?.index ?? 0, nodes: membersIn(identity) };
}

/** Returns the cluster's members as recorded in the data directory. */
export function membersIn(identity: Identity): readonly NodeRecord[] {
  return withFence(identity, identity.known?.nodes ?? identity.formation?.members ?? []);
}

/** Marks the members that this node has fenced as lost, even if the plan does not say so yet. */
export function withFence({ fenced }: Identity, members: readonly NodeRecord[]): readonly NodeRecord[] {
  if (fenced === undefined) return members;
  return members.map((member) => (fenced.includes(member.uuid) ? { ...member, isLost: true } : member));
}

/** Whether this node has fenced the other one, or has learned from the plan that it is lost. */
export function isFencedIn({ fenced, known }: Identity, nodeUuid: string): boolean {
  return fenced?.includes(nodeUuid) === true || memberOf(known?.nodes ?? [], nodeUuid)?.isLost === true;
}

export const IDENTITY_FILE = "identity.json";
/** The key that holds the UUID of the node that owns the key-value store. */
const OWNER_KEY = utf8Bytes("node/uuid");

/** Reads the identity of a data directory. An empty directory gets a new node UUID, durably. */
export async function loadIdentity(disk: Disk, directory: string, random: Random): Promise<Identity> {
  const found = await readIdentity(disk, directory);
  if (found !== undefined) return found;
  const identity: Identity = { format: 1, nodeUuid: randomUuid(random), formation: undefined, storesMade: false };
  await saveIdentity(disk, directory, identity);
  return identity;
}

/** Returns undefined if the directory has no identity. */
export async function readIdentity(disk: Disk, directory: string): Promise<Identity | undefined> {
  const path = `${directory}/${IDENTITY_FILE}`;
  const fields = await readSealedJson(disk, path, { isOld: true }).catch(throwWithWayBack);
  return fields === undefined ? undefined : checkIdentity(fields, path);
}

/** Rethrows an error, adding recovery advice to damage that no other node can repair. */
export function throwWithWayBack(error: unknown): never {
  const { code, message, details } = asRingtideError(error);
  if (code !== "DISK_CORRUPT") throw error;
  throw new RingtideError(
    code,
    `${message}. Restore a copy of the whole data directory that was made after the node's last stop, or move the directory away and keep it until add-node.sh --replace has replaced this node`,
    { details, cause: error },
  );
}

/** Throws `damage` if there is no identity, because the owner of the damaged store is then unknown. */
export async function requireIdentity(disk: Disk, directory: string, damage: RingtideError): Promise<void> {
  if ((await disk.stat(`${directory}/${IDENTITY_FILE}`)) === undefined) throw damage;
}

async function saveIdentity(disk: Disk, directory: string, identity: Identity): Promise<void> {
  await disk.replaceFile(`${directory}/${IDENTITY_FILE}`, sealedJson(identity));
}

function checkIdentity(identity: Partial<Identity>, path: string): Identity {
  if (identity.format !== 1)
    throw new RingtideError(
      "FORMAT_UNKNOWN",
      `${path} has format ${String(identity.format)}; this release reads format 1`,
    );
  if (typeof identity.nodeUuid !== "string") throw new RingtideError("DISK_CORRUPT", `${path} has no nodeUuid`);
  const formation = identity.formation === undefined ? undefined : checkFormation(identity.formation, path);
  const { nodeUuid, known, replicas, disks, isRemoved, isFenced, isFenceConfirmed, fenced, secret } = identity;
  return {
    format: 1,
    nodeUuid,
    formation,
    storesMade: identity.storesMade === true,
    ...(known !== undefined && { known }),
    ...(replicas !== undefined && { replicas }),
    ...(disks !== undefined && disks.length > 0 && { disks }),
    ...(isRemoved === true && { isRemoved }),
    ...(isFenced === true && { isFenced }),
    ...(isFenceConfirmed === true && { isFenceConfirmed }),
    ...(fenced !== undefined && { fenced }),
    ...(secret !== undefined && { secret }),
  };
}

/**
 * Returns the loss to repair if the key-value store is empty although one was created before, and otherwise undefined.
 * Throws DATA_DIR_FOREIGN if the store belongs to another node.
 */
export async function lossOf(kv: Kv, directory: string, identity: Identity): Promise<RingtideError | undefined> {
  const owner = await kv.get(OWNER_KEY);
  if (owner === undefined)
    return identity.storesMade
      ? new RingtideError("DISK_CORRUPT", `${directory}/kv is empty: the node's key-value store was lost`)
      : undefined;
  if (utf8Text(owner) === identity.nodeUuid) return undefined;
  throw new RingtideError(
    "DATA_DIR_FOREIGN",
    `${directory}/kv belongs to node '${utf8Text(owner)}', but ${IDENTITY_FILE} names '${identity.nodeUuid}'`,
  );
}

/** Durably records that the log and the key-value store exist. Call this before the node votes or acknowledges. */
export async function markStoresMade(kv: Kv, identity: IdentityFile): Promise<void> {
  await ownStore(kv, identity.now.nodeUuid);
  await identity.change({ storesMade: true });
}

/** Durably marks the store as belonging to that node. */
export async function ownStore(kv: Kv, nodeUuid: string): Promise<void> {
  await kv.write([{ op: "put", key: OWNER_KEY, value: utf8Bytes(nodeUuid) }], { sync: true });
}

/** The identity of a running node. It changes with the cluster, and each change is written to disk first. */
export class IdentityFile {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #changes = new Exclusive();
  #now: Identity;

  constructor(disk: Disk, directory: string, identity: Identity) {
    this.#disk = disk;
    this.#directory = directory;
    this.#now = identity;
  }

  get now(): Identity {
    return this.#now;
  }

  change(changes: Partial<Omit<Identity, "format" | "nodeUuid">>): Promise<void> {
    return this.#update((now) => ({ ...now, ...changes }));
  }

  fence(nodeUuids: readonly string[]): Promise<void> {
    return this.#update((now) => ({ ...now, fenced: [...new Set([...(now.fenced ?? []), ...nodeUuids])] }));
  }

  liftOwnFence(): Promise<void> {
    return this.#update(({ isRemoved: _isRemoved, isFenced: _isFenced, ...others }) => others);
  }

  /** Returns true if the node will never run again. A fence that no member has confirmed may still be lifted. */
  async deleteSecretsIfRemoved(): Promise<boolean> {
    const { isRemoved, isFenced, isFenceConfirmed } = this.#now;
    if (!isRemoved || (isFenced && !isFenceConfirmed)) return false;
    await deleteSecrets(this.#disk, this.#directory);
    return true;
  }

  #update(change: (now: Identity) => Identity): Promise<void> {
    return this.#changes.run(async () => {
      const changed = change(this.#now);
      await saveIdentity(this.#disk, this.#directory, changed);
      this.#now = changed;
      await this.deleteSecretsIfRemoved();
    });
  }
}

/** Validates a record from the network or from disk. `source` names it in errors. */
export function checkFormation(value: unknown, source: string): FormationRecord {
  const record = value as FormationRecord;
  const sound =
    typeof record === "object" &&
    record !== null &&
    typeof record.clusterUuid === "string" &&
    typeof record.clusterName === "string" &&
    areMembers(record.members) &&
    Number.isSafeInteger(record.replicas) &&
    Number.isSafeInteger(record.groupsPerHeader) &&
    Number.isSafeInteger(record.slotStrategy?.slotCount);
  if (!sound) throw new RingtideError("FRAME_MALFORMED", `${source}: not a formation record`);
  return record;
}

/** Parses the members that a peer reports. `source` names it in errors. */
export function parseKnownMembers(json: string, source: string): KnownMembers {
  let known: KnownMembers;
  try {
    known = JSON.parse(json) as KnownMembers;
  } catch (cause) {
    throw new RingtideError("FRAME_MALFORMED", `${source}: the list of members is not JSON`, { cause });
  }
  checkKnownMembers(known, source);
  return known;
}

export function checkKnownMembers(known: KnownMembers, source: string): void {
  if (!Number.isSafeInteger(known?.index) || !areMembers(known.nodes))
    throw new RingtideError("FRAME_MALFORMED", `${source}: not a list of members`);
}

function areMembers(members: readonly NodeRecord[]): boolean {
  const isMember = (node: NodeRecord): boolean =>
    Number.isSafeInteger(node?.id) &&
    node.id > 0 &&
    typeof node.uuid === "string" &&
    typeof node.addresses?.host === "string";
  return Array.isArray(members) && members.length > 0 && members.every(isMember);
}
