/* A result is final if it cannot be computed again, because rows that it depends on may have been removed. */

import { later } from "@ringtide/query";
import type { Target } from "../into/targets.ts";
import { type ColumnHorizons, laterOf } from "./horizons.ts";
import type { Beginning } from "./look-back.ts";
import type { RunRange } from "./schedule.ts";
import { deviceOf } from "./source-reads.ts";

/** Which results of a target are final. Undefined means none. */
export interface Finality {
  /** Earlier windows may have lost rows. */
  readonly horizon: bigint | undefined;
  /** Earlier windows may have lost rows, or an earlier point that they need. */
  readonly replaceableFrom: bigint | undefined;
}

/** Without a target, it returns the latest times of any target, and with `ofDevice` those of any of the same device. */
export type FinalityOf = (target: Pick<Target, "sourceDevice" | "column"> | undefined, ofDevice?: boolean) => Finality;

interface Evidence {
  readonly horizons: ColumnHorizons;
  readonly beginning: Beginning;
  /** See `firstHeldTimes`. */
  readonly held: ReadonlyMap<string, bigint>;
  readonly rows: RunRange;
  /** True if the search for earlier values has stopped at its limit. */
  readonly hasGivenUp: boolean;
}

export function finalityOfTargets({ horizons, beginning, held, rows, hasGivenUp }: Evidence): FinalityOf {
  const { rightFrom } = beginning;
  const heldByDevice = new Map<string, bigint>();
  for (const [path, time] of held)
    heldByDevice.set(deviceOf(path), later(time, heldByDevice.get(deviceOf(path)) ?? time));
  const latestHeld = heldByDevice.values().reduce(laterOf, undefined);
  const latestRight = rightFrom.values().reduce(laterOf, undefined);
  return (target, ofDevice = false) => {
    const scope = target && horizons.scopeOf(target.sourceDevice, target.column);
    const device = scope === undefined ? undefined : horizons.deviceOf(scope);
    const horizon = horizons.edgeOf(scope ?? "");
    let heldFrom = device === undefined ? latestHeld : heldByDevice.get(device);
    if (target !== undefined && device !== undefined && horizons.isPerSeries && !ofDevice) {
      const { sourceDevice, column } = target;
      heldFrom = held.get(sourceDevice === undefined ? column.series : `${device}.${column.series}`);
    }
    const right = scope === undefined ? latestRight : rightFrom.get(scope);
    const times = [horizon, heldFrom, right, hasGivenUp && horizon !== undefined ? rows.end : undefined];
    return { horizon, replaceableFrom: times.reduce(laterOf) };
  };
}
