import { RingtideError } from "@ringtide/common";
import { decompressLz4 } from "@ringtide/iotdb-files";
import { bytesOf, DataType } from "@ringtide/tsfile";
import { reversed } from "../big-endian.ts";
import type { SentTablet } from "../tablets.ts";
import { decodeColumn } from "./columns.ts";

/** A compressed tablet, as clients send it from IoTDB 2.0 on. */
interface Compressed extends Omit<SentTablet, "encodings"> {
  /** The encoding of the timestamps, followed by that of each column. */
  readonly encodings?: readonly number[] | undefined;
  readonly compression?: number | undefined;
}

const UNCOMPRESSED = 0;
const LZ4 = 7;
/** The uncompressed size follows the compressed bytes. */
const SIZE_BYTES = 4;

/** Returns the tablet with its timestamps decoded, and its columns decompressed but still encoded. */
export function decompressTablet(tablet: Compressed, maxBytes: number): SentTablet {
  const { rows, compression = UNCOMPRESSED, encodings: [ofTimes = 0, ...encodings] = [] } = tablet;
  const open = (bytes: Uint8Array) => decompress(bytes, compression, maxBytes);
  if (rows < 1 || 8 * rows > maxBytes)
    throw new RingtideError("TABLET_SHAPE", `a compressed tablet has an invalid row count: ${rows}`);
  const { values: times } = decodeColumn(DataType.INT64, ofTimes, open(tablet.times), 0, rows);
  return { ...tablet, times: reversed(bytesOf(times.values), 8), values: open(tablet.values), encodings };
}

function decompress(bytes: Uint8Array, compression: number, maxBytes: number): Uint8Array {
  if (compression === UNCOMPRESSED) return bytes;
  if (compression !== LZ4)
    throw new RingtideError("UNSUPPORTED", `compression ${compression} of tablets is not supported: use LZ4`);
  const end = bytes.length - SIZE_BYTES;
  const size = end < 0 ? -1 : new DataView(bytes.buffer, bytes.byteOffset + end).getUint32(0);
  if (size < 0 || size > maxBytes)
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `a tablet has an uncompressed size of ${size} bytes, but the limit is ${maxBytes}`,
    );
  return decompressLz4(bytes.subarray(0, end), size);
}
