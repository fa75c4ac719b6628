import { type Deadline, RingtideError, within } from "@ringtide/common";
import type { PieceReader, ReplicaStorage, Series, TimeRange } from "@ringtide/engine";

/** Each span costs the sync target one more deletion, so only the widest gaps are kept. */
const MAX_GAPS = 8;
/** A block is decoded to find gaps only if it covers over 1/WIDE_SHARE of the time range, so at most three are. */
const WIDE_SHARE = 4n;

/**
 * Runs `read` for at most half of a write's remaining time. It then aborts the signal and resolves immediately, because
 * the engine may read many files before it checks the signal. The caller uses the partial result.
 */
export async function readBeforeWrite(
  storage: Pick<ReplicaStorage, "hold">,
  write: Deadline,
  read: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const late = new AbortController();
  const release = storage.hold();
  try {
    await within(read(late.signal).finally(release), write.clock, write.leftMs / 2, () => {
      late.abort(new RingtideError("OVERLOADED", "the series of a deletion were not read in time"));
      return late.signal.reason;
    });
  } catch (error) {
    if (!late.signal.aborted || error !== late.signal.reason) throw error;
  }
}

/**
 * Returns the time spans within `range` in which a series has points. Gaps longer than `minGap` separate spans, because
 * the target cluster may have rows there from before this cluster was reinstalled or restored.
 */
export async function rowSpans(
  reader: PieceReader,
  series: Series,
  range: TimeRange,
  minGap: bigint,
  signal: AbortSignal,
): Promise<readonly TimeRange[]> {
  const rough = await readSpans(reader, series, range, minGap, signal, () => true);
  const share = rough.width / WIDE_SHARE;
  const wide = share > minGap ? share : minGap;
  if (rough.widestPiece <= wide) return rough.list;
  return (await readSpans(reader, series, range, minGap, signal, (first, last) => last - first <= wide)).list;
}

async function readSpans(
  reader: PieceReader,
  { device, measurement }: Series,
  range: TimeRange,
  minGap: bigint,
  signal: AbortSignal,
  useStatistics: (first: bigint, last: bigint) => boolean,
): Promise<Spans> {
  const spans = new Spans(minGap);
  for await (const piece of reader.pieces({ device, measurement, range, useStatistics, keepsGaps: true, signal })) {
    if (piece.kind === "statistics") {
      const { base, statistics } = piece;
      spans.add(base + BigInt(statistics.firstTime), base + BigInt(statistics.lastTime));
    } else if (piece.batch.times !== undefined) {
      const { base, offsets } = piece.batch.times;
      const limit = Number(minGap);
      for (let first = 0, row = 0; row < piece.batch.rows; row++) {
        if (row + 1 < piece.batch.rows && (offsets[row + 1] as number) - (offsets[row] as number) <= limit) continue;
        spans.add(base + BigInt(offsets[first] as number), base + BigInt(offsets[row] as number));
        first = row + 1;
      }
    }
  }
  return spans;
}

/** Counts the points of a series in `range`. Stops early once it has found one and `isEnough` returns true. */
export async function countRows(
  reader: PieceReader,
  { device, measurement }: Series,
  range: TimeRange,
  isEnough: () => boolean,
  signal: AbortSignal,
): Promise<{ readonly rows: number; readonly isExact: boolean }> {
  let rows = 0;
  for await (const piece of reader.pieces({ device, measurement, range, useStatistics: () => true, signal })) {
    rows += piece.kind === "statistics" ? piece.statistics.count : piece.batch.rows;
    if (rows > 0 && isEnough()) return { rows, isExact: false };
  }
  return { rows, isExact: true };
}

/** Merges time ranges, added in ascending order, into spans. */
class Spans {
  readonly #minGap: bigint;
  readonly list: { readonly from: bigint; to: bigint }[] = [];
  widestPiece = 0n;

  constructor(minGap: bigint) {
    this.#minGap = minGap;
  }

  get width(): bigint {
    return (this.list.at(-1)?.to ?? 0n) - (this.list[0]?.from ?? 0n);
  }

  add(from: bigint, to: bigint): void {
    if (to - from > this.widestPiece) this.widestPiece = to - from;
    const last = this.list.at(-1);
    if (last !== undefined && from - last.to <= this.#minGap) last.to = to;
    else if (this.list.push({ from, to }) > MAX_GAPS + 1) this.#closeNarrowestGap();
  }

  #closeNarrowestGap(): void {
    const { list } = this;
    const gapAfter = (i: number) => (list[i + 1]?.from ?? 0n) - (list[i]?.to ?? 0n);
    let at = 0;
    for (let i = 1; i + 1 < list.length; i++) if (gapAfter(i) < gapAfter(at)) at = i;
    list.splice(at, 2, { from: list[at]?.from ?? 0n, to: list[at + 1]?.to ?? 0n });
  }
}
