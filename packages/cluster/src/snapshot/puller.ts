import {
  asRingtideError,
  type Clock,
  type Connection,
  type Disk,
  type GroupNumber,
  groupName,
  hasCode,
  type Logger,
  msText,
  type NodeId,
  RingtideError,
} from "@ringtide/common";
import { checkManifest, type FileCheck, type FileIdentity, type SnapshotManifest } from "@ringtide/engine";
import {
  decodeMessage,
  encodeMessage,
  FilePartRequest,
  HoldSnapshotRequest,
  JsonText,
  OpenSnapshotRequest,
} from "@ringtide/proto";
import type { GroupDisks } from "../base/group-disks.ts";
import type { IncomingSnapshot } from "../base/status.ts";
import { fromPeer, receiveFile } from "./file-stream.ts";
import { SnapshotHold } from "./hold.ts";
import { IncomingFiles } from "./incoming-files.ts";
import { PullProgress, StallLimit } from "./pull-progress.ts";

export interface SnapshotPullerOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly disks: GroupDisks;
  /** The folder for incoming files in each replica's data directory. Pulls resume from it after a restart. */
  readonly folder: string;
  /** A pull is aborted when it makes no progress for this long. */
  readonly timeoutMs: number;
  /** The longest wait for the next chunk. */
  readonly partTimeoutMs: number;
  /** Resolves when the rate limit allows more bytes. Unlimited if absent. */
  readonly passed?: (group: GroupNumber, bytes: number, signal: AbortSignal) => Promise<void>;
  /** How often the sender is told that its snapshot is still needed. */
  readonly renewMs: number;
  readonly connectionTo: (peer: NodeId) => Connection;
  /** Releases trash if `bytes` do not fit. Returns the free space that incoming snapshots may use. */
  readonly makeRoom: (group: GroupNumber, bytes: number) => Promise<number>;
  /** The checkpoint index of this node's replica, or 0 before the first checkpoint. */
  readonly checkpointOf: (group: GroupNumber) => number;
  /** Whether the replica still needs a snapshot at this index. */
  readonly isNeeded: (group: GroupNumber, index: number) => boolean;
  /** Whether the files of a snapshot at this index can be removed, because the replica will not need them again. */
  readonly isUseless: (group: GroupNumber, index: number) => boolean;
  /** Returns the names of the manifest's files that this replica already has and has verified. They are not pulled. */
  readonly present: (manifest: SnapshotManifest, check: FileCheck) => Promise<ReadonlySet<string>>;
  /** Verifies the pulled files. Throws DISK_CORRUPT, with `details.file`, if one does not match the manifest. */
  readonly check: (directory: string, manifest: SnapshotManifest, check: FileCheck) => Promise<readonly FileIdentity[]>;
  /** Replaces the replica's state with the snapshot in the directory. `checked` is the result of `check`. */
  readonly install: (directory: string, manifest: SnapshotManifest, checked: readonly FileIdentity[]) => Promise<void>;
}

const OPEN_TIMEOUT_MS = 60_000;
/** The pause after a discarded transfer. Under a quota, the free space looks sufficient and every attempt fails. */
const BACKOFF_MS = { min: 2000, max: 300_000 } as const;

