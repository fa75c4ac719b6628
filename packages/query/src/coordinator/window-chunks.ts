import { rowNumbers, type TimeVector } from "@ringtide/tsfile";
import type { WindowGrid } from "../operators/window-grid.ts";

/** Divides the windows into chunks in the order of the result. The labels of a chunk are in one era. */
export function* windowChunks(grid: WindowGrid, maxWindows: number, descending: boolean): Generator<Uint32Array> {
  for (let next = descending ? grid.count - 1 : 0; next >= 0 && next < grid.count; ) {
    const era = grid.labelsAround(next);
    const windows = descending
      ? rowNumbers(Math.max(era.from, next + 1 - maxWindows), next + 1).reverse()
      : rowNumbers(next, Math.min(era.to, next + maxWindows));
    yield windows;
    next += descending ? -windows.length : windows.length;
  }
}

export function labelsOf(grid: WindowGrid, windows: Uint32Array): TimeVector {
  const labels = grid.labelsAround(windows[0] as number);
  return { base: labels.base, offsets: new Float64Array(windows).map((window) => labels.offsetOf(window)) };
}
