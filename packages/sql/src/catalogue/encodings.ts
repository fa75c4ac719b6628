/** IoTDB's encodings and compressions. The index of each is the number that IoTDB clients send. */
export const ENCODINGS: readonly string[] =
  "PLAIN DICTIONARY RLE DIFF TS_2DIFF BITMAP GORILLA_V1 REGULAR GORILLA ZIGZAG FREQ CHIMP SPRINTZ RLBE CAMEL".split(
    " ",
  );
export const COMPRESSIONS: readonly string[] = "UNCOMPRESSED SNAPPY GZIP LZO SDT PAA PLA LZ4 ZSTD LZMA2".split(" ");

/** The name of DICTIONARY in IoTDB 0.12. */
export const OLD_DICTIONARY = "PLAIN_DICTIONARY";

const OF_NUMBERS = ["PLAIN", "RLE", "TS_2DIFF", "GORILLA", "FREQ", "CHIMP", "SPRINTZ", "RLBE"];

/** Returns the encodings that at least one IoTDB release accepts for a type. */
export function encodingsFor(type: string): readonly string[] {
  if (type === "BOOLEAN") return ["PLAIN", "RLE"];
  if (type === "FLOAT") return [...OF_NUMBERS, "GORILLA_V1"];
  if (type === "DOUBLE") return [...OF_NUMBERS, "GORILLA_V1", "CAMEL"];
  if (type === "TEXT" || type === "STRING" || type === "BLOB") return ["PLAIN", "DICTIONARY", OLD_DICTIONARY];
  return [...OF_NUMBERS, "ZIGZAG"];
}
