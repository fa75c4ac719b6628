import { DeviceLocator, type FileReader, type Range } from "@ringtide/tsfile";
import type { CachePart } from "./index-cache.ts";

/** A directory with no more pages stays in memory. That is 20 KiB, for about a thousand devices. */
const RESIDENT_PAGES = 4;
/** Approximate memory of a cached page on top of its bytes. */
const PAGE_OVERHEAD_BYTES = 300;
/** The pages of one read. */
const READ_PAGES = 128;

/** Keeps the directory of one data file in the index cache, and reads the pages that have left it. */
export class DirectoryCache {
  readonly #reader: FileReader;
  readonly #cache: CachePart<DataView>;
  readonly #resident: DeviceLocator | undefined;

  constructor(reader: FileReader, cache: CachePart<DataView>) {
    this.#reader = reader;
    this.#cache = cache;
    const pages = reader.takeDirectoryPages();
    this.#resident = pages.length <= RESIDENT_PAGES ? new DeviceLocator(reader.directory, pages) : undefined;
    if (this.#resident === undefined) for (const [number, page] of pages.entries()) this.#keep(number, page);
  }

  /** The range of the index of a device that the file contains. Undefined if its page has to be read. */
  cachedRange(deviceId: number): Range | undefined {
    if (this.#resident !== undefined) return this.#resident.indexOf(deviceId);
    const { directory } = this.#reader;
    const number = directory.pageOf(deviceId);
    const pages: (DataView | undefined)[] = [];
    pages[number] = this.#cache.get(number);
    return pages[number] && new DeviceLocator(directory, pages).indexOf(deviceId);
  }

  /** Without `deviceIds`, the result can find all devices. */
  async locate(deviceIds?: Iterable<number>): Promise<DeviceLocator> {
    if (this.#resident !== undefined) return this.#resident;
    const { directory } = this.#reader;
    const pages = new Array<DataView | undefined>(directory.pageCount);
    const missing = new Set<number>();
    const take = (number: number) => {
      if (number < 0 || pages[number] !== undefined) return;
      pages[number] = this.#cache.get(number);
      if (pages[number] === undefined) missing.add(number);
    };
    if (deviceIds === undefined) for (let number = 0; number < pages.length; number++) take(number);
    else for (const id of deviceIds) take(directory.pageOf(id));
    if (missing.size > 0) await this.#read(missing, pages);
    return new DeviceLocator(directory, pages);
  }

  async #read(missing: ReadonlySet<number>, pages: (DataView | undefined)[]): Promise<void> {
    for (const from of Uint32Array.from(missing).sort()) {
      if (pages[from] !== undefined) continue;
      let to = from + 1;
      while (missing.has(to) && to - from < READ_PAGES) to++;
      for (const [i, page] of (await this.#reader.readDirectoryPages(from, to)).entries()) {
        pages[from + i] = page;
        this.#keep(from + i, page);
      }
    }
  }

  #keep(number: number, page: DataView): void {
    this.#cache.put(number, page, page.byteLength + PAGE_OVERHEAD_BYTES);
  }

  clear(): void {
    this.#cache.clear();
  }
}