function bytesOf(files: readonly FileIdentity[]): number {
  return files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

interface Pull {
  readonly group: GroupNumber;
  readonly from: NodeId;
  readonly connection: Connection;
  readonly limit: StallLimit;
  readonly progress: PullProgress;
  readonly givenUp: AbortController;
}

/**
 * The receiving side of snapshots. It pulls the files of a snapshot that a leader offers, resuming an earlier attempt
 * if possible, and installs the snapshot. One pull runs at a time; the latest offer of each other group is queued.
 */
export class SnapshotPuller {
  readonly #options: SnapshotPullerOptions;
  readonly #incoming: IncomingFiles;
  /** The running pull or removal. */
  #running: Promise<void> | undefined;
  #pulling: Pull | undefined;
  /** Why the last pull of each group failed. */
  readonly #troubles = new Map<GroupNumber, RingtideError>();
  readonly #waiting = new Map<GroupNumber, { readonly from: NodeId; readonly index: number }>();
  readonly #backoffs = new Map<GroupNumber, { readonly pauseMs: number; readonly untilMs: number }>();
  readonly #abort = new AbortController();

  constructor(options: SnapshotPullerOptions) {
    this.#options = options;
    this.#incoming = new IncomingFiles(options.disk, options.logger, options.disks, options.folder);
  }

  async start(): Promise<void> {
    await this.#incoming.start();
  }

  /** The number of snapshots that are partly or fully received but not installed. */
  get count(): number {
    return this.#incoming.count;
  }

  /** The progress of the group's pull, or undefined if none is running. */
  progressOf(group: GroupNumber): IncomingSnapshot | undefined {
    return this.#pulling?.group === group ? this.#pulling.progress.now : undefined;
  }

  isPulling(group: GroupNumber): boolean {
    return this.#pulling?.group === group;
  }

  troubleWith(group: GroupNumber): RingtideError | undefined {
    return this.#troubles.get(group);
  }

  /** Called when a leader reports that this node's replica needs a snapshot. */
  offer(group: GroupNumber, from: NodeId, index: number): void {
    if (this.#abort.signal.aborted || !this.#options.isNeeded(group, index)) return;
    const backoff = this.#backoffs.get(group);
    if (backoff !== undefined && this.#options.clock.monotonicMs() < backoff.untilMs) return;
    if (this.#running !== undefined) {
      this.#waiting.set(group, { from, index });
      return;
    }
    this.#run(group, this.#pull(group, from), "snapshot transfer failed; it resumes at the next offer");
  }

  /** Cancels the group's pull. If the replica still needs a snapshot, the next offer resumes it. */
  giveUp(group: GroupNumber): void {
    this.#waiting.delete(group);
    if (this.#pulling?.group === group)
      this.#pulling.givenUp.abort(new RingtideError("QUERY_CANCELLED", "the snapshot is no longer needed"));
  }

  /** Pulls a snapshot from node `from` and installs it now, if one is needed. No other pull may be running. */
  fetch(group: GroupNumber, from: NodeId): Promise<void> {
    this.#abort.signal.throwIfAborted();
    const pull = this.#pull(group, from);
    this.#running = pull.catch(() => undefined);
    return pull;
  }

  /** Removes the files of a snapshot whose replica has caught up without it, or has left this node. */
  tick(): void {
    const pulled = this.#pulling?.group;
    if (pulled !== undefined && this.#options.isUseless(pulled, Number.POSITIVE_INFINITY)) this.giveUp(pulled);
    if (this.#abort.signal.aborted || this.#running !== undefined) return;
    const group = this.#incoming.find(this.#options.isUseless);
    if (group !== undefined)
      this.#run(group, this.#incoming.remove(group), "failed to remove the files of an obsolete snapshot");
  }

  #run(group: GroupNumber, work: Promise<void>, failure: string): void {
    this.#running = work
      .then(() => void this.#troubles.delete(group))
      .catch((error: unknown) => {
        const known = asRingtideError(error);
        const { code, message } = known;
        this.#troubles.set(group, known);
        this.#options.logger.warn(failure, { code, group: groupName(group), reason: message });
      })
      .finally(() => {
        this.#running = undefined;
        this.#waiting.delete(group); // the leader offers again if it is still needed
        this.#takeNext();
      });
  }

  #takeNext(): void {
    for (const [group, { from, index }] of this.#waiting) {
      if (this.#running !== undefined) return;
      this.#waiting.delete(group);
      this.offer(group, from, index);
    }
  }

  async #pull(group: GroupNumber, from: NodeId): Promise<void> {
    const { clock, timeoutMs, connectionTo } = this.#options;
    const late = () =>
      new RingtideError(
        "NET_TIMEOUT",
        `the snapshot from node ${from} made no progress within catch_up_timeout_ms, ${msText(timeoutMs)}`,
      );
    const givenUp = new AbortController();
    const limit = new StallLimit(clock, timeoutMs, AbortSignal.any([this.#abort.signal, givenUp.signal]), late);
    const progress = new PullProgress(clock, from);
    const pull = { group, from, connection: connectionTo(from), limit, progress, givenUp };
    this.#pulling = pull;
    try {
      await this.#open(pull);
    } catch (error) {
      if (!givenUp.signal.aborted) throw error;
    } finally {
      this.#pulling = undefined;
      limit.end();
    }
  }

  async #open(pull: Pull): Promise<void> {
    const { clock, logger, renewMs, isNeeded } = this.#options;
    const { group, from, connection, limit } = pull;
    const request = encodeMessage(OpenSnapshotRequest, { group, fromIndex: this.#options.checkpointOf(group) });
    const { signal } = limit;
    const reply = await connection.unary("OpenSnapshot", request, { timeoutMs: OPEN_TIMEOUT_MS, signal });
    const { json } = decodeMessage(JsonText, reply, "manifest of a snapshot");
    const manifest = manifestOf(json, from, group);
    if (!isNeeded(group, manifest.index)) return;
    const renewal = encodeMessage(HoldSnapshotRequest, { group, snapshotIndex: manifest.index });
    const renew = (ended: AbortSignal) =>
      connection.unary("HoldSnapshot", renewal, { timeoutMs: renewMs, signal: ended });
    const hold = new SnapshotHold({ clock, logger, everyMs: renewMs, renew });
    try {
      await this.#fetchAndInstall(pull, manifest);
    } finally {
      await hold.end();
    }
  }

  async #fetchAndInstall(pull: Pull, manifest: SnapshotManifest): Promise<void> {
    const { clock, logger, install } = this.#options;
    const { group, from, limit, progress } = pull;
    const startedMs = clock.monotonicMs();
    const directory = await this.#incoming.prepare(manifest);
    const onRead = () => {
      limit.progressed();
      progress.went();
    };
    const check = { signal: limit.signal, onRead };
    const present = await this.#options.present(manifest, check);
    const missing = manifest.files.filter(({ name }) => !present.has(name));
    const receivedBytes = await this.#receiveAll(pull, directory, manifest, missing).catch(async (error: unknown) => {
      if (hasCode(error, "DISK_FULL")) await this.#discard(pull, directory, missing);
      throw error;
    });
    this.#backoffs.delete(group);
    const checked = await this.#check(directory, manifest, check);
    limit.signal.throwIfAborted();
    try {
      await install(directory, manifest, checked);
    } finally {
      // The snapshot is either installed or unusable, so there is nothing to resume.
      await this.#incoming.remove(group);
    }
    const ms = Math.round(clock.monotonicMs() - startedMs);
    logger.info("snapshot installed", {
      group: groupName(group),
      from,
      index: manifest.index,
      files: manifest.files.length,
      receivedBytes,
      ms,
    });
  }

  /** Returns the number of bytes received. */
  async #receiveAll(
    pull: Pull,
    directory: string,
    manifest: SnapshotManifest,
    missing: readonly FileIdentity[],
  ): Promise<number> {
    const { disk } = this.#options;
    let missingBytes = 0;
    for (const { name, sizeBytes } of missing)
      missingBytes += Math.max(0, sizeBytes - ((await disk.stat(`${directory}/${name}`))?.sizeBytes ?? 0));
    await this.#requireRoom(pull.group, missingBytes);
    pull.progress.begin(bytesOf(manifest.files), missingBytes);
    let receivedBytes = 0;
    for (const file of missing) {
      // The replica finds an empty file damaged whenever it opens, and then tries to repair it from all members.
      if (manifest.damaged?.includes(file.name)) await disk.replaceFile(`${directory}/${file.name}`, new Uint8Array(0));
      else receivedBytes += await this.#receive(pull, directory, manifest.index, file);
    }
    await disk.syncDir(directory);
    return receivedBytes;
  }

  /** Throws DISK_FULL unless the bytes fit above the disk reserve, which is left for the node's own writes. */
  async #requireRoom(group: GroupNumber, missingBytes: number): Promise<void> {
    const { disks, makeRoom } = this.#options;
    const roomBytes = await makeRoom(group, missingBytes);
    if (missingBytes <= roomBytes) return;
    throw new RingtideError(
      "DISK_FULL",
      `the snapshot needs ${missingBytes} more bytes, but ${disks.directoryOf(group)} has ${roomBytes} above disk_reserve_bytes: free some space, and the transfer restarts automatically`,
    );
  }

  /** Removes the files of a snapshot that does not fit, because the node's own writes may need their space. */
  async #discard({ group, progress }: Pull, directory: string, missing: readonly FileIdentity[]): Promise<void> {
    const { clock, logger, makeRoom } = this.#options;
    await this.#incoming.discardFiles(directory);
    // The node must report the whole size as needed, not only the part that was left.
    await makeRoom(group, bytesOf(missing));
    const { receivedBytes } = progress.now;
    if (receivedBytes === 0) return;
    const pauseMs = Math.min(BACKOFF_MS.max, BACKOFF_MS.min + 2 * (this.#backoffs.get(group)?.pauseMs ?? 0));
    this.#backoffs.set(group, { pauseMs, untilMs: clock.monotonicMs() + pauseMs });
    const fields = { code: "DISK_FULL", group: groupName(group), receivedBytes, pauseMs };
    logger.warn("the disk filled up during a snapshot transfer; the received files were removed", fields);
  }

  /** Returns the number of bytes received. A file that the sender reports as damaged is removed, not resumed. */
  async #receive(
    pull: Pull,
    directory: string,
    snapshotIndex: number,
    { name, sizeBytes }: FileIdentity,
  ): Promise<number> {
    const { disk } = this.#options;
    const path = `${directory}/${name}`;
    const part = (offset: number) => this.#part(pull, { group: pull.group, snapshotIndex, name, offset });
    try {
      return (await receiveFile(disk, path, sizeBytes, part)).receivedBytes;
    } catch (error) {
      if (hasCode(error, "DISK_CORRUPT")) await disk.unlink(path);
      throw error;
    }
  }

  async *#part(
    { from, connection, limit, progress }: Pull,
    request: { group: number; snapshotIndex: number; name: string; offset: number },
  ): AsyncGenerator<Uint8Array> {
    const { clock, partTimeoutMs: waitMs } = this.#options;
    const { group, name } = request;
    const passed = (bytes: number, signal: AbortSignal) => this.#options.passed?.(group, bytes, signal);
    const call = {
      peer: from,
      connectionTo: () => connection,
      method: "FilePart",
      name,
      clock,
      waitMs,
      passed,
    } as const;
    const message = encodeMessage(FilePartRequest, request);
    for await (const chunk of fromPeer({ ...call, request: message, signal: limit.signal })) {
      limit.progressed();
      await this.#requireRoom(group, progress.now.missingBytes);
      progress.went(chunk.length);
      yield chunk;
    }
  }

  /** Removes a file that does not match the manifest, so that the next attempt pulls only that one again. */
  async #check(directory: string, manifest: SnapshotManifest, check: FileCheck): Promise<readonly FileIdentity[]> {
    try {
      return await this.#options.check(directory, manifest, check);
    } catch (error) {
      if (hasCode(error, "DISK_CORRUPT")) await this.#options.disk.unlink(`${directory}/${error.details["file"]}`);
      throw error;
    }
  }

  /** Aborts the running pull, and keeps its files for the next start. */
  async close(): Promise<void> {
    this.#abort.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    await this.#running;
  }
}

/**
 * Validates a peer's manifest, including that no file name escapes the snapshot's directory. Throws FRAME_MALFORMED.
 */
function manifestOf(json: string, from: NodeId, group: GroupNumber): SnapshotManifest {
  try {
    return checkManifest(JSON.parse(json), group);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new RingtideError("FRAME_MALFORMED", `node ${from} sent an invalid snapshot manifest: ${reason}`, {
      cause: error,
    });
  }
}
