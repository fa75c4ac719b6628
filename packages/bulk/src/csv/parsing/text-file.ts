import { isUtf8 } from "node:buffer";
import { createReadStream, openSync } from "node:fs";
import { open } from "node:fs/promises";
import { hasCode, markedEncoding, RingtideError } from "@ringtide/common";
import { diskError, retrySync } from "@ringtide/common/node";
import { decodeLines } from "../../text/decode.ts";

const PIECE_BYTES = 64 * 1024;
/** File types that are often mistaken for CSV, by their magic bytes. */
const OTHER_KINDS: readonly (readonly [string, string])[] = [
  ["504b0304", "a workbook or a ZIP archive: save or unpack it as CSV"],
  ["d0cf11e0", "an .xls workbook, or has a password: save it as CSV, or as .xlsx without a password"],
  ["1f8b", "compressed: unpack it with gunzip"],
  ["fffe0000", "in UTF-32: save it as UTF-8"],
];

/** A file that can be read as text, any number of times. */
export interface TextFile {
  /** Its name in messages. */
  readonly path: string;
  /** The location of its bytes, if that is not `path`. */
  readonly storedAt?: string;
  readonly encoding: string;
  readonly signal: AbortSignal;
}

export function unreadable(path: string, what: string): RingtideError {
  return new RingtideError("CSV_UNREADABLE", `${path}: ${what}`);
}

export function ambiguous(path: string, what: string): RingtideError {
  return new RingtideError("CSV_AMBIGUOUS", `${path}: ${what}. Nothing from this file was written`);
}

export async function* piecesOf(path: string, signal: AbortSignal): AsyncGenerator<Buffer> {
  try {
    // On Windows, a virus scanner may still hold a file that was just uploaded or unpacked. The first attempt is
    // asynchronous, because opening a pipe waits for its writer.
    const fd = await open(path).catch(() => retrySync(() => openSync(path, "r")));
    for await (const piece of createReadStream(path, { fd, highWaterMark: PIECE_BYTES, signal })) yield piece as Buffer;
  } catch (error) {
    signal.throwIfAborted();
    throw diskError("read", path, error);
  }
}

export async function firstBytesOf(path: string, signal: AbortSignal): Promise<Buffer> {
  for await (const piece of piecesOf(path, signal)) return piece;
  return Buffer.alloc(0);
}

/** Detects the encoding. A byte order mark overrides `given`. `isGuessed` means that the file does not prove it. */
export async function encodingOf(path: string, given: string | undefined, signal: AbortSignal, storedAt = path) {
  const start = await firstBytesOf(storedAt, signal);
  const other = OTHER_KINDS.find(([hex]) => start.toString("hex", 0, 4).startsWith(hex));
  if (other !== undefined) throw unreadable(path, `the file is ${other[1]}`);
  const known = markedEncoding(start) ?? given ?? unmarkedUtf16(start);
  if (known !== undefined) return { encoding: known, isGuessed: false };
  if (await isAllUtf8(storedAt, signal)) return { encoding: "utf-8", isGuessed: false };
  if (await looksWestern(storedAt, signal)) return { encoding: "windows-1252", isGuessed: true };
  throw await badBytes(path, storedAt, undefined, signal);
}

/** Separators and digits have a zero byte in UTF-16, always on the same side. */
function unmarkedUtf16(start: Buffer): string | undefined {
  const zerosAt = (side: number) => start.filter((byte, at) => byte === 0 && at % 2 === side).length;
  if (zerosAt(1) > start.length / 4) return "utf-16le";
  return zerosAt(0) > start.length / 4 ? "utf-16be" : undefined;
}

async function isAllUtf8(path: string, signal: AbortSignal): Promise<boolean> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const piece of piecesOf(path, signal)) {
    const bytes = Buffer.concat([rest, piece]);
    // The last character may continue in the next piece.
    let end = bytes.length - 1;
    while (end > 0 && end > bytes.length - 4 && ((bytes[end] as number) & 0xc0) === 0x80) end--;
    if (!isUtf8(bytes.subarray(0, end))) return false;
    rest = bytes.subarray(end);
  }
  return isUtf8(rest);
}

/** Any bytes are valid windows-1252, but Western non-ASCII letters are mostly isolated; other scripts form runs. */
async function looksWestern(path: string, signal: AbortSignal): Promise<boolean> {
  let [alone, inRuns, run] = [0, 0, 0];
  for await (const piece of piecesOf(path, signal))
    for (const byte of piece) {
      if (byte >= 0x80) run++;
      else if (run > 0) {
        if (run === 1) alone++;
        else inRuns += run;
        run = 0;
      }
    }
  return alone * 2 >= inRuns + run;
}

/** Rereads the file with a slower decoder that reports the position of the invalid bytes. */
async function badBytes(
  path: string,
  storedAt: string,
  encoding: string | undefined,
  signal: AbortSignal,
): Promise<RingtideError> {
  try {
    for await (const _ of decodeLines(piecesOf(storedAt, signal), encoding)) signal.throwIfAborted();
  } catch (error) {
    if (!hasCode(error, "SQL_SYNTAX")) throw error;
    return unreadable(path, error.message);
  }
  return unreadable(path, "the file is not valid text: specify the encoding with --encoding");
}

/** Yields the decoded text in pieces. `passed` receives the number of bytes read so far. */
export async function* textOf(file: TextFile, passed?: (bytes: number) => void): AsyncGenerator<string> {
  const { path, storedAt = path, encoding, signal } = file;
  const decoder = new TextDecoder(encoding, { fatal: true });
  let bytes = 0;
  try {
    for await (const piece of piecesOf(storedAt, signal)) {
      yield decoder.decode(piece, { stream: true });
      bytes += piece.length;
      passed?.(bytes);
    }
    yield decoder.decode();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ERR_ENCODING_INVALID_ENCODED_DATA") throw error;
    throw await badBytes(path, storedAt, encoding, signal);
  }
}
