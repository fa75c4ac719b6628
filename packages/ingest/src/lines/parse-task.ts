import type { ComputeTask } from "@ringtide/common";
import { type PackedRows, ThreadRows } from "../rows/thread-rows.ts";
import { ExportFile } from "./export-file.ts";
import { NameCache } from "./name-cache.ts";
import { type ParsedPiece, type Piece, parsePiece } from "./piece.ts";

type Input = Piece & { readonly cacheBytes: number };
/** `file` arrives as a structured clone, without its methods. */
type Output = ParsedPiece & { readonly rows: PackedRows };

export const PARSE_PIECE: ComputeTask<Input, Output> = { module: import.meta.url, name: "parseOnThread" };

/** The names that this thread has seen. */
let cache: NameCache | undefined;

export function parseOnThread(piece: Input): Output {
  cache ??= new NameCache(piece.cacheBytes);
  const batch = new ThreadRows();
  const parsed = parsePiece(cache, batch, { ...piece, file: ExportFile.fromClone(piece.file) });
  return { ...parsed, timed: Float64Array.from(parsed.timed), rows: batch.pack() };
}
