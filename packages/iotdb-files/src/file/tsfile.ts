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
  /** Read the intact parts of a file that is still open, truncated or damaged. */
  readonly recovers?: boolean;
  /** The time encoding of unaligned series, which files do not record. Default: TS_2DIFF, as in IoTDB. */
  readonly timeEncoding?: number;
}

/** The contents of a file, in file order. */
export type Item =
  /** The following chunks belong to this device. Reading can resume at `offset`. */
  | { readonly is: "device"; readonly id: DeviceId; readonly offset: number }
  /** A page, with ascending timestamps. */
  | { readonly is: "points"; readonly chunk: Chunk; readonly times: BigInt64Array; readonly column: Column }
  /** A chunk of a type that Ringtide does not support. */
  | { readonly is: "foreign"; readonly chunk: Chunk }
  /** A damaged part that was skipped because of `recovers`. */
  | { readonly is: "damage"; readonly error: RingtideError };

/** A chunk, the offset of its pages, and its statistics from the index. */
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
/** Bounds memory: all timestamps of an aligned chunk are held while its values are read. */
const MAX_ALIGNED_ROWS = 32 * 1024 * 1024;

const unreadable = (problem: string) => new RingtideError("TSFILE_UNREADABLE", problem);

/** An error for a file whose intact parts can still be read with `recovers`. Callers check `details.recoverable`. */
export const recoverable = (problem: string) =>
  new RingtideError("TSFILE_UNREADABLE", problem, { details: { recoverable: true } });

/** Adds the location to a decoding error. Other errors are returned unchanged. */
function located(error: unknown, where: string): RingtideError {
  const { code, message } = asRingtideError(error);
  if (code === "FRAME_MALFORMED") return recoverable(`the file is damaged ${where}: ${message}`);
  return code === "FORMAT_UNKNOWN"
    ? recoverable(`the file is damaged or uses a newer format ${where}: ${message}`)
    : asRingtideError(error);
}

/** Reads an Apache IoTDB TsFile sequentially. Any problem with its contents is reported as TSFILE_UNREADABLE. */
export class TsFile {
  readonly #file: DiskFile;
  readonly #window: Window;
  readonly #options: ReadOptions;
  readonly #recentTimes: RecentTimes;
  #version: Version = 3;
  #footer: Footer | undefined;
  #index: ChunkIndex | undefined;
  /** Why the footer or index could not be read, if `recovers` is set. */
  #indexError: RingtideError | undefined;
  /** The time chunks of the current device. The nth chunk of a measurement belongs to the nth time chunk. */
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
        throw unreadable("the file is encrypted: export its rows from IoTDB without encryption");
      return opened;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  get isClosed(): boolean {
    return this.#footer !== undefined;
  }

  /** The tag names of each table. Empty if the file has no footer. */
  get tables(): ReadonlyMap<string, readonly string[]> {
    return this.#footer?.tables ?? new Map();
  }

  async #readHead(): Promise<void> {
    const { sizeBytes } = this.#window;
    if (sizeBytes === 0) throw unreadable("the file is empty");
    const head = await this.#window.bytes(0, Math.min(sizeBytes, HEAD_BYTES));
    if (!equalBytes(head.subarray(0, MAGIC.length), MAGIC))
      throw unreadable("the file is not an IoTDB TsFile: wrong magic bytes");
    const version = head[MAGIC.length];
    // Older formats store their version as text: "000002" or "v0.8.0".
    if (version === 0x30 || version === 0x76)
      throw unreadable(
        "the file has format version 1 or 2 (IoTDB 0.11 or earlier): start IoTDB 0.12 on the data directory to upgrade it",
      );
    if (version !== 3 && version !== 4)
      throw unreadable(`unsupported format version ${version ?? "none"}: only 3 and 4 can be read`);
    this.#version = version;
  }

  async #readTail(): Promise<void> {
    const window = this.#window;
    const tailAt = window.sizeBytes - TAIL_BYTES;
    const tail = tailAt < HEAD_BYTES ? undefined : await window.bytes(tailAt, TAIL_BYTES);
    if (tail === undefined || !equalBytes(tail.subarray(4), MAGIC))
      throw recoverable("the file has no footer, so it is still open or truncated: run FLUSH in IoTDB and recopy it");
    const footerBytes = new Input(tail).int32();
    this.#footer = readFooter(await window.bytes(tailAt - footerBytes, footerBytes), this.#version);
    this.#index = await ChunkIndex.read(window, this.#footer, this.#version);
  }

  /** `from` is the offset of a "device" item from an earlier read. */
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
          if (next + found.dataBytes > end) throw malformed("a chunk extends past the end of the data");
          const statistics = this.#index?.at(offset);
          if (statistics !== undefined) named++;
          if (statistics !== undefined || this.#index === undefined)
            yield* this.#read({ chunk: found, from: next, statistics });
        }
        at = next + (found !== "plans" && "dataBytes" in found ? found.dataBytes : 0);
      }
      if (named < (this.#index?.countBefore(Number.POSITIVE_INFINITY) ?? 0))
        throw malformed("chunks listed in the index are missing");
    } catch (error) {
      yield this.#damage(error, `at byte ${at}, where reading stopped`);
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

  /** Throws unless `recovers` is set. */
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
        throw malformed(`the chunk has ${count} points, but the index reports ${statistics.count}`);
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
        throw malformed(`${asRingtideError(error).message}. For another time_encoder, pass --time-encoder`);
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
      if (times === undefined) throw malformed("the chunk has more pages than its time chunk");
      const column = alignedValues(page, chunk, type, times.length);
      if (column === undefined) continue;
      count += page.statistics?.count ?? 0;
      yield { is: "points", chunk, times, column };
    }
    return count;
  }

  async #timePages(nth: number): Promise<readonly BigInt64Array[]> {
    const of = this.#timeChunks[nth];
    if (of === undefined) throw malformed("the time chunk is missing");
    if (this.#times?.of === of) return this.#times.pages;
    const pages: BigInt64Array[] = [];
    let rows = 0;
    for await (const { input, statistics } of pagesOf(this.#window, of.chunk, of.from, of.statistics)) {
      const times = timesOf(input ?? new Input(new Uint8Array(0)), of.chunk.encoding, statistics).slice();
      rows += times.length;
      if (rows > MAX_ALIGNED_ROWS) throw malformed(`the time chunk has more than ${MAX_ALIGNED_ROWS} rows`);
      pages.push(times);
    }
    this.#times = { of, pages };
    return pages;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
