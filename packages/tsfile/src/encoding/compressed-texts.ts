import type { TextVector } from "../types.ts";
import type { Encoding } from "./codes.ts";
import { deflate } from "./deflate.ts";
import { inflate } from "./inflate.ts";
import type { Sink, Source } from "./streams.ts";
import { decodeTexts } from "./texts.ts";

/*
 * Layout of COMPRESSED: u8 encoding of the texts (PLAIN or DICTIONARY), u32 their size in that encoding, then those
 * bytes as a raw DEFLATE stream.
 */

const MIN_BYTES = 256;
/** Queries decompress a column on the event loop in one step, so its size is limited. */
const MAX_BYTES = 8 * 1024 * 1024;
/** Texts are compressed only if that saves an eighth, because others are read faster. */
const WORTHWHILE = 7 / 8;
/** Of a long column, this much is compressed first, to reject data that is compressed already. */
const SAMPLE_BYTES = 16 * 1024;
/** Upper bounds for what lengths and entry numbers add to the bytes of the texts. */
const MAX_BYTES_PER_TEXT = 8;
const MAX_FIXED_BYTES = 64;

/** Replaces the `count` encoded texts from `start` on by their compressed form. Returns false if it left them as they are. */
export function compressTexts(sink: Sink, start: number, encoding: Encoding, count: number): boolean {
  const end = sink.length;
  const size = end - start;
  // Less than a byte per text is mostly packed entry numbers, which do not compress.
  if (size < Math.max(MIN_BYTES, count) || size > MAX_BYTES) return false;
  // This view stays valid when the sink grows, because the sink then leaves its old buffer unchanged.
  const texts = sink.bytes.subarray(start, end);
  if (size > 4 * SAMPLE_BYTES) {
    deflate(sink, texts.subarray(size >>> 1, (size >>> 1) + SAMPLE_BYTES));
    const sampleBytes = sink.length - end;
    sink.length = end;
    if (sampleBytes > WORTHWHILE * SAMPLE_BYTES) return false;
  }
  sink.u8(encoding);
  sink.i32(size);
  deflate(sink, texts);
  const isWorthwhile = sink.length - end <= WORTHWHILE * size;
  if (isWorthwhile) sink.remove(start, end);
  else sink.length = end;
  return isWorthwhile;
}

/** Reads what compressTexts wrote into the first `count` rows of `out`. */
export function decodeCompressedTexts(source: Source, out: TextVector, count: number): void {
  const encoding = source.u8();
  const size = source.u32();
  const limit = Math.min(MAX_BYTES, out.bytes.length + MAX_BYTES_PER_TEXT * count + MAX_FIXED_BYTES);
  if (size === 0 || size > limit)
    throw source.malformed(`the texts would decompress to ${size} bytes; 1 to ${limit} are possible`);
  const texts = source.decompressed(inflate(source, size));
  decodeTexts(texts, encoding, out, count);
  texts.finish();
}
