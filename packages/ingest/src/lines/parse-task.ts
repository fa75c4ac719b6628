import type { ComputeTask } from "@ringtide/common";
import { PathSender } from "@ringtide/tsfile";
import { type PackedRows, ThreadRows } from "../rows/thread-rows.ts";
import { ExportFile } from "./export-file.ts";
import { NameCache } from "./name-cache.ts";
import { type ParsedPiece, type Piece, parsePiece } from "./piece.ts";
import type { PathRequest, ThreadUpdate } from "./thread-paths.ts";

type Input = Piece & { readonly cacheBytes: number; readonly paths: PathRequest };
/** `file` arrives as a structured clone, without its methods. */
type Output = ParsedPiece & {
  readonly rows: PackedRows;
  readonly update: ThreadUpdate;
  /** The memory of the piece, which goes back to its body. */
  readonly memory: ArrayBuffer;
  readonly transfer: readonly ArrayBuffer[];
};

export const PARSE_PIECE: ComputeTask<Input, Output> = { module: import.meta.url, name: "parseOnThread" };

/** The names that this thread has seen. */
let cache: NameCache | undefined;
/** The paths that it has sent to the event loop. */
let sent: { readonly receiver: number; readonly sender: number; readonly paths: PathSender } | undefined;

export function parseOnThread(piece: Input): Output {
  cache ??= new NameCache(piece.cacheBytes);
  const batch = new ThreadRows();
  const parsed = parsePiece(cache, batch, { ...piece, file: ExportFile.fromClone(piece.file) });
  const { receiver, newSender } = piece.paths;
  if (sent?.receiver !== receiver) sent = { receiver, sender: newSender, paths: new PathSender() };
  const rows = batch.pack(sent.paths.numbersOf(batch, piece.cacheBytes));
  const update = { ...sent.paths.takeUpdate(), sender: sent.sender };
  const timed = new Float64Array(parsed.timed);
  const transfer = [piece.bytes, timed, rows.numbers, rows.types, rows.doubles, rows.texts, rows.memory].map(
    ({ buffer }) => buffer,
  );
  return { ...parsed, timed, rows, update, memory: piece.bytes.buffer, transfer };
}
