import type { Pacer } from "@ringtide/common";
import type { PieceRequest, SeriesPiece } from "../api.ts";
import type { Wanted } from "../sources/source.ts";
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
  const { range, isOneWindow = false, signal, blocks } = request;
  const accepted = isOneWindow ? { useStatistics: () => true } : request;
  signal.throwIfAborted();
  const sources = await sourcesOf(snapshot, range);
  countInRange(blocks, sources, [series], range);
  const deletions = snapshot.deletions.filter(({ seriesIds }) => seriesIds.has(series.id));
  const read = { series, deletions, isOneWindow, limits, pacer, signal, blocks };
  for (const era of erasOf(sources, [series], range, false)) {
    const plan = planSpans(era, series, deletions, accepted);
    for await (const pieces of new EraPieces(read, era, plan).groups()) {
      for (const piece of pieces) {
        signal.throwIfAborted();
        if (pacer.isDue) await pacer.pace();
        yield piece;
      }
    }
  }
}
