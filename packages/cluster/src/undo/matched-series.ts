import { asRingtideError, concatBytes } from "@ringtide/common";
import { type DeletedPart, decodeParts, encodePart, type SlotRun } from "@ringtide/engine";
import { type DeletionRecord, overlapTest, prefixesOfTarget } from "../base/deletion-record.ts";
import { type Inventory, type KnownFolder, shareSlots } from "./inventory.ts";
import type { TrashCalls, TrashCallsParts } from "./trash-calls.ts";

/** Beyond these limits, a leader has to judge a deletion by tags. The matches of a device must fit in a request. */
const MAX_BYTES = 64 * 1024 * 1024;
const MAX_DEVICE_BYTES = 1024 * 1024;
const ENTRY_BYTES = 200;

type Parts = Pick<TrashCallsParts, "options" | "metaState">;

/** Reads from the trash which series the later deletions by tag have matched, because tags have no history. */
export class MatchedSeries {
  /** Those deletions, and the drops that may have hidden a series from them. */
  readonly numbers: ReadonlySet<number>;
  readonly #parts: Parts;
  readonly #isRestored: (path: string) => boolean;
  /** Encoded parts, by device. */
  readonly #byDevice = new Map<string, Uint8Array>();
  readonly #readFolders = new Set<KnownFolder>();
  #sizeBytes = 0;

  /** `restored` are the deletions that are undone in place. */
  constructor(parts: Parts, restored: readonly DeletionRecord[]) {
    const { metaState } = parts;
    const named = new Set(restored.map(({ number }) => number));
    const oldest = Math.min(...named);
    this.#parts = parts;
    this.#isRestored = overlapTest(restored.flatMap(({ target }) => prefixesOfTarget(target)));
    const later = metaState.deletions.list.filter(
      ({ number, keepMs, target }) => number > oldest && keepMs > 0 && prefixesOfTarget(target).some(this.#isRestored),
    );
    const applies = ({ number, isUndone }: DeletionRecord): boolean => !isUndone && !named.has(number);
    const byTag = later.filter((record) => applies(record) && "filter" in record.target);
    const drops = later.filter((record) => !applies(record) && record.target.kind !== "points");
    this.numbers = new Set(byTag.length > 0 ? [...byTag, ...drops].map(({ number }) => number) : []);
  }

  async read(inventory: Inventory, calls: TrashCalls, signal: AbortSignal): Promise<void> {
    for (const folder of inventory.folders) {
      const marks = folder.marks.filter(({ number, devices }) => devices > 0 && this.numbers.has(number));
      if (marks.length === 0) this.#readFolders.add(folder);
      if (marks.length === 0 || folder.isPending) continue;
      const read = {
        folder: folder.name,
        indexes: marks.map(({ index }) => index),
        skippedDevices: 0,
        onlySeries: true,
      };
      for (const node of folder.nodes)
        try {
          if (await this.#add(calls.read(node, read, signal))) this.#readFolders.add(folder);
          break;
        } catch (error) {
          signal.throwIfAborted();
          const reason = asRingtideError(error).message;
          this.#parts.options.ports.logger.warn("UNDO DELETION failed to read a copy of the trash", { reason });
        }
    }
  }

  /** Returns false if the parts do not fit. */
  async #add(batches: AsyncIterable<readonly DeletedPart[]>): Promise<boolean> {
    const maxDeviceBytes = Math.min(MAX_DEVICE_BYTES, this.#parts.options.maxEntryBytes / 4);
    for await (const parts of batches)
      for (const part of parts.filter(({ device }) => this.#isRestored(device))) {
        const bytes = encodePart(part);
        const known = this.#byDevice.get(part.device) ?? new Uint8Array(0);
        this.#sizeBytes += ENTRY_BYTES + bytes.length;
        if (this.#sizeBytes > MAX_BYTES || known.length + bytes.length > maxDeviceBytes) return false;
        this.#byDevice.set(part.device, concatBytes([known, bytes]));
      }
    return true;
  }

  /** Returns the deletions whose matches are known for all these slots. */
  resolvedIn(slots: readonly SlotRun[], inventory: Inventory): readonly number[] {
    const isRead = (folder: KnownFolder): boolean => this.#readFolders.has(folder);
    return Array.from(this.numbers).filter((number) => !shareSlots(inventory.missingSlots(number, isRead), slots));
  }

  bytesOf(device: string): number {
    return this.#byDevice.get(device)?.length ?? 0;
  }

  of(device: string): readonly DeletedPart[] {
    const bytes = this.#byDevice.get(device);
    return bytes === undefined ? [] : decodeParts(bytes);
  }
}
