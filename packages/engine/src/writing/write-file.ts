import type { Clock, Disk, Exclusive, Logger, Metrics, Pacer, RingtideError } from "@ringtide/common";
import {
  type BatchRows,
  type EncoderVersion,
  FileWriter,
  type FinishedFile,
  hasPacks,
  type PackBuilder,
} from "@ringtide/tsfile";
import { fileName } from "../files/directory.ts";
import { type Deletions, deletionsOf, type Source } from "../sources/source.ts";
import type { FileRecord } from "../store/records.ts";
import type { Store } from "../store/store.ts";
import { entriesOf, type FileInput, type MadeBlock, mergedBlocks } from "./blocks-for-file.ts";
import { memberOfBlock, memberOfBlocks, memberOfBuffered } from "./member-rows.ts";
import { type MemberRows, OpenPacks } from "./open-packs.ts";

/** The options that the flusher and the compactor have in common. */
export interface WritingOptions {
  readonly group: number;
  readonly directory: string;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly store: Store;
  readonly deletions: Deletions;
  readonly blockRows: number;
  /** Held while checkpoint and manifest change. */
  readonly exclusive: Exclusive;
  readonly onFailure: (error: RingtideError) => void;
}

export interface FileDevice extends Pick<FileInput, "blocks" | "deletions"> {
  readonly id: number;
  readonly slot: number;
  /** The same rows as `blocks`, if they are not encoded yet. Reading `blocks` then encodes them. */
  readonly buffered?: Source | undefined;
  /** All columns of `buffered`, if they are decoded already. */
  readonly decoded?: BatchRows | undefined;
}

/** The data file to write. */
export interface NewFile {
  readonly disk: Disk;
  readonly directory: string;
  readonly group: number;
  /** The log position of the entry that creates the file. */
  readonly index: number;
  readonly blockRows: number;
  readonly encoderVersion: EncoderVersion;
  readonly isCompaction?: boolean;
  /** Called after each write. It may limit the rate, or throw to abort. */
  readonly pause: (bytes: number) => Promise<void>;
  /** Called when an unfinished file could not be removed. The next attempt or the next start removes it. */
  readonly onLeftover?: (problem: unknown) => void;
}

/** Writes these devices, sorted by slot and id, to a data file. Returns undefined if there is nothing to write. */
export async function writeFile(
  file: NewFile,
  devices: Iterable<FileDevice> | AsyncIterable<FileDevice>,
  pacer: Pacer,
): Promise<FinishedFile | undefined> {
  const output = new FileOutput(file, pacer);
  try {
    if (Symbol.iterator in devices) {
      // `for await` would cost several promises for each device of a fleet's flush.
      for (const device of devices) {
        const adding = output.add(device);
        if (adding !== undefined) await adding;
        if (pacer.isDue) await pacer.pace();
      }
    } else
      for await (const device of devices) {
        await output.add(device);
        if (pacer.isDue) await pacer.pace();
      }
    return await output.finish();
  } catch (error) {
    await output.abort().catch((problem: unknown) => file.onLeftover?.(problem));
    throw error;
  }
}

/** Puts each device into blocks of its own or into a pack. The file is created when there is something to write. */
class FileOutput {
  readonly #file: NewFile;
  readonly #pacer: Pacer;
  readonly #packs: OpenPacks;
  readonly #hasPacks: boolean;
  readonly #isThorough: boolean;
  #writer: FileWriter | undefined;

  constructor(file: NewFile, pacer: Pacer) {
    this.#file = file;
    this.#pacer = pacer;
    this.#packs = new OpenPacks(file.blockRows);
    this.#hasPacks = hasPacks(file.encoderVersion);
    this.#isThorough = this.#hasPacks && file.isCompaction === true;
  }

  /** Returns no promise for buffered rows that fit into an open pack: those are most devices of a fleet's flush. */
  add(device: FileDevice): Promise<void> | undefined {
    const { buffered } = device;
    if (!this.#hasPacks || hasDeletedRange(device)) return this.#addMerged(device);
    if (buffered === undefined) return this.#addBlocks(device);
    const member = memberOfBuffered(buffered, device.decoded, this.#file.blockRows);
    return member === undefined ? this.#addMerged(device) : this.#addMember(device, member);
  }

  async #addBlocks(device: FileDevice): Promise<void> {
    const member = await memberOfBlocks(device.blocks, this.#file.blockRows);
    const adding = member === undefined ? this.#addMerged(device) : this.#addMember(device, member);
    if (adding !== undefined) await adding;
  }

  async #addMerged(device: FileDevice): Promise<void> {
    const { id, slot, blocks, deletions } = device;
    const { blockRows, encoderVersion } = this.#file;
    const input = { blocks, deletions, blockRows, encoderVersion, isThorough: this.#isThorough };
    const { only, all } = await lookAhead(mergedBlocks(input, this.#pacer));
    const member = this.#hasPacks && only !== undefined ? await memberOfBlock(only, blockRows) : undefined;
    if (member !== undefined) return this.#addMember(device, member);
    for await (const { seriesIds, types, blocks: written } of entriesOf(all, this.#pacer))
      await (await this.#open()).addDevice(slot, id, seriesIds, types, written);
  }

  #addMember(device: FileDevice, member: MemberRows): Promise<void> | undefined {
    const complete = this.#packs.add(device, member);
    return complete.length === 0 ? undefined : this.#writePacks(complete);
  }

  async #writePacks(packs: readonly PackBuilder[]): Promise<void> {
    for (const pack of packs) {
      await (await this.#open()).addPack(pack.finish(this.#file.encoderVersion, { isThorough: this.#isThorough }));
      await this.#pacer.pace();
    }
  }

  async #open(): Promise<FileWriter> {
    const { disk, directory, group, index, encoderVersion, pause } = this.#file;
    const meta = { group, index, encoderVersion };
    this.#writer ??= await FileWriter.create(disk, directory, fileName(group, index), meta, pause);
    return this.#writer;
  }

  async finish(): Promise<FinishedFile | undefined> {
    await this.#writePacks(this.#packs.takeAll());
    return this.#writer?.finish();
  }

  async abort(): Promise<void> {
    await this.#writer?.abort();
  }
}

/** Deletions that touch no block must not matter, because replicas forget them at different times. */
function hasDeletedRange(device: FileDevice): boolean {
  const { buffered, deletions } = device;
  if (deletions.length === 0) return false;
  return (buffered === undefined ? device.blocks : [buffered]).some((one) => deletionsOf(one, deletions).length > 0);
}

/** Finds out whether there is exactly one block. `all` yields every block, including those that were looked at. */
async function lookAhead(
  blocks: AsyncGenerator<readonly MadeBlock[]>,
): Promise<{ readonly only: MadeBlock | undefined; readonly all: AsyncIterable<readonly MadeBlock[]> }> {
  const seen: (readonly MadeBlock[])[] = [];
  let count = 0;
  while (count < 2) {
    const next = await blocks.next();
    if (next.done) break;
    seen.push(next.value);
    count += next.value.length;
  }
  async function* all(): AsyncGenerator<readonly MadeBlock[]> {
    yield* seen.splice(0);
    yield* blocks;
  }
  return { only: count === 1 ? seen[0]?.[0] : undefined, all: all() };
}

/** The manifest's record of a new file. */
export function recordOf(index: number, order: number, { sizeBytes, digest, points }: FinishedFile): FileRecord {
  return { index, order, sizeBytes, digest, points };
}
