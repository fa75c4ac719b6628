import {
  asRingtideError,
  type Disk,
  type DiskFile,
  equalBytes,
  hasCode,
  RingtideError,
  utf8Bytes,
} from "@ringtide/common";
import type { Column, DataType } from "@ringtide/tsfile";
import { Input, malformed } from "../encodings/input.ts";
import { decodeValues, Encoding } from "../encodings/values.ts";
import { alignedValues, type Chunk, pagesOf, RecentTimes, readChunkHeader, timesOf } from "./chunk.ts";
import { ChunkIndex, type DeviceId, type Footer, readDeviceId, readFooter, type Version } from "./footer.ts";
import type { Statistics } from "./statistics.ts";
import { Window } from "./window.ts";

export interface ReadOptions {
  /** Takes what can be read of a file that is open, cut or damaged. */
  readonly recovers?: boolean;
  /** Of series that are not aligned. Files do not say it. Default: TS_2DIFF, as in IoTDB. */
  readonly timeEncoding?: number;
}

/** What a file has, in its order. */
export type Item =
  /** The next chunks are of this device. Reading can begin again at `offset`. */
  | { readonly is: "device"; readonly id: DeviceId; readonly offset: number }
  /** A page. Times ascend. */
  | { readonly is: "points"; readonly chunk: Chunk; readonly times: BigInt64Array; readonly column: Column }
  /** Nothing here can hold values of its type. */
  | { readonly is: "foreign"; readonly chunk: Chunk }
  /** With `recovers`: something that is passed over. */
  | { readonly is: "damage"; readonly error: RingtideError };

/** A chunk with the place of its pages, and what the index says of it. */
interface Placed {
  readonly chunk: Chunk;
  readonly from: number;
  readonly statistics: Statistics | undefined;
}

const MAGIC = utf8Bytes("TsFile");
const HEAD_BYTES = MAGIC.length + 1;
const TAIL_BYTES = 4 + MAGIC.length;
const Marker = { DEVICE: 0, END: 2, PLANS: 4 } as const;
const PLANS_BYTES = 16;
/** All times of a chunk of aligned series are in memory while its values are read. */
const MAX_ALIGNED_ROWS = 32 * 1024 * 1024;

const unreadable = (problem: string) => new RingtideError("TSFILE_UNREADABLE", problem);

/** An error for a file whose intact parts can still be read with `recovers`. Callers check `details.recoverable`. */
export const recoverable = (problem: string) =>
  new RingtideError("TSFILE_UNREADABLE", problem, { details: { recoverable: true } });

/** Says where the bytes of a file make no sense. Other errors stay as they are. */
function located(error: unknown, where: string): RingtideError {
  const { code, message } = asRingtideError(error);
  if (code === "FRAME_MALFORMED") return recoverable(`it is damaged ${where}: ${message}`);
  return code === "FORMAT_UNKNOWN"
    ? recoverable(`it is damaged or too new ${where}: ${message}`)
    : asRingtideError(error);
}

/** A TsFile of Apache IoTDB, read from front to back. All that is wrong with its content is TSFILE_UNREADABLE. */
export class TsFile {
  readonly #file: DiskFile;
  readonly #window: Window;
  readonly #options: ReadOptions;
  readonly #recentTimes: RecentTimes;
  #version: Version = 3;
  #footer: Footer | undefined;
  #index: ChunkIndex | undefined;
  /** With `recovers`: why the file has no footer or index. */
  #indexError: RingtideError | undefined;
  /** Of the present device. The n-th chunk of a measurement belongs to the n-th chunk of times. */
  #timeChunks: Placed[] = [];
  readonly #valueChunks = new Map<string, number>();
  #times: { readonly of: Placed; readonly pages: readonly BigInt64Array[] } | undefined;

  private constructor(file: DiskFile, sizeBytes: number, options: ReadOptions) {
    this.#file = file;
    this.#window = new Window(file, sizeBytes);
    this.#options = options;
    this.#recentTimes = new RecentTimes(options.timeEncoding ?? Encoding.TS_2DIFF);
  }

