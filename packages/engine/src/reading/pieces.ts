import type { Pacer } from "@ringtide/common";
import type { PieceRequest, SeriesPiece } from "../api.ts";
import { type Deletion, deletionsOver, type Source, type Wanted } from "../sources/source.ts";
import { EraPieces } from "./era-pieces.ts";
import { countInRange, type DeviceSnapshot, erasOf, type ReadLimits, sourcesOf } from "./eras.ts";
import { planSpans } from "./spans.ts";

/** Yields the points of one series in time order. Statistics replace a block's points where they are equivalent. */
export async function* seriesPieces(
  snapshot: DeviceSnapshot,
  series: Wanted,
  request: Omit<PieceRequest, "device" | "measurement">,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<SeriesPiece> {
  const { range, signal, blocks } = request;
  signal.throwIfAborted();
  // A sync target checks each range of a deletion by value, so a read must not pay for the thousands of others.
  const deletions = deletionsOver(snapshot.deletions, 0, range.from, range.to);
  const cover = deletions.findLast(
    ({ from, to, seriesIds }) => from <= range.from && to >= range.to && seriesIds.has(series.id),
  );
  const sources = (await sourcesOf(snapshot, range)).filter(({ index }) => index >= (cover?.index ?? 0));
  countInRange(blocks, sources, [series], range);
  for (const era of piecesByEra({ sources, deletions }, series, request, limits, pacer)) {
    for await (const pieces of era.groups()) {
      for (const piece of pieces) {
        signal.throwIfAborted();
        if (pacer.isDue) await pacer.pace();
        yield piece;
      }
    }
  }
}

export function* piecesByEra(
  device: { readonly sources: readonly Source[]; readonly deletions: readonly Deletion[] },
  series: Wanted,
  request: Omit<PieceRequest, "device" | "measurement">,
  limits: ReadLimits,
  pacer: Pacer,
): Generator<EraPieces> {
  const { range, signal, blocks } = request;
  const deletions = device.deletions.filter(({ seriesIds }) => seriesIds.has(series.id));
  const read = { series, deletions, limits, pacer, signal, blocks };
  for (const era of erasOf(device.sources, [series], range, false))
    yield new EraPieces(read, era, planSpans(era, series, deletions, request));
}
