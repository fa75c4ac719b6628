import type { ComputeTask } from "@ringtide/common";
import { RowBatch } from "../rows/row-batch.ts";
import { ExportFile } from "./export-file.ts";
import { NameCache } from "./name-cache.ts";
import { type ParsedPiece, type Piece, parsePiece } from "./piece.ts";

type Input = Piece & { readonly cacheBytes: number };
/** `file` and `batch` arrive as structured clones, without their methods. */
type Output = ParsedPiece & { readonly batch: RowBatch };

export const PARSE_PIECE: ComputeTask<Input, Output> = { module: import.meta.url, name: "parseOnThread" };

/** The names that this thread has seen. */
let cache: NameCache | undefined;

export function parseOnThread(piece: Input): Output {
  cache ??= new NameCache(piece.cacheBytes);
  const batch = new RowBatch();
  const parsed = parsePiece(cache, batch, { ...piece, file: ExportFile.fromClone(piece.file) });
  return { ...parsed, timed: Float64Array.from(parsed.timed), batch };
}
