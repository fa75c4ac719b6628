import { RingtideError } from "@ringtide/common";
import { decodeValues, Encoding, Input } from "@ringtide/iotdb-files";
import { type BytesType, type ColumnValues, DataType, type FixedType } from "@ringtide/tsfile";

/** The default column encodings of compressed tablets, which clients send from IoTDB 2.0 on. */
const ENCODINGS: Readonly<Record<FixedType, number>> = {
  [DataType.BOOLEAN]: Encoding.RLE,
  [DataType.INT32]: Encoding.TS_2DIFF,
  [DataType.INT64]: Encoding.TS_2DIFF,
  [DataType.FLOAT]: Encoding.GORILLA,
  [DataType.DOUBLE]: Encoding.GORILLA,
};

/** Decoded values, and the offset of the next column. */
interface Decoded {
  readonly values: Exclude<ColumnValues, { readonly type: BytesType }>;
  readonly end: number;
}

/** Decodes `rows` values starting at byte `from`. Throws UNSUPPORTED for any but the default encodings. */
export function decodeColumn(
  type: FixedType,
  encoding: number,
  bytes: Uint8Array,
  from: number,
  rows: number,
): Decoded {
  if (encoding !== ENCODINGS[type])
    throw new RingtideError(
      "UNSUPPORTED",
      `encoding ${encoding} of compressed tablets is not supported: open the session with enableIoTDBRpcCompression(false)`,
    );
  const input = new Input(bytes.subarray(from));
  return { values: decodeValues(input, type, encoding, rows) as Decoded["values"], end: from + input.offset };
}
