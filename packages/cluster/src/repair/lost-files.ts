import {
  asRingtideError,
  type GroupNumber,
  groupName,
  type Logger,
  type NodeId,
  RingtideError,
} from "@ringtide/common";
import {
  encodeCommand,
  type FileContentIdentity,
  type FileIdentity,
  type ReplicaStorage,
  type SalvageReport,
  salvagedName,
} from "@ringtide/engine";
import { encodeMessage, FilePartRequest } from "@ringtide/proto";
import { EntryKind } from "@ringtide/raft";
import type { GroupDisks } from "../base/group-disks.ts";
import { RequestKind } from "../base/request.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import type { Replicas } from "../group/replicas.ts";
import { fromPeer, receiveFile } from "../snapshot/file-stream.ts";
import { BlockRepair, type BlockRepairOptions } from "./block-repair.ts";
import { repairIn } from "./file-repair.ts";

/** A salvaged file that will replace a damaged one. */
export interface SalvagedFile extends Omit<FileContentIdentity, "points"> {
  readonly group: GroupNumber;
  /** The name of the damaged file. */
  readonly name: string;
  readonly from: NodeId;
}

export interface LostFilesParts extends BlockRepairOptions {
  readonly logger: Logger;
  readonly self: NodeId;
  readonly replicas: Replicas;
  readonly disks: GroupDisks;
  /** Releases trash if `bytes` do not fit. Returns the free space that new files may use. */
  readonly makeRoom: (group: GroupNumber, bytes: number) => Promise<number>;
  /** Makes another node fetch the salvaged file from this one. */
  readonly give: (to: NodeId, file: SalvagedFile) => Promise<void>;
}

/** An operator's request to salvage a damaged file. */
interface Salvage {
  /** Nodes whose copies may have other intact parts. */
  readonly peers: readonly NodeId[];
  /** Accepts exactly this loss. If undefined, the loss is only reported. */
  readonly lossId?: string | undefined;
  /** Proceeds without the copies that cannot be fetched from peers. */
  readonly losesOthers: boolean;
}

/** Covers applying the entry and flushing the memtable. */
const REPLACE_TIMEOUT_MS = 120_000;

function wholeAgain(name: string): RingtideError {
  return new RingtideError("LOSS_REFUSED", `${name} is intact again: it was repaired from the other replicas`);
}

interface Found {
  readonly replica: GroupReplica;
  readonly storage: ReplicaStorage;
  readonly identity: FileIdentity;
  /** For temporary files, on the replica's disk. */
  readonly directory: string;
}

/**
 * Replaces a data file that the replicas cannot repair with its intact parts. The group's leader builds the salvaged
 * file, and proposes the log entry that installs it once a majority has the file.
 */
export class LostFiles {
  readonly #parts: LostFilesParts;
  readonly #blockRepair: BlockRepair;
  readonly #abort = new AbortController();
  /** Running salvages, by group and file. */
  readonly #running = new Map<string, Promise<unknown>>();

  constructor(parts: LostFilesParts) {
    this.#parts = parts;
    this.#blockRepair = new BlockRepair(parts);
  }

