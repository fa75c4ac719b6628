import {
  asRingtideError,
  type Clock,
  type Disk,
  type GroupNumber,
  type Logger,
  type NodeId,
  PathPattern,
  sleep,
} from "@ringtide/common";
import { isDataFileName, type ReplicaStorage } from "@ringtide/engine";
import type { Replicas } from "../group/replicas.ts";
import { JsonCall, retryOnReset } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";

interface ExaminationParts {
  readonly self: NodeId;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly membership: { readonly list: readonly { readonly id: NodeId }[] };
  readonly transport: Pick<Transport, "bulkConnection">;
  readonly replicas: Replicas;
}

/** The result of comparing a replica's list of data files with the files on disk. */
export interface ExaminedReplica {
  readonly group: GroupNumber;
  readonly bytes: number;
  /** Digests by name. Replicas compact at different times, but files with the same name have the same content. */
  readonly files: Readonly<Record<string, string>>;
  /** Files that are missing, truncated or corrupted. They are fetched from other replicas. */
  readonly damaged: readonly string[];
  /** Files that belong to no replica. The next start removes them. */
  readonly orphaned: readonly string[];
}

interface ExamineRequest {
  /** Limits the check to the groups that have devices of this storage group. */
  readonly storageGroup: string | undefined;
}

export const EXAMINE_CALL = new JsonCall<ExamineRequest, readonly ExaminedReplica[]>("Examine");

const TIMEOUT_MS = 30_000;
/** Writes create and remove files, so only a mismatch that two passes both find is reported. */
const BETWEEN_LOOKS_MS = 1000;

/** Checks the names and sizes of data files, on this node and on the others, without reading their content. */
export class Examination {
  readonly #parts: ExaminationParts;

  constructor(parts: ExaminationParts) {
    this.#parts = parts;
  }

  /** The result is undefined for a node that does not respond or does not support this request. */
  async all(request: ExamineRequest): Promise<ReadonlyMap<NodeId, readonly ExaminedReplica[] | undefined>> {
    const { self, logger, membership, transport } = this.#parts;
    const ask = (id: NodeId) => EXAMINE_CALL.send(transport.bulkConnection(id), request, TIMEOUT_MS);
    const answers = membership.list.map(async ({ id }): Promise<[NodeId, readonly ExaminedReplica[] | undefined]> => {
      try {
        return [id, id === self ? await this.own(request) : await retryOnReset(() => ask(id))];
      } catch (error) {
        const { code, message } = asRingtideError(error);
        logger.warn("failed to check the data files of a member", { node: id, code, reason: message });
        return [id, undefined];
      }
    });
    return new Map(await Promise.all(answers));
  }

  async own({ storageGroup }: ExamineRequest): Promise<readonly ExaminedReplica[]> {
    const pattern = storageGroup === undefined ? undefined : new PathPattern(storageGroup);
    const { clock } = this.#parts;
    const looks = [];
    for (const { raft, storage, snapshot } of this.#parts.replicas) {
      if (storage === undefined || raft.stopped !== undefined || raft.isSuspended) continue;
      if (pattern !== undefined && storage.schema.matchDevices(pattern)[Symbol.iterator]().next().done) continue;
      const { directory } = snapshot;
      looks.push({ storage, directory, before: await this.#look(storage, directory) });
    }
    await sleep(clock, BETWEEN_LOOKS_MS);
    const found: ExaminedReplica[] = [];
    for (const { storage, directory, before } of looks) {
      const now = await this.#look(storage, directory);
      const wrong = now.wrong.filter((name) => before.wrong.includes(name));
      // Marks the files, so that they are repaired.
      for (const name of wrong) await storage.verify(new AbortController().signal, { name });
      const files = storage.files();
      found.push({
        group: storage.group,
        bytes: files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
        files: Object.fromEntries(files.map(({ name, digest }) => [name, digest])),
        damaged: [...new Set([...wrong, ...storage.damagedFiles().map(({ name }) => name)])],
        orphaned: now.orphaned.filter((name) => before.orphaned.includes(name)),
      });
    }
    return found;
  }

  async #look(storage: ReplicaStorage, directory: string) {
    const { disk } = this.#parts;
    const names = new Set((await disk.list(directory)).filter(isDataFileName));
    const wrong: string[] = [];
    const files = storage.files();
    for (const { name, sizeBytes } of files) {
      const stat = names.has(name) ? await disk.stat(`${directory}/${name}`) : undefined;
      if (stat?.sizeBytes !== sizeBytes) wrong.push(name);
      names.delete(name);
    }
    // A newly written file is on disk before it is in the list.
    const isBusy = storage.isFlushing || storage.pendingCompactions > 0;
    return { wrong, orphaned: isBusy ? [] : Array.from(names) };
  }
}
