import { ByteReader, type Clock, concatBytes, crc32c, type Disk, type DiskFile, Pacer } from "@ringtide/common";
import { corrupt, createDigest, readAt } from "@ringtide/tsfile";
import { decodeFile, encodeFile } from "../store/records.ts";
import { Keys, KeyTag, type StoreEntry } from "../store/store.ts";
import { partsOf, type StatePart } from "./manifest.ts";

/** Parses the keys of a state file, which have no prefix. */
export const STATE_KEYS = new Keys(new Uint8Array(0));

/** Finds records by device. It keeps only their positions in the file, because there may be millions. */
class DeviceIndex {
  readonly #ids: number[] = [];
  readonly #offsets: number[] = [];
  readonly #lengths: number[] = [];
  readonly #crcs: number[] = [];
  /** The array positions, sorted by device. Undefined if the file is already in that order. */
  #sorted: Uint32Array | undefined;

  add(id: number, offset: number, bytes: Uint8Array): void {
    this.#ids.push(id);
    this.#offsets.push(offset);
    this.#lengths.push(bytes.length);
    this.#crcs.push(crc32c(bytes));
  }

  sort(): void {
    const ids = this.#ids;
    if (ids.every((id, i) => i === 0 || id >= (ids[i - 1] as number))) return;
    const places = Uint32Array.from(ids, (_, i) => i);
    this.#sorted = places.sort((a, b) => (ids[a] as number) - (ids[b] as number) || a - b);
  }

  /** The records of a device, in the order of the file. */
  async read(file: DiskFile, path: string, id: number): Promise<readonly StoreEntry[]> {
    const placeAt = (i: number) => this.#sorted?.[i] ?? i;
    const idAt = (i: number) => this.#ids[placeAt(i)];
    let [low, high] = [0, this.#ids.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((idAt(middle) as number) < id) low = middle + 1;
      else high = middle;
    }
    const found: StoreEntry[] = [];
    for (; idAt(low) === id; low++) found.push(await this.#readAt(file, path, placeAt(low)));
    return found;
  }

  async #readAt(file: DiskFile, path: string, place: number): Promise<StoreEntry> {
    const offset = this.#offsets[place] as number;
    const bytes = await readAt(file, path, offset, this.#lengths[place] as number);
    if (crc32c(bytes) !== this.#crcs[place]) throw corrupt(path, offset, "checksum mismatch in a record");
    const reader = new ByteReader(bytes, path);
    return [reader.bytes(), reader.bytes()];
  }
}

/** The position of the device id in a key, by tag. */
const DEVICE_NUMBER = new Map<number | undefined, number>([
  [KeyTag.device, 0],
  [KeyTag.deletion, 1],
]);
/**
 * The records that determine, along with the encoder, how a device's rows are divided into blocks and how retained
 * deletions are numbered. A group may drop some of those deletions while a range is in transfer.
 */
const DIVIDING: ReadonlySet<number | undefined> = new Set([KeyTag.file, KeyTag.deletion, KeyTag.keptDeletion]);
/** Omits `maker`, because after a split only the new parts' records name the group that created a file. */
function withoutMaker([key, value]: StoreEntry): Uint8Array {
  const { maker: _, ...record } = decodeFile(STATE_KEYS.number(key, 0), value);
  return concatBytes([key, encodeFile(record)]);
}

/** The number of a digest's hexadecimal digits that fit in a JavaScript number. */
const DIGITS = 13;

interface StateFile {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly path: string;
}

/** Reads the records of a state file from disk on demand. */
export class StateRecords {
  /** State files with the same digest produce the same blocks of rows and the same retained deletions. */
  readonly digest: number;
  readonly #state: StateFile;
  /** The offset of the part in which the records of each tag begin. */
  readonly #starts: ReadonlyMap<number | undefined, number>;
  readonly #byDevice: ReadonlyMap<number | undefined, DeviceIndex>;

  private constructor(
    state: StateFile,
    digest: number,
    starts: ReadonlyMap<number | undefined, number>,
    byDevice: ReadonlyMap<number | undefined, DeviceIndex>,
  ) {
    this.#state = state;
    this.digest = digest;
    this.#starts = starts;
    this.#byDevice = byDevice;
  }

  /** Throws DISK_CORRUPT if the file is not a valid state file. */
  static async open(state: StateFile): Promise<StateRecords> {
    const digest = await createDigest();
    const starts = new Map<number | undefined, number>();
    const byDevice = new Map(Array.from(DEVICE_NUMBER.keys(), (tag) => [tag, new DeviceIndex()]));
    for await (const { at, bodyAt, body, entries } of partsOfFile(state)) {
      let offset = 0;
      for (const [key, value] of entries) {
        const [tag] = key;
        const bytes = body.subarray(offset, value.byteOffset - body.byteOffset + value.length);
        if (!starts.has(tag)) starts.set(tag, at);
        if (DIVIDING.has(tag)) digest.update(tag === KeyTag.file ? withoutMaker([key, value]) : bytes);
        const id = DEVICE_NUMBER.get(tag);
        if (id !== undefined) byDevice.get(tag)?.add(STATE_KEYS.number(key, id), bodyAt + offset, bytes);
        offset += bytes.length;
      }
    }
    for (const index of byDevice.values()) index.sort();
    return new StateRecords(state, Number.parseInt(digest.hex().slice(0, DIGITS), 16), starts, byDevice);
  }

  /** Yields all records with a tag, each with the first number of its key. Multi-part values are reassembled. */
  async *all(tag: KeyTag): AsyncGenerator<readonly [number: number, value: Uint8Array]> {
    const from = this.#starts.get(tag);
    if (from === undefined) return;
    let number = 0;
    let parts: Uint8Array[] = [];
    for await (const { entries } of partsOfFile(this.#state, from)) {
      for (const [key, value] of entries) {
        if (key[0] !== tag) continue;
        const next = key.length > 1 ? STATE_KEYS.number(key, 0) : 0;
        if (next !== number && parts.length > 0) {
          yield [number, concatBytes(parts)];
          parts = [];
        }
        number = next;
        parts.push(value);
      }
      // Keys ascend.
      if ((entries.at(-1)?.[0][0] ?? 0) > tag) break;
    }
    if (parts.length > 0) yield [number, concatBytes(parts)];
  }

  /** Opens the file for `ofDevice`. */
  async openFile(): Promise<DiskFile> {
    return this.#state.disk.open(this.#state.path, "read");
  }

  async ofDevice(file: DiskFile, tag: KeyTag, id: number): Promise<readonly StoreEntry[]> {
    return (await this.#byDevice.get(tag)?.read(file, this.#state.path, id)) ?? [];
  }
}

async function* partsOfFile({ disk, clock, path }: StateFile, from?: number): AsyncGenerator<StatePart> {
  const pacer = new Pacer(clock);
  const file = await disk.open(path, "read");
  try {
    yield* partsOf(file, path, () => pacer.pace(), from);
  } finally {
    await file.close();
  }
}
