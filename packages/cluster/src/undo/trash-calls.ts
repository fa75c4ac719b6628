import { concatBytes, eachWithin, type NodeId, RingtideError, sleep, utf8Bytes, utf8Text } from "@ringtide/common";
import { type DeletedPart, decodeParts, encodePart, partsWithin, readTrash, type TrashHeader } from "@ringtide/engine";
import { decodeMessage, encodeMessage, JsonText } from "@ringtide/proto";
import { folderName } from "../hard-links/trash.ts";
import type { Transport } from "../transport/transport.ts";
import { NodePurge, type NodePurgeParts } from "./purge-node.ts";

export interface TrashCallsParts extends NodePurgeParts {
  readonly transport: Transport;
}

export interface FolderRead {
  /** See `folderName`. */
  readonly folder: string;
  /** The log indexes of the deletions. */
  readonly indexes: readonly number[];
  readonly skippedDevices: number;
  /** See `TrashRead`. Requires the feature `matchedSeries`. */
  readonly onlySeries?: boolean;
}

type TrashRequest =
  | { readonly kind: "list" }
  | { readonly kind: "purge" }
  | { readonly kind: "room"; readonly number: number }
  | ({ readonly kind: "read" } & FolderRead);

/** A trash folder of a node. A pending one describes deletions that the replica's next checkpoints will save. */
export interface ListedFolder extends TrashHeader {
  readonly isPending: boolean;
}

const MESSAGE_BYTES = 256 * 1024;
const MAX_PART_BYTES = 2 * 1024 * 1024;
/** The limit for reading one folder. A node that falls silent is given up much sooner. */
const CALL_MS = 24 * 3_600_000;
const ANSWER_MS = 5000;
const KEEPALIVE_MS = 1000;
const PURGE_SILENCE_MS = 30_000;

/** Both sides of the call with which a node uses the trash of any node, including its own. */
export class TrashCalls {
  readonly #parts: TrashCallsParts;

  constructor(parts: TrashCallsParts) {
    this.#parts = parts;
  }

  async *list(node: NodeId, signal: AbortSignal): AsyncGenerator<ListedFolder> {
    for await (const bytes of this.#ask(node, { kind: "list" }, ANSWER_MS, signal))
      yield JSON.parse(utf8Text(bytes)) as ListedFolder;
  }

  /** See `Trash.roomBytes`. */
  async roomBytes(node: NodeId, number: number, signal: AbortSignal): Promise<number> {
    const answer = await Array.fromAsync(this.#ask(node, { kind: "room", number }, ANSWER_MS, signal));
    return Number(utf8Text(concatBytes(answer)));
  }

  async *read(node: NodeId, read: FolderRead, signal: AbortSignal): AsyncGenerator<readonly DeletedPart[]> {
    for await (const bytes of this.#ask(node, { kind: "read", ...read }, this.#parts.options.readTimeoutMs, signal))
      yield decodeParts(bytes);
  }

  /** Resolves when the node has finished its `NodePurge`. */
  async purge(node: NodeId, signal: AbortSignal): Promise<void> {
    for await (const bytes of this.#ask(node, { kind: "purge" }, PURGE_SILENCE_MS, signal))
      if (utf8Text(bytes) === "done") return;
    throw new RingtideError("NET_CLOSED", "the call ended before the purge had finished");
  }

  #ask(node: NodeId, request: TrashRequest, waitMs: number, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const { self, options, coordinator, transport } = this.#parts;
    if (node === self) return this.#answer(request, signal);
    if (!coordinator.isAlive(node)) throw new RingtideError("NET_UNREACHABLE", `node ${node} does not respond`);
    const message = encodeMessage(JsonText, { json: JSON.stringify(request) });
    return eachWithin(
      (ended) => transport.bulkConnection(node).serverStream("Trash", message, { timeoutMs: CALL_MS, signal: ended }),
      { clock: options.ports.clock, timeoutMs: () => waitMs, what: `node ${node} sent no more of its trash`, signal },
    );
  }

  serve(request: Uint8Array, signal: AbortSignal): AsyncIterable<Uint8Array> {
    return this.#answer(JSON.parse(decodeMessage(JsonText, request, "trash request").json) as TrashRequest, signal);
  }

  async *#answer(request: TrashRequest, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    switch (request.kind) {
      case "list":
        for (const folder of this.#ownFolders()) yield utf8Bytes(JSON.stringify(folder));
        break;
      case "room":
        yield utf8Bytes(String(await this.#parts.trash.roomBytes(request.number)));
        break;
      case "purge":
        yield* this.#purgeOwn(signal);
        break;
      case "read":
        yield* this.#readOwn(request, signal);
        break;
    }
  }

  async *#purgeOwn(signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const { clock } = this.#parts.options.ports;
    const done = new NodePurge(this.#parts, signal).run().then(() => true);
    while (!(await Promise.race([done, sleep(clock, KEEPALIVE_MS, signal)]))) yield utf8Bytes("running");
    yield utf8Bytes("done");
  }

  #ownFolders(): readonly ListedFolder[] {
    const { trash, replicas } = this.#parts;
    const folders = trash.folders.map(({ group, index, slots, marks }) => ({
      group,
      index,
      slots,
      marks,
      isPending: false,
    }));
    for (const { storage } of replicas) {
      const marks = storage?.unsavedMarks() ?? [];
      if (storage === undefined || marks.length === 0) continue;
      folders.push({ group: storage.group, index: 0, slots: storage.slots, marks, isPending: true });
    }
    return folders;
  }

  async *#readOwn(
    { folder: name, indexes, skippedDevices, onlySeries = false }: FolderRead,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const { self, trash, options, metaState } = this.#parts;
    const { disk, clock } = options.ports;
    const folder = trash.folders.find((one) => folderName(one) === name);
    if (folder === undefined) throw new RingtideError("DISK_NOT_FOUND", `node ${self} has released its trash ${name}`);
    const wanted = new Set(indexes);
    const { directory, files } = folder;
    const marks = folder.marks.filter(({ index }) => wanted.has(index));
    const { encoderVersion } = metaState;
    const waiting: Uint8Array[] = [];
    let waitingBytes = 0;
    const read = { disk, clock, directory, files, marks, skippedDevices, encoderVersion, onlySeries };
    for await (const whole of readTrash(read))
      for (const part of partsWithin(whole, MAX_PART_BYTES)) {
        signal.throwIfAborted();
        const bytes = encodePart(part);
        waiting.push(bytes);
        waitingBytes += bytes.length;
        if (waitingBytes < MESSAGE_BYTES) continue;
        yield concatBytes(waiting.splice(0));
        waitingBytes = 0;
      }
    if (waiting.length > 0) yield concatBytes(waiting);
  }
}
