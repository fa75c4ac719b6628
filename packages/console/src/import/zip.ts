/* The node takes one file, so several files or a directory are sent as a ZIP archive, without compression. */

import { CallError } from "../api/calls.ts";

/** The node's limits, which are below those of the format. */
const MAX_BYTES = 2 * 1024 ** 3;
const MAX_FILES = 10_000;
const MAX_NAME_CHARACTERS = 100;
const TABLE_NAME = /^(?!\.|~\$).*(?<!\.failed)\.(?:csv|tsv|txt|dat|xls[xm]|zip)$/is;
const VERSION = 20;
const HAS_UTF8_NAME = 0x800;
const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1;
  return crc;
});

type Field = readonly [bytes: 2 | 4, value: number];

/** A file of a directory has its path as its name, or as its `webkitRelativePath`. */
export async function asOneFile(all: readonly File[]): Promise<File> {
  const pathOf = (file: File): string => file.webkitRelativePath || file.name;
  const [first] = all;
  const directory = /^[^/]+(?=\/)/.exec(first === undefined ? "" : pathOf(first))?.[0];
  if (first !== undefined && all.length === 1 && directory === undefined) return first;
  const isInDirectory = all.every((file) => pathOf(file).startsWith(`${directory}/`));
  const files = all
    .filter((file) => !pathOf(file).includes("/") || TABLE_NAME.test(pathOf(file).replace(/.*\//s, "")))
    .toSorted((a, b) => pathOf(a).localeCompare(pathOf(b), "en", { numeric: true }));
  if (files.length === 0) throw refused("the directory has no CSV file or .xlsx workbook");
  if (files.length > MAX_FILES || files.reduce((sum, { size }) => sum + size, 0) > MAX_BYTES)
    throw refused("the console takes up to 10,000 files and 2 GiB at once: import these with import-csv.sh");
  const names = files.map((file) => pathOf(file).slice(isInDirectory ? `${directory}/`.length : 0));
  const ends = [names[0], names.at(-1)].map((name = "") => name.replace(/\.\w+$/, "").slice(0, MAX_NAME_CHARACTERS));
  return new File(await archiveOf(files, names), `${isInDirectory ? directory : ends.join("_to_")}.zip`);
}

function refused(message: string): CallError {
  return new CallError({ code: "REQUEST_INVALID", message });
}

async function archiveOf(files: readonly File[], names: readonly string[]): Promise<BlobPart[]> {
  const parts: Blob[] = [];
  const listing: Blob[] = [];
  let offset = 0;
  for (const [at, file] of files.entries()) {
    const name = new Blob([names[at] ?? ""]);
    // The method, the time and the length of the extra field are 0.
    const description = recordOf([2, VERSION], [2, HAS_UTF8_NAME], [2, 0], [4, 0], [4, await crcOf(file)]);
    const sizes = recordOf([4, file.size], [4, file.size], [2, name.size], [2, 0]);
    const place = recordOf([2, 0], [2, 0], [2, 0], [4, 0], [4, offset]);
    const entry = new Blob([recordOf([4, 0x04034b50]), description, sizes, name, file]);
    listing.push(new Blob([recordOf([4, 0x02014b50], [2, VERSION]), description, sizes, place, name]));
    parts.push(entry);
    offset += entry.size;
  }
  const list = new Blob(listing);
  const count: Field = [2, files.length];
  return [...parts, list, recordOf([4, 0x06054b50], [4, 0], count, count, [4, list.size], [4, offset], [2, 0])];
}

function recordOf(...fields: readonly Field[]): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(
    fields.flatMap(([bytes, value]) => Array.from({ length: bytes }, (_, at) => value >>> (8 * at))),
  );
}

async function crcOf(file: File): Promise<number> {
  const reader = file.stream().getReader();
  let crc = ~0;
  for (let read = await reader.read(); !read.done; read = await reader.read())
    for (const byte of read.value) crc = (CRC_TABLE[(crc ^ byte) & 0xff] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}
