import { type Compute, type GroupNumber, type NodeId, RingtideError } from "@ringtide/common";
import { positionOf, replacedBySalvaged } from "@ringtide/engine";
import type { BlockDigestsRequest, FilePartRequest } from "@ringtide/proto";
import { LARGEST_BLOCK_BYTES, SMALLEST_BLOCK_BYTES } from "@ringtide/tsfile";
import type { Replicas } from "../group/replicas.ts";
import type { Snapshots } from "../snapshot/snapshots.ts";
import { digestsOf } from "./block-digests.ts";

interface DataFileSourceOptions {
  readonly self: NodeId;
  readonly compute: Compute;
  readonly replicas: Replicas;
  readonly snapshots: Pick<Snapshots, "send">;
}

/** Sends data files of open replicas, and the digests of their blocks, to nodes that repair their own copies. */
export class DataFileSource {
  readonly #options: DataFileSourceOptions;

  constructor(options: DataFileSourceOptions) {
    this.#options = options;
  }

  /** Serves FilePart for a data file of an open replica. A damaged file is served only in ranges, never as a whole. */
  part({ group, name, offset, length }: FilePartRequest, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const { replicas, snapshots } = this.#options;
    if (replacedBySalvaged(name) !== undefined)
      return snapshots.send(`${replicas.requireRunning(group).snapshot.directory}/${name}`, { offset }, signal);
    const { path, storage } = this.#dataFile(group, name);
    if (length > 0) return snapshots.send(path, { offset, length }, signal);
    if (storage.damagedFiles().some((file) => file.name === name))
      throw new RingtideError("DISK_CORRUPT", `${name} is damaged on node ${this.#options.self} too`);
    return snapshots.send(path, { offset }, signal);
  }

  async *blockDigests(
    { group, name, blockBytes }: BlockDigestsRequest,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const { path, sizeBytes } = this.#dataFile(group, name);
    if (blockBytes < SMALLEST_BLOCK_BYTES || blockBytes > LARGEST_BLOCK_BYTES)
      throw new RingtideError("FRAME_MALFORMED", `invalid block size for repairing ${name}: ${blockBytes} bytes`);
    for await (const digests of digestsOf(this.#options.compute, { path, sizeBytes, blockBytes }, signal))
      yield new Uint8Array(digests.buffer);
  }

  /** Throws DISK_NOT_FOUND if the replica no longer has the data file, and NO_CHECKPOINT if it does not have it yet. */
  #dataFile(group: GroupNumber, name: string) {
    const { self, replicas } = this.#options;
    const { storage, snapshot } = replicas.requireRunning(group);
    const file = storage?.files().find((one) => one.name === name);
    if (storage === undefined || file === undefined) {
      const isGone = positionOf(name) <= (storage?.checkpointIndex ?? 0);
      throw new RingtideError(
        isGone ? "DISK_NOT_FOUND" : "NO_CHECKPOINT",
        `node ${self} has no file ${name} ${isGone ? "any more" : "yet"}`,
      );
    }
    return { storage, sizeBytes: file.sizeBytes, path: `${snapshot.directory}/${name}` };
  }
}