  static async open(disk: Pick<Disk, "open">, path: string, options: ReadOptions = {}): Promise<TsFile> {
    const file = await disk.open(path, "read");
    try {
      const opened = new TsFile(file, await file.sizeBytes(), options);
      await opened.#readHead();
      await opened.#readTail().catch((error: unknown) => {
        opened.#indexError = located(error, "in its index");
        if (options.recovers !== true || opened.#indexError.code !== "TSFILE_UNREADABLE") throw opened.#indexError;
      });
      if (opened.#footer?.isEncrypted === true)
        throw unreadable("it is encrypted: export its rows from IoTDB without a key");
      return opened;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  get isClosed(): boolean {
    return this.#footer !== undefined;
  }

  /** The names of the tags of each table. Empty for a file without its end. */
  get tables(): ReadonlyMap<string, readonly string[]> {
    return this.#footer?.tables ?? new Map();
  }

  async #readHead(): Promise<void> {
    const { sizeBytes } = this.#window;
    if (sizeBytes === 0) throw unreadable("it is empty");
    const head = await this.#window.bytes(0, Math.min(sizeBytes, HEAD_BYTES));
    if (!equalBytes(head.subarray(0, MAGIC.length), MAGIC))
      throw unreadable("it is no TsFile of IoTDB: it begins otherwise");
    const version = head[MAGIC.length];
    // These have their version as a text: "000002" or "v0.8.0".
    if (version === 0x30 || version === 0x76)
      throw unreadable(
        "it is of version 1 or 2, from IoTDB 0.11 or earlier: IoTDB 0.12 upgrades such files when it starts",
      );
    if (version !== 3 && version !== 4) throw unreadable(`it has version ${version ?? "none"}: 3 and 4 can be read`);
    this.#version = version;
  }

  async #readTail(): Promise<void> {
    const window = this.#window;
    const tailAt = window.sizeBytes - TAIL_BYTES;
    const tail = tailAt < HEAD_BYTES ? undefined : await window.bytes(tailAt, TAIL_BYTES);
    if (tail === undefined || !equalBytes(tail.subarray(4), MAGIC))
      throw recoverable("it has no end, so it is open or cut: run FLUSH in IoTDB first, and copy it again");
    const footerBytes = new Input(tail).int32();
    this.#footer = readFooter(await window.bytes(tailAt - footerBytes, footerBytes), this.#version);
    this.#index = await ChunkIndex.read(window, this.#footer, this.#version);
  }