  /**
   * Reports what is lost in a file. With `lossId`, accepts exactly that loss, and throws LOSS_REFUSED if the loss has
   * changed. Call it on the group's leader.
   */
  async salvage(group: GroupNumber, name: string, order: Salvage): Promise<SalvageReport> {
    const key = `${group}/${name}`;
    if (this.#running.has(key))
      throw new RingtideError("OVERLOADED", `another request is already salvaging ${name}: retry later`);
    const work = this.#salvage(this.#find(group, name), order);
    this.#running.set(key, work);
    try {
      return await work;
    } finally {
      this.#running.delete(key);
    }
  }

  #find(group: GroupNumber, name: string): Found {
    const replica = this.#parts.replicas.require(group);
    const { storage } = replica;
    const identity = storage?.files().find((file) => file.name === name);
    if (storage === undefined || identity === undefined)
      throw new RingtideError("DISK_NOT_FOUND", `${groupName(group)} no longer has the data file ${name}`);
    return { replica, storage, identity, directory: repairIn(this.#parts.disks.directoryOf(group)) };
  }

  async #salvage(found: Found, { peers, lossId, losesOthers }: Salvage): Promise<SalvageReport> {
    const { disk } = this.#parts;
    const { storage, identity, directory } = found;
    const { name } = identity;
    const copies: string[] = [];
    const made = { directory, name: `${name}.salvaged` };
    try {
      if (peers.length > 0) await this.#repair(found, peers);
      for (const peer of peers) copies.push(...(await this.#copyFrom(found, peer, losesOthers)));
      const target = lossId === undefined ? undefined : made;
      const report = await storage.salvager.salvage(name, copies, target, this.#abort.signal);
      if (lossId === undefined) return report;
      if (report.lossId !== lossId)
        throw new RingtideError("LOSS_REFUSED", `more of ${name} is damaged than shown: run the command again`);
      if (report.file !== undefined) {
        await storage.salvager.keepSalvaged(name, `${directory}/${made.name}`, report.file);
        await this.#spread(found, report.file);
      }
      await this.#replace(found, report.file);
      return report;
    } finally {
      for (const path of [...copies, `${directory}/${made.name}`]) await disk.unlink(path);
    }
  }

  /** Tries a normal repair first, and throws LOSS_REFUSED if it succeeds. */
  async #repair({ replica, storage, identity, directory }: Found, peers: readonly NodeId[]): Promise<void> {
    const { logger } = this.#parts;
    const { name } = identity;
    await this.#requireRoom(storage.group, identity);
    const repaired = await this.#blockRepair.repair({
      ...{ group: storage.group, storage, identity, peers, signal: this.#abort.signal },
      path: `${replica.snapshot.directory}/${name}`,
      newPath: `${directory}/${name}.whole`,
      onFailure: (peer, error) => {
        const { code, message } = asRingtideError(error);
        logger.warn("failed to fetch blocks of a damaged file", { code, file: name, from: peer, reason: message });
      },
    });
    if (repaired !== undefined) throw wholeAgain(name);
  }

  /** The peer's copy may have intact parts, so a failed fetch throws LOSS_REFUSED unless `losesOthers` is set. */
  async #copyFrom(
    { replica, storage, identity, directory }: Found,
    peer: NodeId,
    losesOthers: boolean,
  ): Promise<readonly string[]> {
    const { disk, logger } = this.#parts;
    const { signal } = this.#abort;
    const { name } = identity;
    const newPath = `${directory}/${name}.of-${peer}`;
    const damaged = { group: storage.group, identity, path: `${replica.snapshot.directory}/${name}`, newPath, signal };
    await this.#requireRoom(storage.group, identity);
    try {
      if (await this.#blockRepair.copy(damaged, peer)) return [newPath];
    } catch (error) {
      signal.throwIfAborted();
      const { code, message } = asRingtideError(error);
      logger.warn("failed to fetch a replica's copy of a damaged file", {
        code,
        file: name,
        from: peer,
        reason: message,
      });
      // A lack of space on this node is no reason to give up the rows that the peer has.
      if (!losesOthers || code === "DISK_FULL") {
        await disk.unlink(newPath);
        throw new RingtideError(
          "LOSS_REFUSED",
          `the data may still be recoverable: the copy of ${name} on node ${peer} could not be fetched, and may have the missing parts (${message}). Try again`,
        );
      }
    }
    await disk.unlink(newPath);
    return [];
  }

  async #requireRoom(group: GroupNumber, { name, sizeBytes }: FileIdentity): Promise<void> {
    const roomBytes = await this.#parts.makeRoom(group, sizeBytes);
    if (sizeBytes > roomBytes)
      throw new RingtideError(
        "DISK_FULL",
        `salvaging ${name} needs up to ${sizeBytes} bytes, but the disk has ${roomBytes} above disk_reserve_bytes`,
      );
  }

  /** Resolves when a majority of the voters has the salvaged file on disk. */
  async #spread({ replica, storage, identity }: Found, file: FileContentIdentity): Promise<void> {
    const { self, give, logger } = this.#parts;
    const { voters, votersOutgoing } = replica.raft.status().configuration;
    const { group } = storage;
    if (votersOutgoing.length > 0)
      throw new RingtideError("CONFIG_CHANGE_PENDING", `the members of ${groupName(group)} are changing: try again`);
    const { sizeBytes, digest } = file;
    const salvaged = { group, name: identity.name, from: self, sizeBytes, digest };
    const given = voters.map(async (voter) => {
      if (voter === self) return true;
      try {
        await give(voter, salvaged);
        return true;
      } catch (error) {
        const { code, message } = asRingtideError(error);
        logger.warn("failed to send the salvaged file to a node", {
          code,
          file: salvaged.name,
          to: voter,
          reason: message,
        });
        return false;
      }
    });
    const count = (await Promise.all(given)).filter(Boolean).length;
    if (count <= voters.length / 2)
      throw new RingtideError(
        "LOSS_REFUSED",
        `only ${count} of ${voters.length} replicas of ${groupName(group)} have the salvaged ${salvaged.name}: nothing has changed. Try again when a majority answers`,
      );
  }

  async #replace({ replica, storage, identity }: Found, by: FileContentIdentity | undefined): Promise<void> {
    const { group } = storage;
    const { index } = storage.files().find(({ name }) => name === identity.name) ?? {};
    if (index === undefined) throw new RingtideError("DISK_NOT_FOUND", `${identity.name} was replaced meanwhile`);
    // The file may have been repaired meanwhile.
    if (!storage.damagedFiles().some(({ name }) => name === identity.name)) throw wholeAgain(identity.name);
    const command = { kind: "replaceFile", file: { index, digest: identity.digest }, by } as const;
    const payload = encodeCommand(undefined, command, storage.epoch);
    const none = { session: 0, sequence: 0 };
    await replica.raft.propose({ kind: EntryKind.PHYSICAL_PLAN, ...none, payload }, REPLACE_TIMEOUT_MS);
    const close = { group, kind: RequestKind.FLUSH, ...none, payload: new Uint8Array(0) };
    await replica.propose(close, REPLACE_TIMEOUT_MS);
  }

  /** Fetches the salvaged file that another node has built, and keeps it until the log entry installs it. */
  async take({ group, name, from, sizeBytes, digest }: SalvagedFile): Promise<void> {
    const { disk, clock, partTimeoutMs: waitMs, connectionTo } = this.#parts;
    const { storage, identity, directory } = this.#find(group, name);
    await this.#requireRoom(group, { ...identity, sizeBytes });
    const newName = salvagedName(name, digest);
    const path = `${directory}/${newName}`;
    const { signal } = this.#abort;
    const part = (offset: number) => {
      const request = encodeMessage(FilePartRequest, { group, snapshotIndex: 0, name: newName, offset });
      return fromPeer({ peer: from, connectionTo, method: "FilePart", request, name: newName, clock, waitMs, signal });
    };
    try {
      await receiveFile(disk, path, sizeBytes, part);
      await storage.salvager.keepSalvaged(name, path, { sizeBytes, digest });
    } finally {
      await disk.unlink(path);
    }
  }

  async close(): Promise<void> {
    this.#abort.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    await Promise.allSettled(this.#running.values());
  }
}
