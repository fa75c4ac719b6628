import { type ParquetColumn, RowReader, RowWriter, type Values } from "../src/index.ts";

/** Writes a file. Each piece has the values of some rows for every column. */
export async function fileOf(
  columns: readonly ParquetColumn[],
  pieces: readonly (readonly Values[])[],
  groupValues?: number,
): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  // The writer reuses its buffer.
  const writer = new RowWriter(columns, async (bytes) => void parts.push(bytes.slice()), groupValues);
  for (const piece of pieces) await writer.add(piece[0]?.length ?? 0, piece);
  await writer.end();
  return Buffer.concat(parts);
}

export function readerOf(file: Uint8Array): Promise<RowReader> {
  const read = async (offset: number, length: number): Promise<Uint8Array> => file.subarray(offset, offset + length);
  return RowReader.open({ sizeBytes: file.length, read }, "rows.parquet");
}