  /** `from` is the offset of an earlier item "device". */
  async *items(from = HEAD_BYTES): AsyncGenerator<Item> {
    if (this.#indexError !== undefined) yield { is: "damage", error: this.#indexError };
    const end = this.#index === undefined ? this.#window.sizeBytes : (this.#footer?.dataEnd ?? 0);
    let at = from;
    let named = this.#index?.countBefore(from) ?? 0;
    try {
      while (at < end) {
        const offset = at;
        const { value: found, end: next } = await this.#window.parse(at, (input) => this.#readPart(input, offset));
        if (found === "end") break;
        if (found !== "plans" && "id" in found) yield this.#begin(found.id, offset);
        else if (found !== "plans") {
          if (next + found.dataBytes > end) throw malformed("a chunk ends behind the data");
          const statistics = this.#index?.at(offset);
          if (statistics !== undefined) named++;
          if (statistics !== undefined || this.#index === undefined)
            yield* this.#read({ chunk: found, from: next, statistics });
        }
        at = next + (found !== "plans" && "dataBytes" in found ? found.dataBytes : 0);
      }
      if (named < (this.#index?.countBefore(Number.POSITIVE_INFINITY) ?? 0))
        throw malformed("chunks of the index are missing");
    } catch (error) {
      yield this.#damage(error, `at byte ${at}, where reading ends`);
    }
  }

  #readPart(input: Input, offset: number): "end" | "plans" | { readonly id: DeviceId } | Chunk {
    const marker = input.byte();
    if (marker === Marker.END) return "end";
    if (marker === Marker.DEVICE) return { id: readDeviceId(input, this.#version) };
    if (marker !== Marker.PLANS) return readChunkHeader(input, marker, offset);
    input.bytes(PLANS_BYTES);
    return "plans";
  }

  #begin(id: DeviceId, offset: number): Item {
    this.#timeChunks = [];
    this.#valueChunks.clear();
    this.#times = undefined;
    return { is: "device", id, offset };
  }

  /** Throws unless the caller wants what is left. */
  #damage(cause: unknown, where: string): Item {
    const error = located(cause, where);
    if (this.#options.recovers !== true || !hasCode(error, "TSFILE_UNREADABLE")) throw error;
    return { is: "damage", error };
  }

  async *#read(placed: Placed): AsyncGenerator<Item> {
    const { chunk, statistics } = placed;
    const { has, type, measurement } = chunk;
    if (has === "times") {
      this.#timeChunks.push(placed);
      return;
    }
    const nth = this.#valueChunks.get(measurement) ?? 0;
    this.#valueChunks.set(measurement, nth + 1);
    if (type.own === undefined) {
      if (chunk.dataBytes > 0) yield { is: "foreign", chunk };
      return;
    }
    try {
      const pages = has === "points" ? this.#points(placed, type.own) : this.#values(placed, type.own, nth);
      const count = yield* pages;
      if (statistics !== undefined && count !== statistics.count)
        throw malformed(`it has ${count} points, and the index says ${statistics.count}`);
    } catch (error) {
      yield this.#damage(error, `in the chunk of ${measurement} at byte ${chunk.offset}`);
    }
  }

  /** Returns the number of points. */
  async *#points({ chunk, from, statistics: ofChunk }: Placed, type: DataType): AsyncGenerator<Item, number> {
    let [count, nth] = [0, 0];
    for await (const { input, statistics } of pagesOf(this.#window, chunk, from, ofChunk)) {
      if (input === undefined) continue;
      const timeBytes = input.bytes(input.varint());
      let times: BigInt64Array;
      try {
        times = this.#recentTimes.of(nth++, timeBytes, statistics);
      } catch (error) {
        throw malformed(`${asRingtideError(error).message}. Or IoTDB had another time_encoder: see --time-encoder`);
      }
      if (times.length === 0) continue;
      const values = decodeValues(input, type, chunk.encoding, times.length, statistics);
      count += times.length;
      yield { is: "points", chunk, times, column: { ...values, present: undefined } };
    }
    return count;
  }

  /** Returns the number of values. */
  async *#values({ chunk, from, statistics }: Placed, type: DataType, nth: number): AsyncGenerator<Item, number> {
    if (chunk.dataBytes === 0) return 0;
    const timePages = await this.#timePages(nth);
    let [count, i] = [0, 0];
    for await (const page of pagesOf(this.#window, chunk, from, statistics)) {
      const times = timePages[i++];
      if (times === undefined) throw malformed("it has more pages than its times");
      const column = alignedValues(page, chunk, type, times.length);
      if (column === undefined) continue;
      count += page.statistics?.count ?? 0;
      yield { is: "points", chunk, times, column };
    }
    return count;
  }

  async #timePages(nth: number): Promise<readonly BigInt64Array[]> {
    const of = this.#timeChunks[nth];
    if (of === undefined) throw malformed("it has no chunk of times");
    if (this.#times?.of === of) return this.#times.pages;
    const pages: BigInt64Array[] = [];
    let rows = 0;
    for await (const { input, statistics } of pagesOf(this.#window, of.chunk, of.from, of.statistics)) {
      const times = timesOf(input ?? new Input(new Uint8Array(0)), of.chunk.encoding, statistics).slice();
      rows += times.length;
      if (rows > MAX_ALIGNED_ROWS) throw malformed(`it has more than ${MAX_ALIGNED_ROWS} rows`);
      pages.push(times);
    }
    this.#times = { of, pages };
    return pages;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
