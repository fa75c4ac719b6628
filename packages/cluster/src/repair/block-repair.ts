import {
  type Clock,
  type Compute,
  type Connection,
  type Disk,
  type DiskFile,
  type GroupNumber,
  hasCode,
  type NodeId,
  RingtideError,
  syncOften,
} from "@ringtide/common";
import type { FileIdentity, ReplicaStorage } from "@ringtide/engine";
import { BlockDigestsRequest, encodeMessage, FilePartRequest } from "@ringtide/proto";
import { digestOf, NO_BLOCK, readAt, repairBlockBytes } from "@ringtide/tsfile";
import { fromPeer } from "../snapshot/file-stream.ts";
import { BlockChoice, type BlockDigests } from "./block-choice.ts";
import { digestsOf } from "./block-digests.ts";

export interface BlockRepairOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly partTimeoutMs: number;
  readonly connectionTo: (peer: NodeId) => Connection;
  /** Resolves when the rate limit allows more bytes from other nodes. */
  readonly passed: (bytes: number, signal: AbortSignal) => Promise<void>;
}

/** A damaged file. Its replacement is assembled at `newPath`. */
export interface DamagedFile {
  readonly group: GroupNumber;
  readonly storage: Pick<ReplicaStorage, "replaceFile">;
  readonly identity: Pick<FileIdentity, "name" | "sizeBytes">;
  readonly path: string;
  readonly newPath: string;
  readonly peers: readonly NodeId[];
  readonly signal: AbortSignal;
  readonly onFailure: (peer: NodeId, error: unknown) => void;
}

type CopiedFile = Pick<DamagedFile, "group" | "identity" | "path" | "newPath" | "signal">;

export interface Repaired {
  readonly from: readonly NodeId[];
  /** The number of blocks fetched from other nodes. */
  readonly blocks: number;
  /** Includes the digests. */
  readonly receivedBytes: number;
}

/** A peer's worker thread may be busy with a long compaction before it can compute digests. */
const DIGESTS_WAIT_MS = 120_000;
const DIGEST_BYTES = BigUint64Array.BYTES_PER_ELEMENT;

/**
 * Repairs damaged data files block by block. It requests the block digests of one replica at a time, and fetches only
 * the blocks that differ. The engine accepts the result if the digest of the whole file is correct. This also repairs a
 * file that is damaged at different offsets on all replicas.
 */
export class BlockRepair {
  readonly #options: BlockRepairOptions;

  constructor(options: BlockRepairOptions) {
    this.#options = options;
  }

  /** Returns undefined if the peers cannot supply all damaged blocks. */
  async repair(damaged: DamagedFile): Promise<Repaired | undefined> {
    const { disk } = this.#options;
    const { newPath, identity, storage, peers, onFailure, signal } = damaged;
    const { assembly, own } = await this.#begin(damaged);
    const choice = new BlockChoice(own);
    const succeeds = async (hasAll: boolean) => {
      for (let way = choice.next(hasAll); way !== undefined; way = choice.next(hasAll)) {
        await assembly.build(way);
        if (await isTaken(storage, identity.name, newPath)) return true;
      }
      return false;
    };
    try {
      for (const peer of peers) {
        try {
          choice.add(await assembly.ask(peer));
          if (await succeeds(false)) return assembly.repaired;
        } catch (error) {
          signal.throwIfAborted();
          onFailure(peer, error);
        }
      }
      return choice.hasOthers && (await succeeds(true)) ? assembly.repaired : undefined;
    } finally {
      await assembly.close();
      await disk.unlink(newPath);
    }
  }

  /**
   * Reconstructs a peer's copy of a damaged file, except for the blocks that the peer cannot read. Fetches only blocks
   * that differ from this node's, and returns false if there are none.
   */
  async copy(damaged: CopiedFile, peer: NodeId): Promise<boolean> {
    const { assembly, own } = await this.#begin(damaged);
    try {
      const theirs = await assembly.ask(peer);
      if (theirs.every((digest, block) => digest === NO_BLOCK || digest === own[block])) return false;
      await assembly.build(theirs);
      return true;
    } finally {
      await assembly.close();
    }
  }

  async #begin(damaged: CopiedFile): Promise<{ readonly assembly: Assembly; readonly own: BlockDigests }> {
    const { disk, compute } = this.#options;
    const { path, newPath, identity, signal } = damaged;
    const blockBytes = repairBlockBytes(identity.sizeBytes);
    const own: BlockDigests = new BigUint64Array(Math.ceil(identity.sizeBytes / blockBytes));
    let at = 0;
    for await (const digests of digestsOf(compute, { path, sizeBytes: identity.sizeBytes, blockBytes }, signal)) {
      own.set(digests, at);
      at += digests.length;
    }
    await disk.unlink(newPath);
    return { assembly: new Assembly(this.#options, damaged, blockBytes, own), own };
  }
}

/** Installs the file. Returns false if its digest is wrong. */
async function isTaken(storage: DamagedFile["storage"], name: string, path: string): Promise<boolean> {
  try {
    await storage.replaceFile(name, path);
    return true;
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
    return false;
  }
}

/** A file that is being assembled from local and fetched blocks. */
class Assembly {
  readonly #options: BlockRepairOptions;
  readonly #damaged: CopiedFile;
  readonly #blockBytes: number;
  readonly #own: BlockDigests;
  readonly #copies = new Map<NodeId, BlockDigests>();
  readonly #from = new Set<NodeId>();
  /** The digests of the blocks written to the new file so far. */
  readonly #written: BlockDigests;
  #old: DiskFile | undefined;
  #made: DiskFile | undefined;
  #blocks = 0;
  #receivedBytes = 0;

