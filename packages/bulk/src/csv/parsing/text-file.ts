import { createReadStream, openSync } from "node:fs";
import { open } from "node:fs/promises";
import { hasCode, RingtideError } from "@ringtide/common";
import { diskError, retrySync } from "@ringtide/common/node";
import { decodeLines } from "../../text/decode.ts";
import { chooseEncoding, decoded, isInvalidText } from "../../text/encoding.ts";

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

/** A byte order mark overrides `given`. There is a notice if the file does not prove the encoding. */
export async function encodingOf(
  path: string,
  given: string | undefined,
  signal: AbortSignal,
  storedAt = path,
): Promise<{ readonly encoding: string; readonly notice: string | undefined }> {
  const start = await firstBytesOf(storedAt, signal);
  const other = OTHER_KINDS.find(([hex]) => start.toString("hex", 0, 4).startsWith(hex));
  if (other !== undefined) throw unreadable(path, `the file is ${other[1]}`);
  const chosen = await chooseEncoding(start, () => piecesOf(storedAt, signal), given);
  if (chosen === undefined) throw await badBytes(path, storedAt, undefined, signal);
  const { encoding, example } = chosen;
  const notice = example && `the file is not UTF-8, so it is read as ${encoding}, which gives '${example}'`;
  return { encoding, notice };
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
  async function* pieces(): AsyncGenerator<Buffer> {
    let bytes = 0;
    for await (const piece of piecesOf(storedAt, signal)) {
      yield piece;
      bytes += piece.length;
      passed?.(bytes);
    }
  }
  try {
    yield* decoded(pieces(), encoding);
  } catch (error) {
    throw isInvalidText(error) ? await badBytes(path, storedAt, encoding, signal) : error;
  }
}
