import type { Pacer } from "@ringtide/common";
import {
  type BatchRows,
  type DevicePlace,
  type EncodedPack,
  type EncoderVersion,
  hasPacks,
  type PackBuilder,
} from "@ringtide/tsfile";
import { coveringDeletions, type Deletion, deletionsOf, type Source } from "../sources/source.ts";
import { entriesOf, type FileEntry, type FileInput, type MadeBlock, mergedBlocks } from "./blocks-for-file.ts";
import { memberOfBlock, memberOfBlocks, memberOfBuffered } from "./member-rows.ts";
import { type MemberRows, OpenPacks } from "./open-packs.ts";

export interface FileDevice extends Pick<FileInput, "blocks" | "deletions"> {
  readonly id: number;
  readonly slot: number;
  /** The same rows as `blocks`, if they are not encoded yet. Reading `blocks` then encodes them. */
  readonly buffered?: Source | undefined;
  /** All columns of `buffered`, if they are decoded already. */
  readonly decoded?: BatchRows | undefined;
}

/** The settings that decide the bytes of a file. */
export interface FileEncoding extends Pick<FileInput, "keepsIntegers"> {
  readonly blockRows: number;
  readonly encoderVersion: EncoderVersion;
  readonly isCompaction?: boolean;
}

/** A data file is a sequence of packs and of blocks of single devices. */
export type FilePart = EncodedPack | (FileEntry & DevicePlace);
export type EmitPart = (part: FilePart) => unknown;

/** Encodes these devices, sorted by slot and id. Waits for the result of `emit` after each part. */
export async function encodeParts(
  file: FileEncoding,
  devices: Iterable<FileDevice> | AsyncIterable<FileDevice>,
  pacer: Pacer,
  emit: EmitPart,
): Promise<void> {
  const encoder = new PartEncoder(file, pacer, emit);
  if (Symbol.iterator in devices) {
    // `for await` would cost several promises for each device of a fleet's flush.
    for (const device of devices) {
      const adding = encoder.add(device);
      if (adding !== undefined) await adding;
      if (pacer.isDue) await pacer.pace();
    }
  } else
    for await (const device of devices) {
      await encoder.add(device);
      if (pacer.isDue) await pacer.pace();
    }
  await encoder.finish();
}

/** Puts each device into blocks of its own or into a pack. */
class PartEncoder {
  readonly #file: FileEncoding;
  readonly #pacer: Pacer;
  readonly #packs: OpenPacks;
  readonly #hasPacks: boolean;
  readonly #isThorough: boolean;
  readonly #emit: EmitPart;

  constructor(file: FileEncoding, pacer: Pacer, emit: EmitPart) {
    this.#emit = emit;
    this.#file = file;
    this.#pacer = pacer;
    this.#packs = new OpenPacks(file.blockRows);
    this.#hasPacks = hasPacks(file.encoderVersion);
    this.#isThorough = this.#hasPacks && file.isCompaction === true;
  }

  /** Returns no promise for buffered rows that fit into an open pack: those are most devices of a fleet's flush. */
  add(device: FileDevice): Promise<void> | undefined {
    const { buffered } = device;
    if (buffered !== undefined && isDeleted(buffered, device.deletions)) return undefined;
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
    const { blockRows, encoderVersion, keepsIntegers } = this.#file;
    const input = { blocks, deletions, blockRows, encoderVersion, keepsIntegers, isThorough: this.#isThorough };
    const { only, all } = await lookAhead(mergedBlocks(input, this.#pacer));
    const member = this.#hasPacks && only !== undefined ? await memberOfBlock(only, blockRows) : undefined;
    if (member !== undefined) return this.#addMember(device, member);
    for await (const entry of entriesOf(all, this.#pacer)) await this.#emit({ slot, id, ...entry });
  }

  #addMember(device: FileDevice, member: MemberRows): Promise<void> | undefined {
    const complete = this.#packs.add(device, member);
    return complete.length === 0 ? undefined : this.#emitPacks(complete);
  }

  async #emitPacks(packs: readonly PackBuilder[]): Promise<void> {
    for (const pack of packs) {
      await this.#emit(pack.finish(this.#file.encoderVersion, { isThorough: this.#isThorough }));
      await this.#pacer.pace();
    }
  }

  finish(): Promise<void> {
    return this.#emitPacks(this.#packs.takeAll());
  }
}

/** True if one deletion removes all points. Dropping a fleet would otherwise encode each device just to discard it. */
function isDeleted(source: Source, deletions: readonly Deletion[]): boolean {
  if (deletions.length === 0) return false;
  return coveringDeletions(source, deletions).some(({ seriesIds }) =>
    source.seriesIds.every((id) => seriesIds.has(id)),
  );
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