  constructor(options: BlockRepairOptions, damaged: CopiedFile, blockBytes: number, own: BlockDigests) {
    this.#options = options;
    this.#damaged = damaged;
    this.#blockBytes = blockBytes;
    this.#own = own;
    this.#written = new BigUint64Array(own.length);
  }

  get repaired(): Repaired {
    return { from: Array.from(this.#from), blocks: this.#blocks, receivedBytes: this.#receivedBytes };
  }

  /** Requests the block digests of a peer's copy. */
  async ask(peer: NodeId): Promise<BlockDigests> {
    const { group, identity } = this.#damaged;
    const asked = { group, name: identity.name, blockBytes: this.#blockBytes };
    const request = encodeMessage(BlockDigestsRequest, asked);
    const bytes = await this.#receive(peer, "BlockDigests", request, this.#own.length * DIGEST_BYTES, DIGESTS_WAIT_MS);
    const copy = new BigUint64Array(bytes.buffer);
    this.#copies.set(peer, copy);
    return copy;
  }

  /** Writes the blocks with these digests to the new file. */
  async build(way: BlockDigests): Promise<void> {
    const made = await this.#begin();
    const old = this.#old;
    for (const [block, digest] of way.entries()) {
      if (this.#written[block] === digest) continue;
      const offset = block * this.#blockBytes;
      const isOwn = this.#own[block] === digest && old !== undefined;
      const bytes = isOwn
        ? await readAt(old, this.#damaged.path, offset, this.#lengthOf(block))
        : await this.#fetch(block, digest);
      await made.write([bytes], offset);
      this.#written[block] = digest;
    }
    await made.datasync();
  }

  /** Opens both files on the first call, and returns the new one. */
  async #begin(): Promise<DiskFile> {
    if (this.#made !== undefined) return this.#made;
    const { disk } = this.#options;
    const { path, newPath } = this.#damaged;
    if ((await disk.stat(path)) !== undefined) this.#old ??= await disk.open(path, "read");
    this.#made = await syncOften(disk).open(newPath, "create");
    return this.#made;
  }

  #lengthOf(block: number): number {
    return Math.min(this.#blockBytes, this.#damaged.identity.sizeBytes - block * this.#blockBytes);
  }

  async #fetch(block: number, digest: bigint): Promise<Uint8Array> {
    const { group, identity } = this.#damaged;
    const [peer] = Array.from(this.#copies).find(([, copy]) => copy[block] === digest) ?? [];
    if (peer === undefined)
      throw new RingtideError("NET_UNREACHABLE", `no node can supply block ${block} of ${identity.name}`);
    const length = this.#lengthOf(block);
    const part = { group, snapshotIndex: 0, name: identity.name, offset: block * this.#blockBytes, length };
    try {
      const bytes = await this.#receive(peer, "FilePart", encodeMessage(FilePartRequest, part), length);
      if ((await digestOf(bytes)) !== digest)
        throw new RingtideError("DISK_CORRUPT", `block ${block} of ${identity.name} has changed on node ${peer}`);
      this.#from.add(peer);
      this.#blocks++;
      return bytes;
    } catch (error) {
      this.#copies.delete(peer); // another peer may have the block too
      throw error;
    }
  }

  async #receive(
    peer: NodeId,
    method: "FilePart" | "BlockDigests",
    request: Uint8Array,
    length: number,
    waitMs = 0,
  ): Promise<Uint8Array> {
    const { clock, partTimeoutMs, connectionTo, passed } = this.#options;
    const { signal, identity } = this.#damaged;
    const call = { peer, connectionTo, method, request, name: identity.name, clock, signal, passed };
    const bytes = new Uint8Array(length);
    let at = 0;
    for await (const part of fromPeer({ ...call, waitMs: Math.max(waitMs, partTimeoutMs) })) {
      if (at + part.length > length)
        throw new RingtideError("FRAME_MALFORMED", `node ${peer} sent more than the requested ${length} bytes`);
      bytes.set(part, at);
      at += part.length;
    }
    this.#receivedBytes += at;
    if (at < length) throw new RingtideError("NET_CLOSED", `node ${peer} sent ${at} of ${length} bytes`);
    return bytes;
  }

  async close(): Promise<void> {
    await this.#old?.close();
    await this.#made?.close();
  }
}
